//! A real browser, Chromium, driven over the WebDriver protocol as a person would use it: clicks
//! elements by their text, fills in fields by their label, reads what is visible.
//!
//! Each step waits until it is possible. Invariant: each browser ends with its test, also when that
//! fails, and only one runs at a time.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::sync::{Mutex, MutexGuard};

use crate::support::node::eventually;
use crate::support::{DEADLINE, Process, log_file, until};

/// Finds a control by its text or label, in the dialog if one is open.
const NAMED: &str = "
    const [name, kinds] = arguments;
    const place = document.querySelector('dialog[open]') ?? document;
    const text = (node) => node.innerText.replace(/\\s+/g, ' ').trim();
    const found = Array.from(place.querySelectorAll(kinds)).find((node) =>
        !node.disabled && (text(node) === name || text(node).startsWith(`${name} `)));
    return found?.control ?? found ?? null;";
/// A desktop viewport; the browser's default is as narrow as a small tablet.
const DESKTOP: &str = "--window-size=1280,900";
/// The key of an element reference in WebDriver.
const ELEMENT: &str = "element-6066-11e4-a52e-4f735466cecf";

static ONE_AT_A_TIME: Mutex<()> = Mutex::const_new(());

pub(crate) struct Browser {
    http: reqwest::Client,
    /// Where the driver listens.
    address: String,
    session: String,
    _driver: Process,
    _home: TempDir,
    _turn: MutexGuard<'static, ()>,
}

impl Browser {
    /// Starts one and opens a page.
    pub(crate) async fn open(url: &str) -> Self {
        let turn = ONE_AT_A_TIME.lock().await;
        let home = TempDir::new().unwrap();
        let mut command = Command::new("chromedriver");
        command.arg("--port=0").stdout(log_file(home.path(), "driver.log"));
        let driver = Process::start(command.stderr(log_file(home.path(), "driver.err")));
        let port = until("the driver listens", || {
            let said = fs::read_to_string(home.path().join("driver.log")).unwrap();
            Some(said.split_once("successfully on port ")?.1.split_once('.')?.0.to_owned())
        });
        let http = client::TlsFiles::default()
            .transport(false)
            .unwrap()
            .timeout(DEADLINE)
            .build()
            .unwrap();
        let mut browser = Self {
            http,
            address: format!("127.0.0.1:{port}"),
            session: "session".into(),
            _driver: driver,
            _home: home,
            _turn: turn,
        };
        // Tests may run as root, in a container with little shared memory; only own pages are
        // opened.
        let words = ["--headless=new", "--no-sandbox", "--disable-dev-shm-usage", DESKTOP];
        let wanted = json!({
            "goog:chromeOptions": { "args": words }, "goog:loggingPrefs": { "browser": "ALL" },
        });
        let wanted = json!({ "capabilities": { "alwaysMatch": wanted } });
        let made = browser.ask("", wanted).await.unwrap();
        browser.session = format!("session/{}", made["sessionId"].as_str().unwrap());
        browser.go(url).await;
        browser
    }

    pub(crate) async fn go(&self, url: &str) {
        self.ask("/url", json!({ "url": url })).await.unwrap();
    }

    /// Clicks a button or a link whose text is this, or begins with it.
    pub(crate) async fn press(&self, name: &str) {
        self.act(name, "a, button, label, summary", "click", &json!({})).await;
    }

    /// Types into the field with this label.
    pub(crate) async fn write(&self, label: &str, text: &str) {
        self.act(label, "label", "value", &json!({ "text": text })).await;
    }

    async fn act(&self, name: &str, kinds: &str, verb: &str, body: &Value) {
        eventually(&format!("{verb} {name:?}"), || async {
            let found = self.run(NAMED, json!([name, kinds])).await;
            let path = format!("/element/{}/{verb}", found[ELEMENT].as_str()?);
            // A moving or covered element cannot be clicked yet.
            self.ask(&path, body.clone()).await.ok()
        })
        .await;
    }

    /// Waits until this text is visible, whatever its line breaks.
    pub(crate) async fn sees(&self, words: &str) {
        eventually(&format!("{words:?} is visible"), || async {
            self.text().await.contains(words).then_some(())
        })
        .await;
    }

    /// All visible text.
    pub(crate) async fn text(&self) -> String {
        let text = self.run("return document.body.innerText", json!([])).await;
        text.as_str().unwrap().split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// What a script returns.
    pub(crate) async fn run(&self, script: &str, arguments: Value) -> Value {
        let body = json!({ "script": script, "args": arguments });
        self.ask("/execute/sync", body).await.unwrap()
    }

    /// Emulates a phone of this width.
    pub(crate) async fn narrow(&self, width: u32) {
        let size = json!({ "width": width, "height": 740, "deviceScaleFactor": 2, "mobile": true });
        let body = json!({ "cmd": "Emulation.setDeviceMetricsOverride", "params": size });
        self.ask("/goog/cdp/execute", body).await.unwrap();
    }

    /// Fails after a script error, or a violation of the content security policy.
    pub(crate) async fn had_no_trouble(&self) {
        let log = self.ask("/se/log", json!({ "type": "browser" })).await.unwrap();
        // Requests that the gate refused are logged too, and expected; static files must load.
        let is_meant = |entry: &&Value| {
            let message = entry["message"].as_str().unwrap_or_default();
            entry["source"] == "network" && message.contains("/v1/")
        };
        let rest: Vec<_> = log.as_array().unwrap().iter().filter(|one| !is_meant(one)).collect();
        assert!(rest.is_empty(), "{rest:#?}");
    }

    async fn ask(&self, path: &str, body: Value) -> Result<Value, Value> {
        let url = format!("http://{}/{}{path}", self.address, self.session);
        let answer = self.http.post(url).json(&body).send().await.unwrap();
        let is_done = answer.status().is_success();
        let value = answer.json::<Value>().await.unwrap()["value"].take();
        if is_done { Ok(value) } else { Err(value) }
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        // The driver leaves the browser running unless its session is deleted.
        let Ok(mut stream) = TcpStream::connect(&self.address) else { return };
        _ = stream.set_read_timeout(Some(DEADLINE));
        let head = format!("DELETE /{} HTTP/1.1\r\nHost: {}", self.session, self.address);
        _ = stream.write_all(format!("{head}\r\nConnection: close\r\n\r\n").as_bytes());
        // The answer comes once the browser has exited; the connection stays open.
        _ = BufReader::new(stream).read_line(&mut String::new());
    }
}
