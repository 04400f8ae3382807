//! How a request finds its route: methods, and parameters in paths.

use axum::body::Body;
use axum::http::Request;

use crate::support::{BASIC, TestApi, basic};

#[tokio::test]
async fn a_wrong_method_is_told_the_methods_of_its_path() {
    let api = TestApi::open().await;
    for (path, allowed) in [("/v1/intents", "POST,GET,HEAD"), ("/v1/intents/batch", "POST")] {
        let got = api.send(Request::patch(path).body(Body::empty())).await.is(405);
        assert_eq!(got.header("allow"), allowed);
    }
}

#[tokio::test]
async fn head_gets_the_length_of_the_body_without_the_body() {
    let api = TestApi::open().await;
    let length = api.get("/livez", "").await.is(200).body.to_string().len();
    let got = api.send(Request::head("/livez").body(Body::empty())).await.is(200);
    assert_eq!(got.header("content-length"), length.to_string());
    assert!(got.body.is_null());
}

#[tokio::test]
async fn parameters_in_paths_are_decoded() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let id = api.submit(basic(5)).await;
    let path = format!("/v1/intents/{}/revisions/%31", id.replace('_', "%5F"));
    assert_eq!(api.get(&path, &api.agent).await.is(200).body["revision"], 1);
    assert_eq!(api.get("/v1/intents/%ff", &api.agent).await.is(400).text("field"), "path");
}
