//! `qgate context …`: saves gates and their credentials under names, and switches between them.
//!
//! Invariant: no command prints a key, or saves a value from the environment.

use std::io::{self, BufRead, IsTerminal, Read};

use clap::{Args, Subcommand};
use qgate_terminal::connection::{Flags, context_variable};
use qgate_terminal::contexts::{Context, Contexts};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{self, Column, Output, cell, harmless};
use serde_json::{Value, json};

/// Enough for the token of an identity provider.
const KEY_BYTES_MAX: u64 = 16 * 1024;

const LIST: &[Column<Value>] = &[
    ("name", |row| cell(&row["name"])),
    ("current", |row| cell(&row["current"])),
    ("endpoint", |row| cell(&row["endpoint"])),
    ("has key", |row| cell(&row["has_key"])),
];

const WIDE: &[Column<Value>] = &[
    ("ca file", |row| cell(&row["ca_file"])),
    ("client certificate", |row| cell(&row["client_certificate"])),
];

/// Contexts.
#[derive(Debug, Subcommand)]
pub(crate) enum ContextCommand {
    Set(SetArgs),
    /// Make a context the current one.
    #[command(after_help = "Example: qgate context use production")]
    Use(ContextRef),
    /// Stop using the current context, without deleting it.
    #[command(after_help = "Example: qgate context unset")]
    Unset,
    /// Print the name of the context in use. The command fails if no context is in use.
    #[command(after_help = "Example: qgate context current")]
    Current,
    /// List the saved contexts, without their API keys.
    #[command(after_help = "Example: qgate context list")]
    List,
    /// Delete a context from this machine. Its API key stays valid at the gate.
    #[command(after_help = "Example: qgate context delete staging")]
    Delete(ContextRef),
}

/// Create or update a context, which saves --endpoint, an API key and the TLS options.
#[derive(Debug, Args)]
#[command(after_help = "Example: \
    qgate context set production --endpoint https://gate.example --key-stdin < key.txt\n\n\
    Options that you leave out keep their saved values. Environment variables are not saved.")]
pub(crate) struct SetArgs {
    #[command(flatten)]
    context: ContextRef,
    /// Read the API key from standard input, which keeps it out of the shell's history
    #[arg(long)]
    key_stdin: bool,
    /// Keep the saved API key when you add new endpoints to the context
    #[arg(long, conflicts_with = "key_stdin")]
    keep_key: bool,
}

/// A context by its name.
#[derive(Debug, Args)]
pub(crate) struct ContextRef {
    /// Name of the context, e.g. production
    #[arg(value_parser = context_name)]
    name: String,
}

/// Runs `qgate context …`.
pub(crate) fn run(global: &Global, command: ContextCommand) -> Outcome {
    let contexts = match command {
        ContextCommand::Current => return current(global),
        ContextCommand::List => Contexts::load()?,
        ContextCommand::Set(args) => {
            let flags = flags_with_key(global, &args)?;
            Contexts::update(|contexts| set(contexts, flags, args))?
        }
        ContextCommand::Use(ContextRef { name }) => Contexts::update(|contexts| {
            contexts.get(&name)?;
            contexts.current = Some(name);
            Ok(())
        })?,
        ContextCommand::Unset => Contexts::update(|contexts| {
            contexts.current = None;
            Ok(())
        })?,
        ContextCommand::Delete(ContextRef { name }) => Contexts::update(|contexts| {
            contexts.get(&name)?;
            contexts.contexts.remove(&name);
            contexts.current.take_if(|current| *current == name);
            Ok(())
        })?,
    };
    print(global.output(), &contexts);
    if let Some(Err(missing)) = contexts.current.as_ref().map(|name| contexts.get(name)) {
        global.output().remark(&format!("warning: invalid current context: {}", missing.what));
    }
    let is_set = |name: &&str| std::env::var_os(name).is_some();
    let variable = ["QGATE_ENDPOINT", "QGATE_API_KEY"].into_iter().find(is_set);
    let variable = variable.or(context_variable().map(|_| "QGATE_CONTEXT"));
    if let Some(variable) = variable.filter(|_| contexts.current.is_some()) {
        global.output().remark(&format!("warning: {variable} overrides the current context"));
    }
    Ok(Exit::Done)
}

