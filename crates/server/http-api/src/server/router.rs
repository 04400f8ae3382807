//! Finds the handler of a request, and runs it inside the [outermost layer](finish).
//!
//! axum's router is not used, because it clones and boxes each layer for every request, which took
//! more than twenty allocations.
//! Invariant: every request passes the outermost layer, also one without a route.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::body::{Body, HttpBody as _};
use axum::extract::Request;
use axum::http::header::{ALLOW, CONTENT_LENGTH};
use axum::http::{HeaderValue, Method};
use axum::response::Response;
use futures::FutureExt;
use futures::future::BoxFuture;
use percent_encoding::percent_decode_str;
use service::no_such_route;

use crate::server::finish::{Handler, PathParameters, finish, refusing, unknown_method};
use crate::server::meters::{Meters, RouteMeters};

/// Answers the requests of a listener; cheap to clone.
#[derive(Clone)]
pub(crate) struct Router(Arc<dyn Fn(Request) -> BoxFuture<'static, Response> + Send + Sync>);

/// The routes of a [`Router`] that is being built.
pub(crate) struct Routes {
    meters: Arc<Meters>,
    by_template: BTreeMap<&'static str, Vec<Endpoint>>,
    unknown_route: Handler,
    unknown_method: Handler,
}

struct Endpoint {
    method: Method,
    meters: Arc<RouteMeters>,
    handler: Handler,
}

impl Router {
    pub(crate) fn call(&self, request: Request) -> BoxFuture<'static, Response> {
        self.0(request)
    }

    /// The same routes as a service, for callers in this process.
    pub(crate) fn into_service(self) -> axum::Router {
        axum::Router::new().fallback(move |request: Request| self.call(request))
    }
}

impl Routes {
    pub(crate) fn new(meters: Arc<Meters>) -> Self {
        Self {
            meters,
            by_template: BTreeMap::new(),
            unknown_route: refusing(no_such_route),
            unknown_method: refusing(unknown_method),
        }
    }

    /// Adds a route. One for GET also answers HEAD.
    ///
    /// # Panics
    /// If the route exists already.
    pub(crate) fn route(
        mut self,
        method: Method,
        template: &'static str,
        handler: Handler,
    ) -> Self {
        let endpoints = self.by_template.entry(template).or_default();
        assert!(endpoints.iter().all(|one| one.method != method), "{method} {template} twice");
        endpoints.push(Endpoint { meters: self.meters.route(&method, template), method, handler });
        self
    }

    /// Replaces the 404 for paths without a route.
    pub(crate) fn fallback(self, handler: Handler) -> Self {
        Self { unknown_route: handler, ..self }
    }

    /// # Panics
    /// If a template is invalid, or conflicts with another one.
    pub(crate) fn build(mut self) -> Router {
        let mut paths = matchit::Router::new();
        for (template, endpoints) in std::mem::take(&mut self.by_template) {
            paths.insert(template, (template, endpoints)).expect("the templates are distinct");
        }
        Router(Arc::new(move |request| {
            let found = paths.at(request.uri().path()).ok();
            let path = found
                .as_ref()
                .map_or(Some(Vec::new()), |found| path_parameters(found.value.0, &found.params));
            let endpoints = found.map(|found| found.value.1.as_slice());
            self.dispatch(request, endpoints, path)
        }))
    }

    /// `endpoints` are those of the request's path, if it has any.
    fn dispatch(
        &self,
        request: Request,
        endpoints: Option<&[Endpoint]>,
        path: Option<PathParameters>,
    ) -> BoxFuture<'static, Response> {
        let is_head = request.method() == Method::HEAD;
        let method = if is_head { &Method::GET } else { request.method() };
        let endpoint = endpoints.and_then(|all| all.iter().find(|one| one.method == method));
        let (handler, allow) = match (endpoint, endpoints) {
            (Some(endpoint), _) => (&endpoint.handler, None),
            (None, Some(others)) => (&self.unknown_method, allow_header(others)),
            (None, None) => (&self.unknown_route, None),
        };
        let watched = self.meters.begin(endpoint.map(|endpoint| &endpoint.meters));
        let answer = finish(request, watched, path, handler);
        if allow.is_none() && !is_head {
            return answer;
        }
        Box::pin(answer.map(move |mut response| {
            response.headers_mut().extend(allow.map(|methods| (ALLOW, methods)));
            if is_head {
                remove_body(&mut response);
            }
            response
        }))
    }
}

fn path_parameters(
    template: &'static str,
    found: &matchit::Params<'_, '_>,
) -> Option<PathParameters> {
    let names = template.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
    let decoded = found.iter().zip(names).map(|((_, value), name)| {
        let value = percent_decode_str(value).decode_utf8().ok()?;
        Some((name.trim_start_matches('*'), value.into_owned()))
    });
    decoded.collect()
}

fn allow_header(endpoints: &[Endpoint]) -> Option<HeaderValue> {
    let methods = endpoints.iter().map(|one| match one.method.as_str() {
        "GET" => "GET,HEAD",
        method => method,
    });
    methods.collect::<Vec<_>>().join(",").try_into().ok()
}

/// The response to a HEAD request has the length of the body that GET would get.
fn remove_body(response: &mut Response) {
    let body = std::mem::replace(response.body_mut(), Body::empty());
    if let Some(length) = body.size_hint().exact() {
        response.headers_mut().entry(CONTENT_LENGTH).or_insert(length.into());
    }
}
