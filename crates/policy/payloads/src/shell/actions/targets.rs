//! What a command acts on, besides its files and hosts.
//!
//! Invariant: an argument counts as a target unless it is known to be none. The gate cannot tell
//! which word of `./deploy.sh staging` names the target, so it keeps them all.

use crate::reading::statements::statement::is_statement;
use crate::reading::statements::{graphql, sql};
use crate::shell::options::Arguments;
use crate::shell::wrappers::{self, has};
use crate::shell::{Command, databases, files, network};

/// The values of a target's `type`.
pub const TARGET_TYPES: [&str; 9] =
    [ARGUMENT, BRANCH, DIRECTORY, INPUT, NAMESPACE, REMOTE, STATEMENT, URL, VARIABLE];

pub(super) const ARGUMENT: &str = "argument";
const BRANCH: &str = "branch";
const DIRECTORY: &str = "directory";
const INPUT: &str = "input";
const NAMESPACE: &str = "namespace";
const REMOTE: &str = "remote";
const STATEMENT: &str = "statement";
const URL: &str = "url";
const VARIABLE: &str = "variable";

/// Programs that change nothing but the files which are listed for them.
const WITHOUT_TARGETS: &str = ": [ apply_patch applypatch cat cd cp echo export grep head jq ls \
    mv printf pwd rg rm sed set sleep tail tee test true truncate unlink wc";
/// Subcommands of Git whose arguments only select what is read or recorded.
const GIT_ROUTINE: &str = "add commit diff log show status";
/// Options of `gh` and `glab` whose value is a text for people.
const FORGE_TEXTS: &str = "--body --body-file --comment --description --message --notes --subject \
    --title";
/// Options of Kubernetes clients that are listed as a host or a namespace, or that are no target.
const KUBERNETES: &str = "-n -o -s --context --kube-context --namespace --output --replicas \
    --server --timeout";

/// One thing that a command acts on.
#[derive(Debug)]
pub(super) struct Target {
    pub(super) kind: &'static str,
    pub(super) name: String,
    /// Whether a `$` in its name is only a letter.
    pub(super) is_literal: bool,
}

struct Finder<'c> {
    command: &'c Command,
    found: Vec<Target>,
}

/// The targets of a command that may run in these directories. `next` follows it in the list.
pub(super) fn find(
    command: &Command,
    next: Option<&Command>,
    directories: &[String],
) -> Vec<Target> {
    let program = command.program.as_str();
    if program.is_empty() || has(WITHOUT_TARGETS, program) {
        return Vec::new();
    }
    let mut finder = Finder { command, found: Vec::new() };
    let (args, operands) = (own_arguments(command, next), command.operands());
    let is_request = !network::method(command).is_empty();
    match (program, operands.first().copied().unwrap_or_default()) {
        _ if is_request => finder.request(),
        ("git", "push") => finder.push(),
        ("git", verb) if has(GIT_ROUTINE, verb) => finder.add(ARGUMENT, verb),
        ("gh" | "glab", _) => {
            for word in without(&args, FORGE_TEXTS) {
                finder.add(ARGUMENT, &without_ids(word));
            }
        }
        ("helm" | "kubectl" | "oc", _) => finder.kubernetes(&args),
        _ => finder.any_program(&args),
    }
    if command.supplied.is_some() {
        finder.add_expandable(ARGUMENT, files::UNKNOWN_FILES);
    }
    for assignment in command.environment() {
        finder.add_expandable(VARIABLE, &command.state.expand(assignment));
    }
    // A URL means the same everywhere, but a forge's client takes its repository from Git.
    if !is_request || has("gh glab", program) {
        directories.iter().for_each(|directory| finder.add_expandable(DIRECTORY, directory));
    }
    finder.found
}

/// The values of `git -C`, each of which starts at the one before.
pub(super) fn git_directories(command: &Command) -> Vec<String> {
    if command.program != "git" {
        return Vec::new();
    }
    let options = &command.args[..subcommand_position(command)];
    let values = Arguments::parse(options, wrappers::global_options("git")).values("-C");
    values.into_iter().map(|value| command.state.expand(value)).collect()
}

