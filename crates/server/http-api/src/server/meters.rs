//! Metrics of the HTTP API: requests by route, method and status class, and their latency.
//!
//! Labels come from the table of routes, never from a request: unknown routes are `other`.
//! Invariant: the count of requests in flight is correct however they end, also on a disconnect.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Instant;

use axum::body::Body;
use axum::http::{Method, StatusCode};
use futures::{StreamExt, stream};
use telemetry::{Counter, Gauge, Histogram};

/// The label of unknown routes and methods.
const OTHER: &str = "other";

/// Metrics of one route.
pub(crate) struct RouteMeters {
    path: &'static str,
    method: Method,
    succeeded: Counter,
    redirected: Counter,
    refused: Counter,
    failed: Counter,
    gone: Counter,
    seconds: Histogram,
}

impl RouteMeters {
    fn new(path: &'static str, method: Method) -> Self {
        let word = word_of(&method);
        let counter = |class| telemetry::HTTP_REQUESTS.counter(&[path, word, class]);
        Self {
            path,
            method,
            succeeded: counter("2xx"),
            redirected: counter("3xx"),
            refused: counter("4xx"),
            failed: counter("5xx"),
            gone: counter("gone"),
            seconds: telemetry::HTTP_REQUEST_SECONDS.histogram(&[path, word]),
        }
    }

    fn class(&self, status: StatusCode) -> &Counter {
        match status.as_u16() {
            500.. => &self.failed,
            400.. => &self.refused,
            300.. => &self.redirected,
            _ => &self.succeeded,
        }
    }
}

/// The label of a method.
fn word_of(method: &Method) -> &'static str {
    match method.as_str() {
        "GET" => "GET",
        "POST" => "POST",
        "PUT" => "PUT",
        "DELETE" => "DELETE",
        _ => OTHER,
    }
}

/// All metrics of the HTTP API.
pub(crate) struct Meters {
    routes: HashMap<&'static str, Vec<Arc<RouteMeters>>>,
    other: Arc<RouteMeters>,
    in_flight: Gauge,
    too_many: Counter,
    unavailable: Counter,
}

impl Meters {
    /// Metrics for these routes.
    pub(crate) fn new(table: impl IntoIterator<Item = (Method, &'static str)>) -> Arc<Self> {
        let mut routes: HashMap<_, Vec<_>> = HashMap::new();
        for (method, path) in table {
            routes.entry(path).or_default().push(Arc::new(RouteMeters::new(path, method)));
        }
        Arc::new(Self {
            routes,
            other: Arc::new(RouteMeters::new(OTHER, Method::OPTIONS)),
            in_flight: telemetry::HTTP_REQUESTS_IN_FLIGHT.gauge(&[]),
            too_many: telemetry::HTTP_REFUSED.counter(&["429"]),
            unavailable: telemetry::HTTP_REFUSED.counter(&["503"]),
        })
    }

    /// Metrics for these routes that are not recorded.
    pub(crate) fn silent(table: impl IntoIterator<Item = (Method, &'static str)>) -> Arc<Self> {
        metrics::with_local_recorder(&metrics::NoopRecorder, || Self::new(table))
    }

    /// Starts to measure a request to a route, or one without a route.
    pub(crate) fn begin(self: &Arc<Self>, route: Option<&Arc<RouteMeters>>) -> Watched {
        self.in_flight.increment(1.0);
        Watched {
            meters: self.clone(),
            route: route.unwrap_or(&self.other).clone(),
            at: Instant::now(),
            is_answered: false,
        }
    }

    /// The metrics of a route.
    pub(crate) fn route(&self, method: &Method, template: &str) -> Arc<RouteMeters> {
        let mut methods = self.routes.get(template).into_iter().flatten();
        methods.find(|route| route.method == method).unwrap_or(&self.other).clone()
    }
}

/// A request in flight.
pub(crate) struct Watched {
    meters: Arc<Meters>,
    route: Arc<RouteMeters>,
    at: Instant,
    is_answered: bool,
}

impl Watched {
    /// The route's template.
    pub(crate) fn route(&self) -> &'static str {
        self.route.path
    }

    /// Records the response.
    pub(crate) fn answered(mut self, status: StatusCode) {
        self.is_answered = true;
        self.route.seconds.record(self.at.elapsed().as_secs_f64());
        self.route.class(status).increment(1);
        match status {
            StatusCode::TOO_MANY_REQUESTS => self.meters.too_many.increment(1),
            StatusCode::SERVICE_UNAVAILABLE => self.meters.unavailable.increment(1),
            _ => {}
        }
    }

    /// For a streaming response: records the request at the end of its body.
    pub(crate) fn until_end(self, body: Body) -> Body {
        let steps = stream::unfold((body.into_data_stream(), self), |(mut body, watched)| async {
            match body.next().await {
                Some(Ok(bytes)) => Some((Ok(bytes), (body, watched))),
                // An aborted response counts as a disconnect.
                Some(Err(error)) => Some((Err(error), (body, watched))),
                None => {
                    watched.answered(StatusCode::OK);
                    None
                }
            }
        });
        Body::from_stream(steps)
    }
}

impl Drop for Watched {
    fn drop(&mut self) {
        self.meters.in_flight.decrement(1.0);
        if !self.is_answered {
            self.route.gone.increment(1);
        }
    }
}
