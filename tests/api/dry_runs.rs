//! `--dry-run` for destinations, channels and sinks, and the warning about look-ups.

use std::fs;

use serde_json::json;
use tempfile::TempDir;

use crate::support::ports::base_port;
use crate::support::{Dev, fixture};

const POLICY: &str = "lookups: {order: {destination: shop, id: payload.order}}
gates: [{name: refunds, resource: refund, policies: [block_when: lookup.order == null]}]";
const WARNING: &str = "look-up `order` will fail";

#[tokio::test]
async fn a_dry_run_shows_the_diff_and_the_warnings_and_changes_nothing() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    let admin = dev.client("/admin_key");
    admin.put(&["v1", "policies"], &json!({ "policies": { "refunds": POLICY } })).await.unwrap();
    let path = home.path().join("shop.yaml");
    let file = path.to_str().unwrap();
    let run = |words: &[&str]| {
        let done = dev.qgate("/admin_key", words);
        let text = String::from_utf8([done.stdout, done.stderr].concat()).unwrap();
        assert!(done.status.success(), "{words:?}: {text}");
        text
    };
    // A sink begins to send at once, so the address is one of this test.
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("url: http://{}", listener.local_addr().unwrap());
    let kinds = [
        ("destination", "http\nread_only: true"),
        ("channel", "slack\nevents: [held]"),
        ("sink", "otlp"),
    ];
    for (noun, kind) in kinds {
        fs::write(file, format!("kind: {kind}\n{url}/old\n")).unwrap();
        assert!(run(&[noun, "put", "shop", file, "--dry-run"]).contains("--- /dev/null"));
        assert!(!run(&[noun, "put", "shop", file, "--if-version", "0"]).contains(WARNING));

        fs::write(file, format!("kind: {kind}\n{url}/new\n")).unwrap();
        let shown = run(&[noun, "put", "shop", file, "--dry-run"]);
        assert!(shown.contains(&format!("-{url}/old\n+{url}/new\n")), "{shown}");
        assert!(!shown.contains(WARNING), "{shown}");
        for option in ["--dry-run", "--if-version=1"] {
            let shown = run(&[noun, "delete", "shop", option]);
            assert_eq!(shown.contains(WARNING), noun == "destination", "{shown}");
        }
    }
    let unfit = json!({ "destinations": { "shop": "kind: worker" } });
    let answer = admin.put(&["v1", "destinations"], &unfit).await.unwrap();
    assert!(answer.body["warnings"].to_string().contains(WARNING), "{}", answer.body);
}