fn current(global: &Global) -> Outcome {
    let Some(name) = &global.connection()?.name else {
        let next = if global.options.bypasses_current() {
            "unset QGATE_ENDPOINT and QGATE_API_KEY, which override the current context"
        } else {
            "choose one with `qgate context use`"
        };
        return Err(Failure::refused("no context is in use").next(next));
    };
    if global.output().is_json() {
        output::json(&json!({ "name": name }));
    }
    global.output().say(&harmless(name));
    Ok(Exit::Done)
}

fn flags_with_key(global: &Global, args: &SetArgs) -> Result<Flags, Failure> {
    let mut flags = global.options.flags.clone();
    if args.key_stdin {
        if flags.key.is_some() {
            return Err(Failure::usage("--key and --key-stdin cannot be used together"));
        }
        if io::stdin().is_terminal() {
            global.output().remark("Paste the API key and press Enter:");
        }
        let mut line = String::new();
        let read = io::stdin().lock().take(KEY_BYTES_MAX).read_line(&mut line);
        read.map_err(|error| Failure::usage(format!("cannot read the key: {error}")))?;
        flags.key = Some(line.trim_start_matches('\u{feff}').trim().to_owned());
    }
    match flags.key.as_deref() {
        Some("") => Err(Failure::usage("the API key is empty")),
        Some(key) if !key.bytes().all(|byte| byte.is_ascii_graphic()) => {
            Err(client::Error::BadKey.into())
        }
        _ => Ok(flags),
    }
}

fn set(contexts: &mut Contexts, flags: Flags, args: SetArgs) -> Result<(), Failure> {
    let saved = contexts.contexts.entry(args.context.name).or_default();
    if saved.endpoint.is_empty() && flags.endpoint.is_none() {
        return Err(Failure::usage("a new context needs an endpoint").next("pass --endpoint"));
    }
    let needs_consent = saved.key.is_some() && flags.key.is_none() && !args.keep_key;
    let mut changed = flags.apply(saved.clone());
    if let Some(endpoint) = changed.endpoint_outside(saved)?.filter(|_| needs_consent) {
        return Err(Failure::usage(format!("the context's key was not saved for {endpoint}"))
            .next("pass --keep-key to send it there, or give another key with --key-stdin"));
    }
    // A context must work from any directory. Links stay, since renewals often replace them.
    let paths = [&mut changed.ca_file, &mut changed.client_certificate, &mut changed.client_key];
    for path in paths.into_iter().flatten() {
        let absolute = path.metadata().and_then(|_| std::path::absolute(&path));
        *path = absolute.map_err(|error| Failure::usage(format!("{}: {error}", path.display())))?;
    }
    *saved = changed;
    Ok(())
}

fn print(output: Output, contexts: &Contexts) {
    let row = |(name, context): (&String, &Context)| {
        json!({
            "name": name,
            "current": contexts.current.as_ref() == Some(name),
            "endpoint": context.endpoint,
            "has_key": context.key.is_some(),
            "ca_file": context.ca_file,
            "client_certificate": context.client_certificate,
        })
    };
    let rows: Vec<Value> = contexts.contexts.iter().map(row).collect();
    let columns = [LIST, if output.is_wide() { WIDE } else { &[] }].concat();
    output.rows(&json!({ "contexts": rows }), &rows, &columns);
}

fn context_name(text: &str) -> Result<String, &'static str> {
    let is_plain = text.chars().all(|sign| sign.is_alphanumeric() || "_-.@/:".contains(sign));
    (is_plain && !text.is_empty()).then(|| text.to_owned()).ok_or("use letters, digits and _-.@/:")
}