impl Finder<'_> {
    /// Adds a word of the command.
    fn add(&mut self, kind: &'static str, word: &str) {
        let is_literal = self.command.is_literal;
        let name = if is_literal { word.to_owned() } else { self.command.state.expand(word) };
        self.found.push(Target { kind, name, is_literal });
    }

    /// Adds a name in which `$` always stands for something unknown.
    fn add_expandable(&mut self, kind: &'static str, name: &str) {
        self.found.push(Target { kind, name: name.to_owned(), is_literal: false });
    }

    fn any_program(&mut self, args: &[&str]) {
        let command = self.command;
        let is_client = databases::is_client(command);
        for word in args {
            if !(is_client && self.statement(word)) {
                self.add(ARGUMENT, word);
            }
        }
        // The commands that a wrapper runs have its input.
        let input = Some(command.input.as_str()).filter(|it| !it.is_empty() && !command.is_wrapper);
        if let Some(input) = input.filter(|input| !(is_client && self.statement(input))) {
            self.add(INPUT, input);
        }
        command.reads.iter().for_each(|file| self.add(INPUT, file));
    }

    /// Adds the verbs and tables of a word that is a statement, and says whether it is one.
    fn statement(&mut self, word: &str) -> bool {
        let option = word.strip_prefix("--").and_then(|option| option.split_once('='));
        let text = option.map_or(word, |(_, value)| value);
        if !is_statement(text) {
            return false;
        }
        let operations = sql::operations(text).or_else(|| graphql::called_fields(text));
        for operation in operations.unwrap_or_else(|| vec![text.to_owned()]) {
            self.add(STATEMENT, &operation);
        }
        true
    }

    fn request(&mut self) {
        let command = self.command;
        let urls = network::urls(command);
        for url in &urls {
            self.add(URL, &without_ids(&command.state.expand(url)));
        }
        for header in command.args.iter().filter(|word| redirects_request(word)) {
            self.add(ARGUMENT, header);
        }
        // The URL of GraphQL says nothing about what is done.
        if urls.iter().any(|url| url.contains("graphql")) {
            self.any_program(&command.args.iter().map(String::as_str).collect::<Vec<_>>());
            return;
        }
        for word in command.args.iter().chain([&command.input]) {
            self.statement(word);
        }
    }

    fn push(&mut self) {
        let command = self.command;
        let (global, rest) = command.args.split_at(subcommand_position(command));
        let global: Vec<&str> = global.iter().map(String::as_str).collect();
        without(&global, "-C").into_iter().for_each(|word| self.add(ARGUMENT, word));
        self.add(ARGUMENT, "push");
        let valued = "-o --exec --push-option --receive-pack --repo";
        let parsed = Arguments::parse(rest.get(1..).unwrap_or_default(), valued);
        match parsed.operands.first().or(parsed.values("--repo").last()) {
            Some(remote) => self.add(REMOTE, remote),
            None => self.add_expandable(REMOTE, "$REMOTE"),
        }
        let mut refspecs = parsed.operands.get(1..).unwrap_or_default().to_vec();
        refspecs.extend(parsed.has("--all --branches --mirror").then_some("*"));
        refspecs.extend(parsed.has("--tags").then_some("refs/tags/*"));
        if refspecs.is_empty() {
            refspecs.push("HEAD");
        }
        for refspec in refspecs {
            let refspec = command.state.expand(refspec);
            let name = refspec.rsplit(':').next().unwrap_or_default().trim_start_matches('+');
            let short = name.strip_prefix("refs/heads/").or_else(|| name.strip_prefix("heads/"));
            match short.unwrap_or(name) {
                "HEAD" | "@" => self.add_expandable(BRANCH, "$BRANCH"),
                // A colon alone pushes every branch that the remote has too.
                "" | "refs/*" => self.add(BRANCH, "*"),
                name => self.add(BRANCH, name),
            }
        }
    }

    fn kubernetes(&mut self, args: &[&str]) {
        let command = self.command;
        let own = command.args.split(|arg| arg == "--").next().unwrap_or_default();
        let parsed = Arguments::parse(own, KUBERNETES);
        let namespaces = parsed.values("-n --namespace");
        namespaces.iter().for_each(|name| self.add(NAMESPACE, name));
        let names_cluster = !network::hosts(command).is_empty()
            || parsed.has("--cluster --kubeconfig")
            || !command.variables("KUBECONFIG").is_empty();
        if namespaces.is_empty() && !names_cluster {
            self.add_expandable(NAMESPACE, "$NAMESPACE");
        }
        // The names of pods are generated, like ids.
        let mut is_pod = false;
        for word in without(args, KUBERNETES) {
            is_pod &= !word.starts_with('-') && !word.contains('/');
            self.add(ARGUMENT, if is_pod { "{id}" } else { word });
            is_pod |= has("po pod pods", word);
        }
    }
}

