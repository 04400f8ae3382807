//! Exports spans over OTLP, as the standard `OTEL_*` variables ask.
//!
//! Invariant: telemetry never stops or delays the gate. Spans wait in a bounded queue, a thread of
//! their own sends them, and a setting that cannot be used only turns the export off.

use std::path::PathBuf;
use std::time::Duration;

use client::TlsFiles;
use opentelemetry::KeyValue;
use opentelemetry::global::BoxedTracer;
use opentelemetry::trace::TracerProvider as _;
use opentelemetry_otlp::tonic_types::transport::{Certificate, ClientTlsConfig, Identity};
use opentelemetry_otlp::{WithHttpConfig as _, WithTonicConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::{OTelSdkError, OTelSdkResult};
use opentelemetry_sdk::trace::{SdkTracerProvider, SpanData, SpanExporter};
use tokio::runtime::Runtime;

/// The name of this module in log lines and filters.
const LOG_TARGET: &str = "qgate::trace_export";

/// The default of `OTEL_EXPORTER_OTLP_TIMEOUT`.
const TIMEOUT_MS_DEFAULT: u64 = 10_000;
/// How long a process that stops waits for the collector.
const FLUSH_WITHIN: Duration = Duration::from_secs(3);

/// The running export. Dropping it sends the spans that are still queued.
pub struct TraceExport(SdkTracerProvider);

impl TraceExport {
    /// Starts the export if the environment asks for it. The environment can override the name of
    /// the service and the id of its instance.
    ///
    /// # Errors
    /// A warning that says which setting cannot be used.
    pub fn start(service: &str, instance: Option<String>) -> Result<Option<Self>, String> {
        let Some(exporter) = exporter()? else { return Ok(None) };
        let provider = SdkTracerProvider::builder()
            .with_resource(resource(service, instance))
            .with_batch_exporter(exporter)
            .build();
        traces::install(BoxedTracer::new(Box::new(provider.tracer("quorum-gate"))));
        Ok(Some(Self(provider)))
    }

    /// Checks the environment without sending anything.
    ///
    /// # Errors
    /// As [`TraceExport::start`].
    pub fn check() -> Result<(), String> {
        exporter().map(drop)
    }
}

impl Drop for TraceExport {
    fn drop(&mut self) {
        if let Err(error) = self.0.shutdown_with_timeout(FLUSH_WITHIN) {
            tracing::warn!(target: LOG_TARGET, %error, "the last spans were not exported");
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Protocol {
    Http,
    Grpc,
}

fn exporter() -> Result<Option<Exporter>, String> {
    let exporter = requested(&variable).and_then(|wanted| wanted.map(Exporter::new).transpose());
    exporter.map_err(|why| format!("traces are not exported: {why}"))
}

/// The protocol to export with. Unlike other programs, the gate does not try a collector on
/// localhost unless a variable asks for an export.
fn requested(variable: &impl Fn(&str) -> Option<String>) -> Result<Option<Protocol>, String> {
    if variable("OTEL_SDK_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return Ok(None);
    }
    match variable("OTEL_TRACES_EXPORTER").map(|value| value.to_ascii_lowercase()).as_deref() {
        None if otlp_option(variable, "ENDPOINT").is_none() => return Ok(None),
        None => {}
        Some("none") => return Ok(None),
        Some(list) if list.split(',').any(|name| name.trim() == "otlp") => {}
        Some(other) => return Err(format!("OTEL_TRACES_EXPORTER is `{other}`; use otlp or none")),
    }
    check_values(variable)?;
    match otlp_option(variable, "PROTOCOL").map(|value| value.to_ascii_lowercase()).as_deref() {
        None | Some("http/protobuf") => Ok(Some(Protocol::Http)),
        Some("grpc") => Ok(Some(Protocol::Grpc)),
        Some(other) => {
            Err(format!("OTEL_EXPORTER_OTLP_PROTOCOL is `{other}`; use http/protobuf or grpc"))
        }
    }
}

/// Refuses what the SDK would replace with a default: it would trace every submit after a mistyped
/// ratio, for example.
fn check_values(variable: &impl Fn(&str) -> Option<String>) -> Result<(), String> {
    let sampler = variable("OTEL_TRACES_SAMPLER").unwrap_or_else(|| "always_on".into());
    let is_ratio = |text: String| text.parse().is_ok_and(|ratio: f64| (0.0..=1.0).contains(&ratio));
    match sampler.strip_prefix("parentbased_").unwrap_or(&sampler) {
        "always_on" | "always_off" => {}
        "traceidratio" if variable("OTEL_TRACES_SAMPLER_ARG").is_none_or(is_ratio) => {}
        "traceidratio" => return Err("OTEL_TRACES_SAMPLER_ARG must be from 0 to 1".into()),
        _ => {
            return Err(format!(
                "OTEL_TRACES_SAMPLER is `{sampler}`; use always_on, always_off or traceidratio, \
                 optionally with the prefix parentbased_"
            ));
        }
    }
    if otlp_option(variable, "TIMEOUT").is_some_and(|ms| ms.parse::<u64>().is_err()) {
        return Err("OTEL_EXPORTER_OTLP_TIMEOUT must be a number of milliseconds".into());
    }
    // The message does not quote the headers, which usually contain a secret.
    let headers = otlp_option(variable, "HEADERS").unwrap_or_default();
    let is_pair = |pair: &str| pair.split_once('=').is_some_and(|(name, _)| !name.contains(':'));
    if !headers.split_terminator(',').all(is_pair) {
        return Err("OTEL_EXPORTER_OTLP_HEADERS must have the form name=value,name=value".into());
    }
    Ok(())
}

/// An empty variable counts as unset.
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
}

/// The option for traces, or else the one for all signals.
fn otlp_option(variable: &impl Fn(&str) -> Option<String>, option: &str) -> Option<String> {
    let own = variable(&format!("OTEL_EXPORTER_OTLP_TRACES_{option}"));
    own.or_else(|| variable(&format!("OTEL_EXPORTER_OTLP_{option}")))
}

fn resource(service: &str, instance: Option<String>) -> Resource {
    let configured = Resource::builder().build();
    let is_unset = |default: &KeyValue| {
        let value = configured.get(&default.key);
        value.is_none_or(|value| value.as_str().starts_with("unknown_service"))
    };
    let defaults = [
        ("service.name", Some(service.to_owned())),
        ("service.version", Some(env!("CARGO_PKG_VERSION").to_owned())),
        ("service.instance.id", instance),
    ];
    let defaults = defaults.into_iter().filter_map(|(key, value)| Some(KeyValue::new(key, value?)));
    Resource::builder().with_attributes(defaults.filter(is_unset)).build()
}

/// The OTLP exporter with a runtime of its own, which runs only on the SDK's export thread.
#[derive(Debug)]
struct Exporter {
    otlp: opentelemetry_otlp::SpanExporter,
    runtime: Option<Runtime>,
}

impl Exporter {
    fn new(protocol: Protocol) -> Result<Self, String> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| error.to_string())?;
        let built = {
            let _entered = runtime.enter();
            otlp_exporter(protocol)
        };
        match built {
            Ok(otlp) => Ok(Self { otlp, runtime: Some(runtime) }),
            Err(why) => {
                runtime.shutdown_background();
                Err(why)
            }
        }
    }
}

impl SpanExporter for Exporter {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let runtime = self.runtime.as_ref().ok_or(OTelSdkError::AlreadyShutdown)?;
        runtime.block_on(self.otlp.export(batch))
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.otlp.set_resource(resource);
    }
}

