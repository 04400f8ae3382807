//! `qgate proxy`: the gate in front of any program's HTTP requests.

mod script;

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use proxy::{Config, Run, Server};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::logging::{self, Log};
use qgate_terminal::signals::StopSignals;
use qgate_terminal::{output, shell};

const DEFAULT_CONFIG: &str = "proxy.yaml";

/// Serve an HTTP proxy that has the credentials of your services, and submits each write.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate proxy --config proxy.yaml")]
pub(crate) struct ProxyArgs {
    /// File that lists the clients and the services, e.g. /etc/quorum-gate/proxy.yaml
    #[arg(long, value_name = "FILE", default_value = DEFAULT_CONFIG, global = true)]
    config: PathBuf,
    #[command(subcommand)]
    command: Option<ProxyCommand>,
}

#[derive(Debug, Subcommand)]
enum ProxyCommand {
    /// Run a program behind the proxy, and print its holds and its writes.
    #[command(after_help = "Example: qgate proxy run --client billing-bot -- python3 refunds.py")]
    Run {
        #[command(flatten)]
        run: RunArgs,
        /// Program and its arguments, after `--`, e.g. python3 refunds.py
        #[arg(value_name = "COMMAND", last = true, required = true)]
        command: Vec<OsString>,
    },
    /// Print the environment variables that send a program's requests through the proxy.
    #[command(after_help = "Example: qgate proxy env --client billing-bot")]
    Env(RunArgs),
    /// Print a service file that comes with qgate, or write one from an OpenAPI document.
    #[command(after_help = "Example: qgate proxy service stripe")]
    Service {
        /// Name of the service, e.g. git, github, hubspot, salesforce, slack or stripe. With
        /// --from-openapi, the start of its resources, which by default is the name of the file
        #[arg(value_name = "NAME", required_unless_present = "from_openapi")]
        name: Option<String>,
        /// OpenAPI document in JSON or YAML, e.g. twilio.json
        #[arg(long, value_name = "FILE")]
        from_openapi: Option<PathBuf>,
    },
}

#[derive(Debug, Args)]
struct RunArgs {
    /// Entry under `clients` that the program acts as, e.g. billing-bot, if there are several
    #[arg(long, value_name = "NAME")]
    client: Option<String>,
    /// Run that its writes belong to, e.g. import-7. The default is a new run
    #[arg(long, value_name = "RUN")]
    run: Option<String>,
    /// Run to start again without repeating its writes, e.g. import-7
    #[arg(long, value_name = "RUN", conflicts_with = "run")]
    resume: Option<String>,
    /// Address at which the program reaches the proxy, e.g. proxy.internal:4012
    #[arg(long, value_name = "HOST:PORT")]
    address: Option<String>,
}

/// Runs `qgate proxy`.
pub(crate) async fn run(global: &Global, args: ProxyArgs) -> Outcome {
    let load = || Config::load(&args.config).map_err(invalid);
    match args.command {
        Some(ProxyCommand::Service { name, from_openapi: Some(file) }) => {
            output::line(from_openapi(name, &file)?.trim_end());
        }
        Some(ProxyCommand::Service { name, .. }) => {
            let shipped = proxy::shipped_service(&name.unwrap_or_default());
            output::line(shipped.map_err(Failure::usage)?.trim_end());
        }
        Some(ProxyCommand::Run { run, command }) => {
            let (config, options) = (load()?, run.options(&args.config));
            let run = run.begin(&config).await?;
            let variables = run.environment(&config).map_err(invalid)?;
            let code = script::run(run, variables, &options, &command).await?;
            std::process::exit(code);
        }
        Some(ProxyCommand::Env(run)) => {
            let config = load()?;
            let variables = run.begin(&config).await?.environment(&config).map_err(invalid)?;
            if global.output().is_json() {
                output::json(&variables.into_iter().collect());
            } else {
                for (name, value) in variables {
                    output::line(&format!("export {name}={}", shell::quoted(&value)));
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

impl RunArgs {
    async fn begin(self, config: &Config) -> Result<Run, Failure> {
        let client = self.client.as_deref().or(config.only_client());
        let client = client.ok_or_else(|| {
            Failure::usage("the file has several clients").next("name one with --client")
        })?;
        let name = self.resume.clone().or(self.run).unwrap_or_else(client::fresh_key);
        let mut run =
            Run::new(config, client, &name, self.address.as_deref()).await.map_err(invalid)?;
        if self.resume.is_some() {
            run.resume().await.map_err(Failure::refused)?;
        }
        Ok(run)
    }

    /// The options that a resume of this run needs too.
    fn options(&self, config: &Path) -> Vec<String> {
        let config = (config != Path::new(DEFAULT_CONFIG)).then(|| config.display().to_string());
        let all = [("--config", &config), ("--client", &self.client), ("--address", &self.address)];
        let given = all.into_iter().filter_map(|(name, value)| Some([name.into(), value.clone()?]));
        given.flatten().collect()
    }
}

fn from_openapi(name: Option<String>, file: &Path) -> Result<String, Failure> {
    let stem = file.file_stem().unwrap_or_default().to_string_lossy().to_lowercase();
    let name = name.unwrap_or_else(|| stem.replace(|it: char| !it.is_ascii_alphanumeric(), "_"));
    let text = proxy::read_text(file);
    let service = text.and_then(|text| proxy::service_from_openapi(&name, &text));
    service.map_err(|why| Failure::usage(format!("{}: {why}", file.display())))
}

fn invalid(what: String) -> Failure {
    Failure::usage(what).next("see docs/reference/proxy.md for the keys of the file")
}
