//! The OpenAPI document, generated from the table of routes and the types of the `api` crate.

use std::collections::BTreeMap;

use api::Schemas;
use axum::http::{Method, StatusCode};
use service::{Content, Credential, Operation, Permission, Scope, json_bytes};
use types::Role;
use utoipa::openapi::request_body::RequestBody;
use utoipa::openapi::schema::AnyOf;
use utoipa::openapi::security::{Http, HttpAuthScheme, SecurityScheme};
use utoipa::openapi::{
    self, Components, Deprecated, HttpMethod, Info, OpenApi, Paths, Required, Response,
    ResponseBuilder, Schema, SecurityRequirement, Tag, path,
};

use crate::routes::parameters::{parameters, with_headers};

const DESCRIPTION: &str = "An approval gate for the writes of AI agents. Later releases can add \
                           fields to any response, so clients must ignore unknown fields.";
/// The name of the security scheme.
const KEY: &str = "key";

/// The document as JSON.
pub(crate) fn document(routes: impl Iterator<Item = &'static Operation>, version: &str) -> Vec<u8> {
    let (mut paths, mut schemas) = (Paths::new(), Schemas::default());
    let mut sections = Vec::new();
    for route in routes {
        if !sections.contains(&route.section) {
            sections.push(route.section);
        }
        let method = match route.method {
            Method::POST => HttpMethod::Post,
            Method::PUT => HttpMethod::Put,
            Method::DELETE => HttpMethod::Delete,
            _ => HttpMethod::Get,
        };
        // OpenAPI has no wildcard parameters.
        let path = route.path.replace("{*", "{");
        paths.add_path_operation(path, vec![method], operation(route, &mut schemas));
    }
    let bearer = SecurityScheme::Http(Http::new(HttpAuthScheme::Bearer));
    let document = OpenApi::builder()
        .info(Info::builder().title("Quorum Gate").version(version).description(Some(DESCRIPTION)))
        .tags(Some(sections.into_iter().map(Tag::new)))
        .paths(paths)
        .components(Some(Components::builder().security_scheme(KEY, bearer).build()));
    // The document has string keys only and cannot fail otherwise.
    let mut document = serde_json::to_value(document.build()).unwrap_or_default();
    document["components"]["schemas"] = schemas.finish().into_iter().collect();
    json_bytes(&document, 0)
}

fn operation(route: &Operation, schemas: &mut Schemas) -> path::Operation {
    let (access, takes_key) = access(&route.permission);
    let security = takes_key.then(|| SecurityRequirement::new(KEY, [""; 0]));
    let body = route.body.map(|body| {
        let content = openapi::Content::new(Some((body.schema)(schemas)));
        RequestBody::builder()
            .description(body.note)
            .required(Some(Required::True))
            .content(body.media_type, content)
            .build()
    });
    let problem = Content::json::<api::Problem>();
    let mut operation = path::Operation::builder()
        .operation_id(Some(route.id))
        .tag(route.section)
        .summary(Some(route.summary))
        .description(Some(access))
        .deprecated(route.is_deprecated.then_some(Deprecated::True))
        .securities(Some(security))
        .parameters(Some(parameters(route)))
        .request_body(body)
        .response("default", with_headers(route, response("An error", &[problem], schemas)));
    let mut answers = BTreeMap::<u16, Vec<Content>>::new();
    for &(status, content) in &route.answers {
        answers.entry(status).or_default().extend(content);
    }
    for (status, mut bodies) in answers {
        // `default` does not apply to a status that is listed.
        bodies.extend((status >= 400).then_some(problem));
        let name = StatusCode::from_u16(status).ok().and_then(|status| status.canonical_reason());
        let response = response(name.unwrap_or_default(), &bodies, schemas);
        operation = operation.response(status.to_string(), with_headers(route, response));
    }
    operation.build()
}

/// A response that has one of these bodies, which share a media type.
fn response(description: &str, bodies: &[Content], schemas: &mut Schemas) -> ResponseBuilder {
    let schema = match bodies {
        [] => return Response::builder().description(description),
        [only] => (only.schema)(schemas),
        _ => {
            let choice =
                bodies.iter().fold(AnyOf::builder(), |all, body| all.item((body.schema)(schemas)));
            Schema::AnyOf(choice.build()).into()
        }
    };
    Response::builder()
        .description(bodies[0].note.unwrap_or(description))
        .content(bodies[0].media_type, openapi::Content::new(Some(schema)))
}

/// Describes a permission, and says whether it takes a key.
fn access(permission: &Permission) -> (String, bool) {
    let roles = Role::ALL.into_iter().filter(|role| (permission.allows)(*role));
    let key = match Vec::from_iter(roles.map(Role::name)).as_slice() {
        all if all.len() == Role::ALL.len() => "an API key".into(),
        [most @ .., last] if !most.is_empty() => {
            format!("an API key with the role {} or {last}", most.join(", "))
        }
        only => format!("an API key with the role {}", only.concat()),
    };
    let (needs, takes_key) = match permission.credential {
        Credential::None => ("no authentication".into(), false),
        Credential::Link => ("the approval link's token in the path".into(), false),
        Credential::Other(which) => (which.into(), false),
        Credential::KeyOrOrderToken => (format!("the order's token or {key}"), true),
        _ if permission.scope == Scope::Cluster => (key + " in the namespace `default`", true),
        _ => (key, true),
    };
    let text = format!("Requires {needs}. {}", permission.note.unwrap_or_default());
    (text.trim_end().into(), takes_key)
}
