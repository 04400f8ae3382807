//! The Prometheus exporter: `GET /metrics` in the text format, on a separate listener.
//!
//! The [`Exporter`] is the recorder of all metrics: for the process in a node, for one closure in
//! tests. Samplers read current values at each scrape; time series of objects that can disappear
//! exist for one scrape. Invariant: one scrape at a time, off the threads that serve requests.

use std::sync::Arc;
use std::time::Duration;

use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::{HeaderValue, Method};
use axum::response::{IntoResponse, Response};
use metrics_exporter_prometheus::{
    BuildError, Matcher, PrometheusBuilder, PrometheusHandle, PrometheusRecorder,
};
use platform::net::TcpListener;
use platform::{LimitedListener, OpenFiles};
use service::Problem;
use telemetry::Kind;
use tokio::sync::Mutex;

use crate::server::finish::Handler;
use crate::server::meters::Meters;
use crate::server::router::{Router, Routes};
use crate::server::serve;

/// Updates metrics at each scrape.
pub type Sampler = Box<dyn Fn() + Send + Sync>;

/// All samplers.
#[derive(Default)]
pub struct Samplers {
    /// Update gauges with permanent handles.
    pub kept: Vec<Sampler>,
    /// Create the time series of objects that can disappear, such as other nodes, for one scrape,
    /// so that removed ones are not shown permanently. Counters and gauges only.
    pub passing: Vec<Sampler>,
}

/// The version of the text format.
const TEXT: HeaderValue = HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8");
/// How often observations are aggregated into buckets, so that they do not accumulate.
const UPKEEP_EVERY: Duration = Duration::from_secs(1);

/// Records metrics and renders them.
#[derive(Clone)]
pub struct Exporter {
    recorder: Arc<PrometheusRecorder>,
    handle: PrometheusHandle,
}

impl Exporter {
    /// A recorder that knows every metric of the table.
    ///
    /// # Errors
    /// If a histogram of the table has no buckets.
    pub fn new() -> Result<Self, BuildError> {
        let mut builder = PrometheusBuilder::new();
        for metric in telemetry::ALL.iter().filter(|metric| metric.kind == Kind::Histogram) {
            let matcher = Matcher::Full(metric.name.to_owned());
            builder = builder.set_buckets_for_metric(matcher, metric.buckets)?;
        }
        let recorder = Arc::new(builder.build_recorder());
        telemetry::describe(&recorder);
        let handle = recorder.handle();
        Ok(Self { recorder, handle })
    }

    /// Installs it as the recorder of this process. Call it before metric handles are created.
    ///
    /// # Errors
    /// If the process has one already.
    pub fn install(&self) -> Result<(), metrics::SetRecorderError<Arc<PrometheusRecorder>>> {
        metrics::set_global_recorder(self.recorder.clone())
    }

    /// Makes it the recorder of this thread while `make` runs; metric handles created there record
    /// here permanently.
    pub fn within<T>(&self, make: impl FnOnce() -> T) -> T {
        metrics::with_local_recorder(&self.recorder, make)
    }

    /// The recorder, to install it for one thread.
    pub fn recorder(&self) -> &dyn metrics::Recorder {
        &self.recorder
    }

    /// `GET /metrics`, to be called in process.
    pub fn router(&self, samplers: Samplers) -> axum::Router {
        self.routes(samplers).into_service()
    }

    fn routes(&self, samplers: Samplers) -> Router {
        let samplers = Arc::new(samplers);
        let scrape = Scrape { handle: self.handle.clone(), samplers, one: Arc::default() };
        let handler: Handler = Box::new(move |_| Box::pin(show(scrape.clone())));
        Routes::new(Meters::silent([])).route(Method::GET, "/metrics", handler).build()
    }

    /// Serves the router and does the recorder's upkeep until `shutdown` resolves.
    pub async fn serve(
        self,
        listener: TcpListener,
        entrance: crate::Entrance,
        samplers: Samplers,
        shutdown: impl Future<Output = ()> + Send + 'static,
    ) {
        let upkeep = async {
            let mut clock = tokio::time::interval(UPKEEP_EVERY);
            clock.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
            loop {
                clock.tick().await;
                self.handle.run_upkeep();
            }
        };
        let listener = LimitedListener::new(listener, OpenFiles::current().metrics_connections);
        // A scrape needs only one request, so it also succeeds on an excess connection.
        let router = self.routes(samplers);
        let routers = serve::Routers { regular: router.clone(), excess: router };
        tokio::select! {
            () = serve::connections(listener, entrance, routers, Box::pin(shutdown), &|| {}) => {}
            () = upkeep => {}
        }
    }
}

#[derive(Clone)]
struct Scrape {
    handle: PrometheusHandle,
    samplers: Arc<Samplers>,
    one: Arc<Mutex<()>>,
}

async fn show(scrape: Scrape) -> Result<Response, Problem> {
    let one = scrape.one.clone().lock_owned().await;
    let rendered = platform::blocking(move || {
        scrape.samplers.kept.iter().for_each(|sample| sample());
        let text = scrape.handle.render() + &passing(&scrape.samplers.passing);
        drop(one);
        text
    });
    let text = rendered.await.map_err(|error| Problem::internal().because(&error))?;
    let mut response = text.into_response();
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, TEXT);
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(response)
}

/// Time series for one scrape, on a fresh recorder.
fn passing(samplers: &[Sampler]) -> String {
    if samplers.is_empty() {
        return String::new();
    }
    let recorder = PrometheusBuilder::new().build_recorder();
    telemetry::describe(&recorder);
    metrics::with_local_recorder(&recorder, || samplers.iter().for_each(|sample| sample()));
    recorder.handle().render()
}
