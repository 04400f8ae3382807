//! `qgate proxy`: the gate in front of any program's HTTP requests.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use proxy::{Config, Server};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::logging::{self, Log};
use qgate_terminal::output;
use qgate_terminal::signals::StopSignals;

/// Serve an HTTP proxy that has the credentials of your services, and submits each write.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate proxy --config proxy.yaml")]
pub(crate) struct ProxyArgs {
    /// File that lists the clients and the services, e.g. /etc/quorum-gate/proxy.yaml
    #[arg(long, value_name = "FILE", default_value = "proxy.yaml", global = true)]
    config: PathBuf,
    #[command(subcommand)]
    command: Option<ProxyCommand>,
}

#[derive(Debug, Subcommand)]
enum ProxyCommand {
    /// Print the environment variables that send a program's requests through the proxy.
    #[command(after_help = "Example: qgate proxy env --client billing-bot")]
    Env {
        /// Entry under `clients` that the program acts as, e.g. billing-bot
        #[arg(long, value_name = "NAME")]
        client: String,
        /// Run that its writes belong to, e.g. import-7. The default is a new run
        #[arg(long, value_name = "RUN")]
        run: Option<String>,
        /// Address at which the program reaches the proxy, e.g. proxy.internal:4012
        #[arg(long, value_name = "HOST:PORT")]
        address: Option<String>,
    },
    /// Print a service file that comes with qgate.
    #[command(after_help = "Example: qgate proxy service stripe")]
    Service {
        /// Name of the service, e.g. github, hubspot, salesforce, slack or stripe
        #[arg(value_name = "NAME")]
        name: String,
    },
}

/// Runs `qgate proxy`.
pub(crate) async fn run(global: &Global, args: ProxyArgs) -> Outcome {
    let load = || Config::load(&args.config).map_err(invalid);
    match args.command {
        Some(ProxyCommand::Service { name }) => {
            output::line(proxy::shipped_service(&name).map_err(Failure::usage)?.trim_end());
        }
        Some(ProxyCommand::Env { client, run, address }) => {
            let run = run.unwrap_or_else(client::fresh_key);
            let variables = proxy::environment(&load()?, &client, &run, address.as_deref()).await;
            let variables = variables.map_err(invalid)?;
            if global.output().is_json() {
                output::json(&variables.into_iter().collect());
            } else {
                for (name, value) in variables {
                    output::line(&format!("export {name}='{}'", value.replace('\'', r"'\''")));
                }
            }
        }
        None => {
            let (config, gate) = (load()?, global.client()?);
            logging::start(&Log::default())?;
            let stop = StopSignals::new()?.received();
            let server = Server::bind(config, &gate).await.map_err(invalid)?;
            for (name, address) in server.addresses() {
                output::line(&format!("{name} listening on {address}"));
            }
            server.serve(stop).await;
        }
    }
    Ok(Exit::Done)
}

fn invalid(what: String) -> Failure {
    Failure::usage(what).next("see docs/reference/proxy.md for the keys of the file")
}
