//! The example of a Slack app, connected to a node.

use std::ops::Deref;
use std::path::Path;

use client::{Client, Method, Request};
use tempfile::TempDir;

use crate::api::Api;
use crate::effects::channels::{node_with, reviewer};
use crate::effects::slack_api::{CHANNEL, SIGNING, Slack, TOKEN};

pub const EXAMPLE: &str = include_str!("../../../../examples/channels/slack-app.yaml");
pub const SECRETS: [(&str, &str); 2] = [("slack_token", TOKEN), ("slack_signing", SIGNING)];
pub const RITA: &str = "U0123ABCDEF";
pub const OMAR: &str = "U0456";

/// Puts the example as the channel `app`, with two reviewers.
pub async fn connect(admin: &Client, slack: &Slack) {
    let (rita, omar) = (reviewer(admin, "rita").await, reviewer(admin, "omar").await);
    let yaml = EXAMPLE.replace("agt_2c2846cac3071a90", &format!("{rita}\n  {OMAR}: {omar}"));
    let yaml = format!("{yaml}url: {}/api\n", slack.url);
    assert!(yaml.contains(CHANNEL));
    let put = Request::new(Method::Put, &["v1", "channels", "app"]).yaml(yaml.into_bytes());
    admin.send(put).await.unwrap();
}

pub async fn one_node<N: Deref<Target = Api>>(
    start_node: impl AsyncFnOnce(&Path, &str) -> N,
    home: &TempDir,
) -> (N, Slack) {
    let (node, slack) = (node_with(start_node, home.path(), &SECRETS).await, Slack::start().await);
    connect(&node.admin, &slack).await;
    (node, slack)
}