/// Whether a word is a header that can give a request another server or method.
fn redirects_request(word: &str) -> bool {
    let name = word.split_once(':').map_or("", |(name, _)| name).to_ascii_lowercase();
    let is_named = |end: &&str| name.ends_with(end) && name != "localhost";
    ["host", "method", "method-override"].iter().any(is_named)
}

/// The arguments without the command that a wrapper runs, which has targets of its own.
fn own_arguments<'c>(command: &'c Command, next: Option<&Command>) -> Vec<&'c str> {
    let mut args: Vec<&str> = command.args.iter().map(String::as_str).collect();
    let Some(inner) = next.filter(|_| command.is_wrapper) else { return args };
    let starts_inner = |arg: &&str| arg.split_whitespace().next() == Some(inner.program.as_str());
    match args.iter().rposition(starts_inner) {
        Some(at) if args[at].contains(char::is_whitespace) => _ = args.remove(at),
        Some(at) if args[at + 1..] == inner.args => args.truncate(at),
        _ => {}
    }
    args
}

/// The number of options and of their values before the subcommand.
fn subcommand_position(command: &Command) -> usize {
    let (valued, mut at) = (wrappers::global_options(&command.program), 0);
    while let Some(option) = command.args.get(at).filter(|arg| arg.starts_with('-')) {
        at += 1 + usize::from(has(valued, option));
    }
    at.min(command.args.len())
}

/// The words without these options and their values.
fn without<'a>(args: &[&'a str], options: &str) -> Vec<&'a str> {
    let (mut kept, mut args) = (Vec::new(), args.iter().copied());
    while let Some(arg) = args.next() {
        if has(options, arg) {
            args.next();
        } else if !arg.split_once('=').is_some_and(|(name, _)| has(options, name)) {
            kept.push(arg);
        }
    }
    kept
}

/// A URL or a path with `{id}` in the place of each id. A host is never taken for one.
fn without_ids(url: &str) -> String {
    const SIGNS: [char; 4] = ['/', '?', '&', '='];
    let mut result = String::new();
    for piece in url.split_inclusive(SIGNS) {
        let part = piece.trim_end_matches(SIGNS);
        let is_replaced = is_id(part) && !result.ends_with("//");
        result.extend([if is_replaced { "{id}" } else { part }, &piece[part.len()..]]);
    }
    result
}

/// A number, a UUID or a hash, or a random name after a prefix, as in `cus_9sK2mQx7`.
fn is_id(part: &str) -> bool {
    let is_number = !part.is_empty() && part.bytes().all(|it| it.is_ascii_digit());
    let is_hash = part.len() >= 16 && part.bytes().all(|it| it.is_ascii_hexdigit() || it == b'-');
    let is_random = part.split_once('_').is_some_and(|(_, rest)| {
        let classes = [u8::is_ascii_digit, u8::is_ascii_lowercase, u8::is_ascii_uppercase];
        rest.len() >= 8
            && rest.bytes().all(|it| it.is_ascii_alphanumeric())
            && classes.iter().all(|is_in| rest.as_bytes().iter().any(is_in))
    });
    is_number || is_hash || is_random
}
