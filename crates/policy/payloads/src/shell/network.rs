//! The hosts that a command names, and the method of an HTTP client's request.
//!
//! Invariant: an address that is not understood is listed as it is written, so it never looks like
//! a trusted host.

use std::collections::BTreeSet;

use super::options::Arguments;
use super::wrappers::{self, has};
use super::{Command, databases};

/// Stands for a host that the command line does not show.
const UNKNOWN_HOST: &str = "$HOST";
/// A longer name, or a longer list of names, counts as unknown.
const HOST_BYTES_MAX: usize = 255;
const HOSTS_MAX: usize = 16;

const CURL: &str = "-A -C -D -E -F -H -K -T -U -X -b -c -d -e -m -o -r -u -w -x --cacert --cert \
    --config --connect-timeout --connect-to --cookie --cookie-jar --data --data-ascii \
    --data-binary --data-raw --data-urlencode --dump-header --form --form-string --header --json \
    --key --max-time --output --proxy --referer --request --resolve --retry --retry-delay \
    --unix-socket --upload-file --url --user --user-agent --write-out";
const CURL_BODIES: &str = "-F -d --data --data-ascii --data-binary --data-raw --data-urlencode \
    --form --form-string --json";
const WGET: &str = "-O -P -T -U -o -t --body-data --body-file --header --method \
    --output-document --post-data --post-file --timeout --tries";
const HTTPIE: &str = "-A -a -o -p --auth --auth-type --output --print --raw --session --timeout";
const GH_BODIES: &str = "-F -f --field --input --raw-field";
const METHODS: &str = "DELETE GET HEAD OPTIONS PATCH POST PUT";

/// The hosts that a command connects to, and those that it runs on.
pub(super) fn hosts(command: &Command) -> BTreeSet<String> {
    let mut hosts = BTreeSet::clone(&command.machines);
    for address in addresses(command) {
        if hosts.len() >= HOSTS_MAX {
            hosts.insert(UNKNOWN_HOST.to_owned());
            break;
        }
        let address = command.state.expand(address);
        let name = Some(host(&address)).filter(|name| name.len() <= HOST_BYTES_MAX);
        hosts.insert(name.unwrap_or(UNKNOWN_HOST).to_owned());
    }
    hosts
}

/// The other machines on which a wrapper runs its commands. `None` if it runs them where it is.
pub(super) fn machines(wrapper: &Command) -> Option<BTreeSet<String>> {
    let is_remote = has("ansible gcloud heroku kubectl oc railway ssh", &wrapper.program);
    if !is_remote && !has(wrappers::CONTAINER_ENGINES, &wrapper.program) {
        return None;
    }
    let mut machines = hosts(wrapper);
    if is_remote && addresses(wrapper).is_empty() {
        machines.insert(UNKNOWN_HOST.to_owned());
    }
    Some(machines)
}

/// The method of an HTTP client's request, or an empty text for any other command.
pub(super) fn method(command: &Command) -> String {
    let parse = |valued: &str| Arguments::parse(&command.args, valued);
    let post_if = |has_body: bool| if has_body { "POST" } else { "GET" };
    let (named, implied) = match command.program.as_str() {
        "curl" => {
            let parsed = parse(CURL);
            let implied = if parsed.has("-K --config") {
                "$METHOD"
            } else if parsed.has("-T --upload-file") {
                "PUT"
            } else {
                post_if(parsed.has(CURL_BODIES) && !parsed.has("-G --get"))
            };
            let mut named = parsed.values("-X --request");
            named.extend(parsed.has("-: --next").then_some(implied));
            (named, implied)
        }
        "wget" => {
            let parsed = parse(WGET);
            (parsed.values("--method"), post_if(parsed.has("--post-data --post-file")))
        }
        "http" | "https" | "xh" | "xhs" => {
            let parsed = parse(HTTPIE);
            let is_field = |item: &&str| item.contains(['=', '@']) && !item.contains("==");
            let has_body = parsed.operands.iter().skip(1).any(is_field)
                || parsed.has("--raw")
                || command.has_input();
            let first = parsed.operands.into_iter().take(1);
            (first.filter(|word| is_method(word)).collect(), post_if(has_body))
        }
        "gh" | "glab" if command.args.first().is_some_and(|first| first == "api") => {
            let parsed = parse(&format!("-H -X -q -t --method {GH_BODIES}"));
            (parsed.values("-X --method"), post_if(parsed.has(GH_BODIES)))
        }
        _ => return String::new(),
    };
    let writing = named.iter().find(|name| !has("GET HEAD OPTIONS", name));
    writing.or(named.first()).unwrap_or(&implied).to_ascii_uppercase()
}

