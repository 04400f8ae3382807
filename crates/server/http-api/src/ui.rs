//! The review page: what people see when a write of an agent waits for their decision.
//!
//! Static files in `web/`, compiled in unchanged. All data comes from the API, in the name of the
//! signed-in person. Invariant: [`CONTENT_SECURITY_POLICY`] allows what the page needs and nothing
//! more, so that text of agents would run nothing even if it became HTML.

use std::io::Write as _;
use std::sync::{LazyLock, OnceLock};

use flate2::Compression;
use flate2::write::GzEncoder;
use types::Digest;

/// The header of that name, sent with every file of the page.
pub(crate) const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self'; \
    style-src 'self'; connect-src 'self'; img-src 'self'; form-action 'none'; \
    frame-ancestors 'none'; base-uri 'none'; require-trusted-types-for 'script'; \
    trusted-types 'none'";

/// The name of the page itself, which is served at `/` alone.
const PAGE: &str = "index.html";

/// Every file of `web/`, with its path there; `build.rs` lists them.
const SOURCES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/page.rs"));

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
    gzipped: OnceLock<Option<Vec<u8>>>,
}

static FILES: LazyLock<Vec<File>> =
    LazyLock::new(|| SOURCES.iter().map(|(name, text)| File::new(name, text)).collect());

/// The page itself.
pub(crate) fn page() -> &'static File {
    FILES.iter().find(|file| file.name == PAGE).expect("the page is among the sources")
}

/// A file that the page loads.
pub(crate) fn find(name: &str) -> Option<&'static File> {
    FILES.iter().find(|file| file.name == name && name != PAGE)
}

impl File {
    fn new(name: &'static str, text: &'static str) -> Self {
        let content_type = match name.rsplit('.').next() {
            Some("js") => "text/javascript; charset=utf-8",
            Some("css") => "text/css; charset=utf-8",
            Some("svg") => "image/svg+xml",
            _ => "text/html; charset=utf-8",
        };
        let etag = format!("\"{}\"", types::hex(&Digest::of(text.as_bytes()).0[..16]));
        Self { name, content_type, text, etag, gzipped: OnceLock::new() }
    }

    /// Its content in gzip, compressed at the first request.
    pub(crate) fn gzipped(&self) -> Option<&[u8]> {
        let compress = || {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
            encoder.write_all(self.text.as_bytes()).and_then(|()| encoder.finish()).ok()
        };
        self.gzipped.get_or_init(compress).as_deref()
    }
}
