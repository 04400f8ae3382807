//! One command of a command line, and the map that conditions see of it.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::{Value, json};

use super::state::State;
use super::{network, wrappers};

/// A program with its arguments and its surroundings.
#[derive(Debug, Default)]
pub struct Command {
    /// Without its directory. It is empty for a redirection that has no program.
    pub program: String,
    /// Without quotes. What the shell would expand stays as it is written.
    pub args: Vec<String>,
    /// The text on its standard input, as far as the line has it.
    pub input: String,
    /// The files that its redirections read.
    pub reads: Vec<String>,
    /// The files that its redirections write.
    pub writes: Vec<String>,
    /// Those of `writes` that lose their contents.
    pub(crate) overwrites: Vec<String>,
    /// The programs before it in its pipeline.
    pub(crate) piped_from: Vec<String>,
    /// The programs that run it, outermost first.
    pub(crate) via: Vec<String>,
    /// It stands in a loop or a function, or a program like `xargs` runs it.
    pub(crate) is_repeated: bool,
    /// Its arguments and redirections are exactly what is written.
    pub(crate) is_literal: bool,
    /// The line says which program or shell code it runs.
    pub is_resolved: bool,
    /// It runs other commands, which follow it in the list.
    pub is_wrapper: bool,
    /// An unknown program may run it, or may take its words for data.
    pub(super) is_guessed: bool,
    /// One of its words may become any number of arguments.
    pub(crate) is_open_ended: bool,
    /// The directory and the variables of its shell.
    pub(super) state: State,
    /// Each `NAME=value` before it, or before one of its wrappers.
    pub(super) assignments: Arc<Vec<Arc<str>>>,
    /// The other machines that it runs on.
    pub(super) machines: Arc<BTreeSet<String>>,
    /// The files that a program like `xargs` adds to its arguments.
    pub(super) supplied: Option<Arc<Vec<String>>>,
}

impl Command {
    /// The command as expressions see it, without `files` and `sql`.
    pub fn to_json(&self) -> Value {
        let operands = self.operands();
        let words = core::iter::once(&self.program).chain(&self.args);
        json!({
            "program": self.program,
            "subcommand": operands.first().copied().unwrap_or_default(),
            "args": self.args,
            "flags": self.flags(),
            "operands": operands,
            "text": words.map(String::as_str).collect::<Vec<_>>().join(" "),
            "input": self.input,
            "reads": self.reads,
            "writes": self.writes,
            "overwrites": self.overwrites,
            "piped_from": self.piped_from,
            "via": self.via,
            "wrapper": self.is_wrapper,
            "repeated": self.is_repeated,
            "literal": self.is_literal,
            "resolved": self.is_resolved,
            "environment": self.environment().collect::<Vec<_>>(),
            "hosts": network::hosts(self),
            "remote": !self.machines.is_empty(),
            "method": network::method(self),
        })
    }

    /// Each `NAME=value` that the line puts into its environment.
    pub(super) fn environment(&self) -> impl Iterator<Item = &str> {
        self.state.exported.iter().chain(self.assignments.iter()).map(|text| &**text)
    }

    /// The values that the line gives to the environment variables in a list that spaces separate.
    pub(super) fn variables(&self, names: &str) -> Vec<&str> {
        let all = self.environment().filter_map(|assignment| assignment.split_once('='));
        all.filter(|(name, _)| wrappers::has(names, name)).map(|(_, value)| value).collect()
    }

    /// Whether anything is on its standard input.
    pub(super) fn has_input(&self) -> bool {
        !(self.input.is_empty() && self.reads.is_empty() && self.piped_from.is_empty())
    }

    /// The options without values. `-rf` may be one option or two, so it is listed both ways.
    pub(crate) fn flags(&self) -> BTreeSet<String> {
        let mut flags = BTreeSet::new();
        for arg in self.args.iter().take_while(|arg| *arg != "--").filter(|arg| is_flag(arg)) {
            let name = arg.split('=').next().unwrap_or_default();
            let letters = name.chars().skip(1).take_while(char::is_ascii_alphanumeric);
            flags.extend(letters.map(|letter| format!("-{letter}")));
            flags.insert(name.to_owned());
        }
        flags
    }

    /// The arguments that are not options, without the values of known options before the first.
    pub fn operands(&self) -> Vec<&str> {
        let valued = wrappers::global_options(&self.program);
        let (mut operands, mut args) = (Vec::new(), self.args.iter().map(String::as_str));
        while let Some(arg) = args.next() {
            if arg == "--" {
                operands.extend(args.by_ref());
            } else if !is_flag(arg) {
                operands.push(arg);
            } else if operands.is_empty() && wrappers::has(valued, arg) {
                args.next();
            }
        }
        operands
    }

    /// Roughly the memory that its map takes.
    pub fn bytes(&self) -> usize {
        let lists = [&self.args, &self.reads, &self.writes, &self.piped_from, &self.via];
        let items = lists.into_iter().flatten().map(|item| item.len() + size_of::<Value>());
        let environment = self.environment().count() * size_of::<Arc<str>>();
        self.program.len() + self.input.len() + environment + items.sum::<usize>()
    }
}

fn is_flag(arg: &str) -> bool {
    let rest = arg.strip_prefix('-');
    rest.is_some_and(|rest| rest.starts_with(|first: char| !first.is_whitespace()))
}