/// The URLs of an HTTP client's request. For the client of a forge, they are paths of its API.
pub(super) fn urls(command: &Command) -> Vec<&str> {
    if !has("gh glab", &command.program) {
        return addresses(command);
    }
    let valued = format!("-H -X -q -t --header --hostname --jq --method --template {GH_BODIES}");
    let parsed = Arguments::parse(&command.args, &valued);
    parsed.values("--hostname").into_iter().chain(parsed.operands.into_iter().skip(1)).collect()
}

/// The URLs and host names in the places where a program expects its server.
fn addresses(command: &Command) -> Vec<&str> {
    let program = command.program.as_str();
    let parse = |valued: &str| Arguments::parse(&command.args, valued);
    // What follows `--` belongs to another program.
    let own = command.args.split(|arg| arg == "--").next().unwrap_or_default();
    let values = |options: &str| Arguments::parse(own, options).values(options);
    match program {
        "curl" => {
            let parsed = parse(CURL);
            let is_diverted = parsed.has("-K -x --config --connect-to --proxy --resolve");
            let mut all = [parsed.values("--unix-socket --url"), parsed.operands].concat();
            all.extend(is_diverted.then_some(UNKNOWN_HOST));
            all
        }
        "wget" => parse(WGET).operands,
        "http" | "https" | "xh" | "xhs" => {
            let url = parse(HTTPIE).operands.into_iter().find(|word| !is_method(word));
            url.map(|url| if url.starts_with(':') { "localhost" } else { url })
                .into_iter()
                .collect()
        }
        "ftp" | "nc" | "ncat" | "sftp" | "ssh" | "telnet" => {
            let parsed = parse(wrappers::SSH);
            parsed.operands.iter().copied().take(1).chain(parsed.values("-J")).collect()
        }
        "rsync" | "scp" => {
            let is_remote = |word: &&str| word.split('/').next().is_some_and(|it| it.contains(':'));
            parse("-e --exclude").operands.into_iter().filter(is_remote).collect()
        }
        "aws" => [values("--endpoint-url"), command.variables("AWS_ENDPOINT_URL")].concat(),
        "helm" | "kubectl" | "oc" => values("-s --context --kube-context --server"),
        _ if has(wrappers::CONTAINER_ENGINES, program) => {
            let subcommand = command.operands().first().copied();
            let count = own.iter().take_while(|arg| Some(arg.as_str()) != subcommand).count();
            let options = "-H -c --context --host";
            let mut all = Arguments::parse(&own[..count], options).values(options);
            all.extend(command.variables("DOCKER_CONTEXT DOCKER_HOST"));
            all.retain(|address| !address.starts_with("unix:"));
            all
        }
        "ansible" | "gcloud" | "gh" | "glab" | "heroku" | "railway" => Vec::new(),
        _ => databases::addresses(command),
    }
}

/// The host of a URL, of `user@host:path`, or of `host:port`.
fn host(address: &str) -> &str {
    if address.starts_with("file:") || address.starts_with("sqlite") && address.contains(":/") {
        return "localhost";
    }
    let is_scheme = |text: &str| text.chars().all(|it| it.is_alphanumeric() || "+:".contains(it));
    let url = address.split_once("://").filter(|(scheme, _)| is_scheme(scheme));
    let rest = url.map_or(address, |(_, rest)| rest);
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let (user, server) = authority.rsplit_once('@').unwrap_or(("", authority));
    let name = match server.strip_prefix('[') {
        Some(bracketed) => bracketed.split(']').next(),
        None => server.split(':').next(),
    };
    // Clients read these forms as another host, or as several.
    let is_ambiguous = authority.contains([',', '\\', ' '])
        || rest.contains("host=")
        || url.is_none() && user.contains(':');
    name.filter(|name| !name.is_empty() && !is_ambiguous).unwrap_or(address)
}

fn is_method(word: &str) -> bool {
    has(METHODS, &word.to_ascii_uppercase())
}
