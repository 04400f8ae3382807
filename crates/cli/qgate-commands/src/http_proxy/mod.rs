//! `qgate proxy`: the gate in front of any program's HTTP requests.

mod script;
mod summary;

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use proxy::{Beginning, Begun, Config, Run, Server};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::logging::{self, Log};
use qgate_terminal::signals::StopSignals;
use qgate_terminal::{output, shell};

use self::summary::{ACCEPT_OPTION, list, say};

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
    #[command(after_help = "Example: qgate proxy run --job refunds-2027-01 -- python3 refunds.py")]
    Run {
        #[command(flatten)]
        run: RunArgs,
        /// Name of this occurrence of a job, e.g. payroll-2027-01. The same command starts it,
        /// resumes it, or does nothing once it has finished. Held requests wait for their decision
        #[arg(long, value_name = "NAME", conflicts_with_all = ["run", "resume"])]
        job: Option<String>,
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
    /// Run that its writes belong to, e.g. import-7. Starting it again repeats them
    #[arg(long, value_name = "RUN")]
    run: Option<String>,
    /// Existing run to start again without repeating its writes, e.g. import-7
    #[arg(long, value_name = "RUN", conflicts_with = "run")]
    resume: Option<String>,
    /// With --job or --resume, go on although the previous start wrote after an error
    #[arg(long, conflicts_with = "run")]
    accept_earlier_writes: bool,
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
        Some(ProxyCommand::Run { run, job, command }) => {
            if job.is_none() && run.run.is_none() && run.resume.is_none() {
                return Err(Failure::usage("the run has no name, so a retry would write again")
                    .next(
                        "add --job NAME, such as payroll-2027-01, or --run NAME to resume nothing",
                    ));
            }
            let (config, options) = (load()?, run.options(&args.config));
            let Some(run) = run.begin(&config, job, true).await? else { return Ok(Exit::Done) };
            let variables = run.environment(&config).map_err(invalid)?;
            let program = script::program(&command, &config, variables);
            let code = script::run(run, program, &options, &command).await?;
            std::process::exit(code);
        }
        Some(ProxyCommand::Env(run)) => {
            let config = load()?;
            let Some(run) = run.begin(&config, None, false).await? else { return Ok(Exit::Done) };
            let variables = run.environment(&config).map_err(invalid)?;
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
    /// Returns `None` for a job that has finished. A resumed run that reports its exit is a job.
    async fn begin(
        self,
        config: &Config,
        job: Option<String>,
        reports_exit: bool,
    ) -> Result<Option<Run>, Failure> {
        let client = self.client.as_deref().or(config.only_client());
        let client = client.ok_or_else(|| {
            Failure::usage("the file has several clients").next("name one with --client")
        })?;
        let (may_be_new, accepts_writes) = (job.is_some(), self.accept_earlier_writes);
        let resumed = job.or(self.resume);
        if accepts_writes && resumed.is_none() {
            return Err(Failure::usage(format!("{ACCEPT_OPTION} needs --job or --resume")));
        }
        let name = resumed.clone().or(self.run.clone()).unwrap_or_else(client::fresh_key);
        let mut run =
            Run::new(config, client, &name, self.address.as_deref()).await.map_err(invalid)?;
        if resumed.is_none() {
            if reports_exit {
                run.join(true).await.map_err(Failure::refused)?;
            } else if self.run.is_some() {
                // The variables can be printed before the proxy is started.
                let _ = run.join(false).await;
            }
            return Ok(Some(run));
        }
        let how = Beginning { is_job: reports_exit, may_be_new, accepts_writes };
        let heading = "writes that an earlier start may have made after an error";
        match run.resume(how).await.map_err(Failure::refused)? {
            Begun::Started { after_errors, .. } => {
                if !after_errors.is_empty() {
                    list(heading, &after_errors, usize::MAX);
                }
                Ok(Some(run))
            }
            Begun::Finished(at) => {
                say(&format!("the job {name} has already finished, at {at}, so nothing was run"));
                Ok(None)
            }
            Begun::Unaccepted(writes) => {
                list(heading, &writes, usize::MAX);
                Err(Failure::refused(format!(
                    "{name} was not started, because these writes may have taken back or replaced \
                     others, and the script would not learn of that"
                ))
                .next(format!(
                    "if they did neither, add {ACCEPT_OPTION}; otherwise do what is left under a \
                     new name"
                )))
            }
        }
    }

    /// The options that a resume of this run needs too, quoted for a shell.
    fn options(&self, config: &Path) -> Vec<String> {
        let config = (config != Path::new(DEFAULT_CONFIG)).then(|| shell::option("config", config));
        let client = self.client.as_ref().map(|client| shell::option("client", client));
        let address = self.address.as_ref().map(|address| shell::option("address", address));
        [config, client, address].into_iter().flatten().collect()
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