impl Drop for Exporter {
    fn drop(&mut self) {
        // A plain drop would panic inside another runtime.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

fn otlp_exporter(protocol: Protocol) -> Result<opentelemetry_otlp::SpanExporter, String> {
    let (builder, files) = (opentelemetry_otlp::SpanExporter::builder(), tls_files()?);
    let endpoint = otlp_option(&variable, "ENDPOINT").unwrap_or_default().to_ascii_lowercase();
    let is_plain = endpoint.is_empty() || endpoint.starts_with("http://");
    let built = match protocol {
        Protocol::Http if !is_plain && !endpoint.starts_with("https://") => {
            return Err("OTEL_EXPORTER_OTLP_ENDPOINT must begin with http:// or https://".into());
        }
        Protocol::Http => {
            let timeout_ms = otlp_option(&variable, "TIMEOUT").and_then(|ms| ms.parse().ok());
            let timeout = Duration::from_millis(timeout_ms.unwrap_or(TIMEOUT_MS_DEFAULT));
            let client = files.transport(!is_plain).map_err(|error| error.to_string())?;
            let client = client.timeout(timeout).build().map_err(|error| error.to_string())?;
            builder.with_http().with_http_client(client).build()
        }
        Protocol::Grpc if is_plain => builder.with_tonic().build(),
        Protocol::Grpc => builder.with_tonic().with_tls_config(grpc_tls(&files)?).build(),
    };
    built.map_err(|error| error.to_string())
}

fn tls_files() -> Result<TlsFiles, String> {
    let path = |option| otlp_option(&variable, option).map(PathBuf::from);
    let identity = match (path("CLIENT_CERTIFICATE"), path("CLIENT_KEY")) {
        (Some(certificate), Some(key)) => Some((certificate, key)),
        (None, None) => None,
        _ => {
            return Err("set both OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE and \
                        OTEL_EXPORTER_OTLP_CLIENT_KEY, or neither"
                .into());
        }
    };
    Ok(TlsFiles { ca: path("CERTIFICATE"), identity })
}

fn grpc_tls(files: &TlsFiles) -> Result<ClientTlsConfig, String> {
    let read = |path: &PathBuf| {
        std::fs::read(path).map_err(|error| format!("cannot read {}: {error}", path.display()))
    };
    let config = match &files.ca {
        Some(ca) => ClientTlsConfig::new().ca_certificate(Certificate::from_pem(read(ca)?)),
        None => ClientTlsConfig::new().with_native_roots(),
    };
    Ok(match &files.identity {
        Some((chain, key)) => config.identity(Identity::from_pem(read(chain)?, read(key)?)),
        None => config,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn variables_turn_the_export_on_and_choose_its_protocol() {
        use Protocol::{Grpc, Http};
        let cases = [
            ("",                                                              Ok(None)),
            ("SERVICE_NAME=gate",                                             Ok(None)),
            ("EXPORTER_OTLP_ENDPOINT=x",                                      Ok(Some(Http))),
            ("EXPORTER_OTLP_TRACES_ENDPOINT=x EXPORTER_OTLP_PROTOCOL=grpc",   Ok(Some(Grpc))),
            ("TRACES_EXPORTER=console,otlp",                                  Ok(Some(Http))),
            ("TRACES_EXPORTER=none EXPORTER_OTLP_ENDPOINT=x",                 Ok(None)),
            ("SDK_DISABLED=TRUE EXPORTER_OTLP_ENDPOINT=x",                    Ok(None)),
            ("TRACES_EXPORTER=otlp TRACES_SAMPLER=parentbased_traceidratio",  Ok(Some(Http))),
            ("TRACES_EXPORTER=otlp TRACES_SAMPLER=xray",                      Err(())),
            ("TRACES_EXPORTER=otlp EXPORTER_OTLP_TIMEOUT=10s",                Err(())),
            ("TRACES_EXPORTER=otlp EXPORTER_OTLP_HEADERS=Authorization:YQ==", Err(())),
            ("TRACES_EXPORTER=zipkin",                                        Err(())),
            ("TRACES_EXPORTER=otlp EXPORTER_OTLP_TRACES_PROTOCOL=http/json",  Err(())),
        ];
        for (environment, expected) in cases {
            let variable = |name: &str| {
                let prefix = format!("{}=", name.trim_start_matches("OTEL_"));
                environment.split(' ').find_map(|pair| pair.strip_prefix(&prefix).map(Into::into))
            };
            assert_eq!(requested(&variable).map_err(drop), expected, "{environment}");
        }
    }
}
