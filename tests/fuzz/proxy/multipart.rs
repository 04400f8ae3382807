//! The multipart forms of .NET and of Apache's Java client, and ambiguous ones.

use payloads::http::multipart::BOUNDARY;
use proxy::{Plan, Write};
use serde_json::{Value, json};

use crate::{request, service};

const ROUTES: &str = "routes: [{ match: POST /upload, resource: upload, multipart: true }]";
const PLAIN: &str = "boundary=b";
const LATIN: &str = "charset=ISO-8859-1; boundary=b";

/// A form whose second part has these parameters and further headers, and this content.
fn form(head: &str, content: &str) -> String {
    let start = "--b\r\nContent-Disposition: form-data; ";
    format!("{start}name=\"first\"\r\n\r\n1\r\n{start}{head}\r\n\r\n{content}\r\n--b--\r\n")
}

fn write(parameters: &str, body: &str) -> Result<Box<Write>, String> {
    let request = request("POST /upload", &format!("multipart/form-data; {parameters}"), body);
    match service(ROUTES).unwrap().plan(&request.unwrap(), false) {
        Ok(Plan::Write(write)) => Ok(write),
        Ok(Plan::Read(_)) => Err("a read".into()),
        Err(refusal) => Err(refusal.message),
    }
}

#[test]
#[rustfmt::skip]
fn the_forms_of_dotnet_and_java_are_read_and_sent_intact() {
    let file = |name: &str| json!({ "filename": name, "text": "x" });
    let latin = "name=\"a\"\r\nContent-Type: text/plain; charset=ISO-8859-1\r\n\
                 Content-Transfer-Encoding: 8bit";
    let cases = [
        ("boundary=\"b\"", "name=a\r\nContent-Type: text/plain; charset=utf-8", "ë", json!("ë")),
        (PLAIN, "name=a; filename=a.txt; filename*=utf-8''a.txt", "x", file("a.txt")),
        (PLAIN, "name=a; filename=\"a b\"; filename*=utf-8''a%20b", "x", file("a b")),
        (PLAIN, "name=a; filename=O'Hara; filename*=utf-8''O%27Hara", "x", file("O'Hara")),
        (PLAIN, "name=a; filename=\"=?utf-8?B?w6k=?=\"; filename*=utf-8''%C3%A9", "x", file("é")),
        (PLAIN, "name=a; filename=\"=?utf-8?B?w6k=?=\"", "x", file("é")),
        (PLAIN, "name=\"a\"; filename=\"%C3%A9\"; filename*=\"UTF-8''%C3%A9\"", "x", file("é")),
        (PLAIN, latin, "x", json!("x")),
        (LATIN, latin, "x", json!("x")),
        (LATIN, "name=\"a\"\r\nContent-Type: text/plain; charset=UTF-8", "ë", json!("ë")),
        ("boundary=b; charset=UTF-8", "name=\"a\"", "ë", json!("ë")),
    ];
    for (parameters, head, content, expected) in cases {
        let body = form(head, content);
        let write = write(parameters, &body).unwrap();
        let payload: Value = write.payload.get().parse().unwrap();
        assert_eq!(payload, json!({ "first": "1", "a": expected }), "{head}");
        assert_eq!(write.outgoing.body, body.replace("--b", &format!("--{BOUNDARY}")));
        let sent_type = &write.outgoing.headers["content-type"];
        assert!(sent_type.contains(BOUNDARY) && !sent_type.contains("ISO"), "{sent_type}");
        assert!(write.revised(&payload).is_ok(), "{head}");
    }
}

#[test]
#[rustfmt::skip]
fn a_refusal_names_the_part_and_the_cause() {
    let cases = [
        (PLAIN, "name=a; filename=a.txt; filename*=utf-8''a.exe", "x", "differ"),
        (PLAIN, "name=a; filename=a%2Eexe; filename*=utf-8''a.exe", "x", "differ"),
        (PLAIN, "name=a; filename*=utf-8''a.txt", "x", "add `filename`"),
        (PLAIN, "name=a; filename=a; filename*=utf-7''a", "x", "not valid UTF-8"),
        (PLAIN, "name=a; filename=\"=?utf-8?B?YS5leGU=?=\"", "x", "encoded"),
        (PLAIN, "name=a; filename=\"=?utf-8?B?w6kK?=\"", "x", "control character"),
        (PLAIN, "name=a; name*=utf-8''b", "x", "`name*` is not supported"),
        (PLAIN, "name=a; name=b", "x", "`name` twice"),
        (PLAIN, "filename=x'; name=a", "x", "double quotes"),
        (PLAIN, "name=a; filename=x,name=b", "x", "double quotes"),
        (PLAIN, "name=a\r\nContent-Type: text/plain; charset=ISO-8859-1", "ë", "charset=UTF-8"),
        (PLAIN, "name=a\r\nContent-Type: text/plain; charset=utf-7", "+AGE-", "charset=UTF-8"),
        (PLAIN, "name=a\r\nContent-Type: text/plain; charset=utf-16", "ab", "charset=UTF-8"),
        (LATIN, "name=a", "ë", "charset=UTF-8"),
        (PLAIN, "name=a\r\nContent-Transfer-Encoding: base64", "eA==", "Transfer-Encoding"),
        (PLAIN, "name=a\r\nContent-Length: 2", "x", "`Content-Length` is wrong"),
    ];
    for (parameters, head, content, cause) in cases {
        let message = write(parameters, &form(head, content)).unwrap_err();
        assert!(message.contains("part 2 (\"a\")") && message.contains(cause), "{message}");
    }
    for head in ["name='a'", "name=a b", "name=\"=?utf-8?B?YQ==?=\"", "name=_charset_"] {
        assert!(write(PLAIN, &form(head, "x")).unwrap_err().contains("part 2 ("), "{head}");
    }
}

#[test]
fn a_form_has_one_boundary_and_a_charset_that_keeps_ascii() {
    let cases = [
        ("boundary=b; boundary=c", "one multipart boundary"),
        ("BOUNDARY=c; boundary=b", "one multipart boundary"),
        ("boundary=\"b; x=\"", "one multipart boundary"),
        ("boundary=b; charset=utf-16", "no charset but"),
        ("boundary=c", "must begin with the boundary"),
    ];
    for (parameters, cause) in cases {
        let message = write(parameters, &form("name=a", "x")).unwrap_err();
        assert!(message.contains(cause), "{parameters}: {message}");
    }
}
