//! The review page: what people see when a write of an agent waits for their decision.
//!
//! Static files in `page/`, compiled in unchanged. All data comes from the API, with the key of the
//! signed-in person. Invariant: [`CONTENT_SECURITY_POLICY`] allows what the page needs and nothing
//! more, so that text of agents would run nothing even if it became HTML.

use std::sync::LazyLock;

use types::Digest;

/// The header of that name, sent with every file of the page.
pub(crate) const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self'; \
    style-src 'self'; connect-src 'self'; img-src 'self'; form-action 'none'; \
    frame-ancestors 'none'; base-uri 'none'; require-trusted-types-for 'script'; \
    trusted-types 'none'";

const HTML: &str = "text/html; charset=utf-8";
const SCRIPT: &str = "text/javascript; charset=utf-8";
const STYLE: &str = "text/css; charset=utf-8";
const IMAGE: &str = "image/svg+xml";

/// One file.
#[derive(Debug)]
pub(crate) struct File {
    /// Its path below `ui/`.
    pub(crate) name: &'static str,
    /// Its media type.
    pub(crate) content_type: &'static str,
    /// Its content.
    pub(crate) text: &'static str,
    /// A hash of the content, quoted as in the header `ETag`.
    pub(crate) etag: String,
}

macro_rules! file {
    ($name:literal, $content_type:expr) => {
        File::new($name, $content_type, include_str!(concat!("../page/", $name)))
    };
}

static PAGE: LazyLock<File> = LazyLock::new(|| file!("index.html", HTML));

static FILES: LazyLock<Vec<File>> = LazyLock::new(|| {
    vec![
        file!("api.js", SCRIPT),
        file!("cluster.js", SCRIPT),
        file!("decisions.js", SCRIPT),
        file!("dialog.js", SCRIPT),
        file!("dom.js", SCRIPT),
        file!("freezes.js", SCRIPT),
        file!("icon.svg", IMAGE),
        file!("intent.js", SCRIPT),
        file!("link.js", SCRIPT),
        file!("list.js", SCRIPT),
        file!("main.js", SCRIPT),
        file!("payload.js", SCRIPT),
        file!("person.js", SCRIPT),
        file!("question.js", SCRIPT),
        file!("queue.js", SCRIPT),
        file!("records.js", SCRIPT),
        file!("revise.js", SCRIPT),
        file!("running.js", SCRIPT),
        file!("style.css", STYLE),
        file!("trail.js", SCRIPT),
        file!("words.js", SCRIPT),
    ]
});

/// The page itself.
pub(crate) fn page() -> &'static File {
    &PAGE
}

/// A file that the page loads.
pub(crate) fn find(name: &str) -> Option<&'static File> {
    FILES.iter().find(|file| file.name == name)
}

impl File {
    fn new(name: &'static str, content_type: &'static str, text: &'static str) -> Self {
        let etag = format!("\"{}\"", types::hex(&Digest::of(text.as_bytes()).0[..16]));
        Self { name, content_type, text, etag }
    }
}
