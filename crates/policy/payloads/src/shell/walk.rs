//! Parses command lines, and lists their commands in the order in which they are written.
//!
//! Invariant: every substitution is listed wherever it stands, and a construct that this module
//! does not know is an error.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;

use policy::resources::KnownPrograms;
use rable::{ListOperator, Node, NodeKind};
use types::limits::{SHELL_BYTES_MAX, SHELL_COMMANDS_MAX, SHELL_DEPTH_MAX, SHELL_GROUPS_MAX};

use super::Unreadable::{self, Syntax, TooDeep, TooLong, TooManyCommands, TooManyGroups};
use super::launchers::{self, GUESSES_MAX};
use super::quoting::{self, Part, Skeleton, Word};
use super::state::State;
use super::wrappers::{self, Runs};
use super::{Command, files, network, paths};

/// The size of all commands together. It exceeds that of the line, because a wrapper repeats the
/// words of its command, and the commands of a group share its input.
const LISTED_BYTES_MAX: usize = 16 * SHELL_BYTES_MAX;

/// The keywords at which the parser recurses.
const KEYWORDS: [&str; 10] =
    ["case", "coproc", "elif", "for", "function", "if", "select", "time", "until", "while"];

/// What a command inherits from the constructs around it.
#[derive(Clone, Default)]
struct Scope {
    depth: usize,
    via: Vec<String>,
    piped_from: Rc<Vec<String>>,
    input: Option<Rc<Word>>,
    reads: Rc<Vec<Word>>,
    writes: Rc<Vec<Word>>,
    overwrites: Rc<Vec<Word>>,
    is_repeated: bool,
    is_guessed: bool,
    /// The files that a program like `xargs` adds to the arguments.
    supplied: Option<Arc<Vec<String>>>,
    /// The files that a `find` earlier in the pipeline prints.
    piped_files: Option<Arc<Vec<String>>>,
    assignments: Arc<Vec<Arc<str>>>,
    machines: Arc<BTreeSet<String>>,
}

/// What is left to do in a list of commands.
enum Step<'a> {
    Run(&'a Node),
    AllowFailure,
}

#[derive(Default)]
struct Walker<'p> {
    programs: Option<&'p KnownPrograms>,
    commands: Vec<Command>,
    bytes: usize,
    groups: usize,
    state: State,
}

type Walked<T = ()> = Result<T, Unreadable>;

pub(super) fn commands<'a>(
    lines: impl Iterator<Item = &'a str>,
    programs: Option<&KnownPrograms>,
) -> Walked<Vec<Command>> {
    let mut walker = Walker { programs, ..Walker::default() };
    for line in lines {
        walker.line(line, &Scope::default())?;
    }
    Ok(walker.commands)
}

impl Walker<'_> {
    fn line(&mut self, line: &str, scope: &Scope) -> Walked {
        self.charge(line.len())?;
        self.skeleton(quoting::skeleton(line, scope.depth)?, scope)
    }

    fn skeleton(&mut self, Skeleton { text, mut parts }: Skeleton, scope: &Scope) -> Walked {
        let words = text.split(|letter: char| !letter.is_ascii_alphanumeric());
        self.groups += text.matches(['(', '{', '!']).count();
        self.groups += words.filter(|word| KEYWORDS.contains(word)).count();
        if self.groups > SHELL_GROUPS_MAX {
            return Err(TooManyGroups);
        }
        // The parser's tree is one level deeper for each command of a list.
        let pieces = text.split([';', '&', '|', '\n']).filter(|piece| !piece.trim().is_empty());
        if pieces.count() > SHELL_COMMANDS_MAX {
            return Err(TooManyCommands);
        }
        // A word takes far more memory in the tree than in the text.
        let words = text.split([' ', '\t', '<', '>']).filter(|word| !word.is_empty());
        self.charge(words.count() * size_of::<Node>())?;
        for node in rable::parse(&text, true).map_err(|_| Syntax)? {
            self.node(&node, &mut parts, scope)?;
            self.state.allow_failure();
        }
        // These stand in arithmetic, in `[[ … ]]` or in the patterns of `case`.
        parts.iter_mut().try_for_each(|part| self.substitutions(part, scope))
    }

    fn node(&mut self, node: &Node, parts: &mut [Part], scope: &Scope) -> Walked {
        let mut open = vec![Step::Run(node)];
        while let Some(step) = open.pop() {
            let Step::Run(node) = step else {
                self.state.allow_failure();
                continue;
            };
            match &node.kind {
                NodeKind::List { items } => {
                    for (at, item) in items.iter().enumerate().rev() {
                        let is_fallback =
                            at > 0 && items[at - 1].operator == Some(ListOperator::Or);
                        if is_fallback || !matches!(item.operator, None | Some(ListOperator::And)) {
                            open.push(Step::AllowFailure);
                        }
                        open.push(Step::Run(&item.command));
                    }
                }
                NodeKind::Negation { pipeline: inner }
                | NodeKind::Time { pipeline: inner, .. }
                | NodeKind::Coproc { command: inner, .. } => {
                    open.extend([Step::AllowFailure, Step::Run(inner)]);
                }
                NodeKind::Pipeline { commands, .. } => self.pipeline(commands, parts, scope)?,
                NodeKind::Command { assignments, words, redirects } => {
                    let assignments = self.words(assignments, parts, scope)?;
                    let words = self.words(words, parts, scope)?;
                    let mut scope = self.redirected(redirects, parts, scope)?;
                    if words.is_empty() {
                        assignments.iter().for_each(|word| self.state.assign(&word.text));
                    } else {
                        scope.assign(&assignments);
                    }
                    if !words.is_empty() || !redirects.is_empty() {
                        self.run(&words, &scope)?;
                    }
                }
                // The parser adds this redirection to a pipeline for `|&`.
                NodeKind::Empty | NodeKind::Redirect { .. } => {}
                compound => self.compound(compound, parts, scope)?,
            }
        }
        Ok(())
    }

    fn compound(&mut self, kind: &NodeKind, parts: &mut [Part], scope: &Scope) -> Walked {
        let (bodies, redirects, repeats): (Vec<&Node>, &[Node], bool) = match kind {
            NodeKind::Subshell { body, redirects } | NodeKind::BraceGroup { body, redirects } => {
                (vec![&**body], redirects, false)
            }
            NodeKind::If { condition, then_body, else_body, redirects } => {
                let bodies = [&**condition, &**then_body].into_iter().chain(else_body.as_deref());
                (bodies.collect(), redirects, false)
            }
            NodeKind::Case { patterns, redirects, .. } => {
                (patterns.iter().filter_map(|arm| arm.body.as_ref()).collect(), redirects, false)
            }
            NodeKind::While { condition, body, redirects }
            | NodeKind::Until { condition, body, redirects } => {
                (vec![&**condition, &**body], redirects, true)
            }
            NodeKind::For { var, words, body, redirects }
            | NodeKind::Select { var, words, body, redirects } => {
                self.state.forget(var);
                self.words(words.as_deref().unwrap_or_default(), parts, scope)?;
                (vec![&**body], redirects, true)
            }
            NodeKind::ForArith { body, redirects, .. } => (vec![&**body], redirects, true),
            NodeKind::Function { body, .. } => (vec![&**body], &[], true),
            NodeKind::ConditionalExpr { redirects, .. }
            | NodeKind::ArithmeticCommand { redirects, .. } => (Vec::new(), redirects, false),
            _ => return Err(Syntax),
        };
        let mut scope = self.redirected(redirects, parts, scope)?;
        scope.is_repeated |= repeats;
        let before = self.commands.len();
        let outer = self.state.clone();
        for body in bodies {
            self.node(body, parts, &scope)?;
            self.state.leave_branch(&outer);
        }
        if matches!(kind, NodeKind::Subshell { .. }) {
            self.state = outer;
        }
        // `[[ a ]] > file` empties the file although it runs no program.
        if self.commands.len() == before && !redirects.is_empty() {
            self.run(&[], &scope)?;
        }
        Ok(())
    }

    fn pipeline(&mut self, stages: &[Node], parts: &mut [Part], scope: &Scope) -> Walked {
        let mut scope = scope.clone();
        for stage in stages {
            let before = self.commands.len();
            let outer = self.state.clone();
            self.node(stage, parts, &scope)?;
            if stages.len() > 1 {
                self.state = outer;
            }
            let added = &self.commands[before..];
            match added {
                [one] if one.program == "find" => {
                    scope.piped_files = Some(Arc::new(files::found(&one.args)));
                }
                [one] if wrappers::has("grep head sort tail", &one.program) => {}
                _ => scope.piped_files = None,
            }
            for Command { program, .. } in added {
                if !scope.piped_from.contains(program) {
                    Rc::make_mut(&mut scope.piped_from).push(program.clone());
                }
            }
            // The text may still change on its way, so it never counts as literal.
            let text = added.iter().filter_map(printed).collect::<Vec<_>>().join("\n");
            let word = Word { unknown_bytes: text.len().max(1), ..Word::literal(text) };
            scope.input = Some(Rc::new(word));
        }
        Ok(())
    }

    /// The scope within these redirections.
    fn redirected(&mut self, nodes: &[Node], parts: &mut [Part], outer: &Scope) -> Walked<Scope> {
        let mut scope = outer.clone();
        for node in nodes {
            let NodeKind::Redirect { op, target, fd, .. } = &node.kind else { return Err(Syntax) };
            let mut target = self.word(target, parts, outer)?;
            let is_descriptor = target.text.bytes().all(|byte| byte.is_ascii_digit());
            match op.as_str() {
                ">&-" | "<&" => {}
                ">&" if is_descriptor => {}
                "<<<" => {
                    // Text on another descriptor may or may not be what the program reads.
                    target.unknown_bytes |= usize::from(*fd > 0);
                    scope.input = Some(Rc::new(target));
                }
                "<" => Rc::make_mut(&mut scope.reads).push(target),
                ">>" | "&>>" => Rc::make_mut(&mut scope.writes).push(target),
                _ => {
                    Rc::make_mut(&mut scope.overwrites).push(target.clone());
                    Rc::make_mut(&mut scope.writes).push(target);
                }
            }
        }
        Ok(scope)
    }

    fn words(&mut self, nodes: &[Node], parts: &mut [Part], scope: &Scope) -> Walked<Vec<Word>> {
        nodes.iter().map(|node| self.word(node, parts, scope)).collect()
    }

    /// A word with its placeholders filled in. Its substitutions are listed first.
    fn word(&mut self, node: &Node, parts: &mut [Part], scope: &Scope) -> Walked<Word> {
        let NodeKind::Word { value, .. } = &node.kind else { return Err(Syntax) };
        let has_list = value.contains('{') && (value.contains(',') || value.contains(".."));
        let has_class = value.contains('[') && value.contains(']') && value.len() > 2;
        let mut word = Word::default();
        for (at, piece) in value.split('\'').enumerate() {
            if at % 2 == 1 {
                let part = piece.parse().ok().and_then(|at: usize| parts.get_mut(at));
                let part = part.ok_or(Syntax)?;
                self.substitutions(part, scope)?;
                word.push(&part.word);
                continue;
            }
            let is_wild = |sign| {
                matches!(sign, '*' | ')') || has_list && sign == '}' || has_class && sign == ']'
            };
            let last = piece.rfind(|sign| is_wild(sign) || sign == '?');
            let (unknown_bytes, is_open_ended) =
                (last.map_or(0, |at| at + 1), piece.contains(is_wild));
            word.push(&Word { text: piece.into(), unknown_bytes, is_open_ended });
        }
        Ok(word)
    }

    fn substitutions(&mut self, part: &mut Part, scope: &Scope) -> Walked {
        for skeleton in core::mem::take(&mut part.substitutions) {
            let mut scope = scope.deeper()?;
            (scope.writes, scope.overwrites) = Default::default();
            let outer = self.state.clone();
            self.skeleton(skeleton, &scope)?;
            self.state = outer;
        }
        Ok(())
    }

    /// Lists a command, and then the commands that it runs.
    fn run(&mut self, words: &[Word], scope: &Scope) -> Walked {
        let (at, command) = (self.commands.len(), listed(words, scope, &self.state));
        if at == SHELL_COMMANDS_MAX {
            return Err(TooManyCommands);
        }
        self.charge(command.bytes())?;
        let program = command.program.clone();
        self.state.apply(&program, &command.args);
        self.commands.push(command);
        let args = words.get(1..).unwrap_or_default();
        let wrapped = wrappers::runs(&program, args);
        if let Some(programs) = self.programs.filter(|_| wrapped.is_empty()) {
            return self.guess(at, launchers::guesses(programs, &program, args), scope);
        }
        for runs in wrapped {
            let outer = self.state.clone();
            let mut inner = self.enter_wrapper(at, &runs, scope)?;
            let is_known = match runs {
                Runs::Command(words) => self.run(words, &inner).map(|()| true)?,
                Runs::Line(line) => self.line(&line.text, &inner).map(|()| line.is_literal())?,
                Runs::Input { is_required } => match inner.input.take() {
                    Some(input) => self.line(&input.text, &inner).map(|()| input.is_literal())?,
                    None if inner.reads.is_empty() => !is_required,
                    None => !inner.reads.iter().any(wrappers::is_stream),
                },
                Runs::Unknown => false,
            };
            self.commands[at].is_resolved &= is_known;
            if !wrappers::has("builtin command eval", &program) {
                self.state = outer;
            }
        }
        self.commands[at].is_wrapper = self.commands.len() > at + 1;
        Ok(())
    }

    /// Lists what the program at this position may run. It does not become a wrapper, because
    /// rules must still judge its own arguments.
    fn guess(&mut self, at: usize, guesses: Vec<Runs<'_>>, scope: &Scope) -> Walked {
        self.commands[at].is_resolved &= guesses.len() <= GUESSES_MAX;
        for runs in guesses.into_iter().take(GUESSES_MAX) {
            let outer = self.state.clone();
            let inner = Scope { is_guessed: true, ..self.enter_wrapper(at, &runs, scope)? };
            match runs {
                Runs::Command(words) => self.run(words, &inner)?,
                Runs::Line(line) => match self.line(&line.text, &inner) {
                    // A sentence can begin like a command, as `find what's wrong` does.
                    Err(Syntax) => {
                        let words = line.text.split_whitespace().map(Word::literal);
                        self.run(&words.collect::<Vec<_>>(), &inner)?;
                    }
                    result => result?,
                },
                Runs::Input { .. } | Runs::Unknown => {}
            }
            self.state = outer;
        }
        Ok(())
    }

    /// Sets the state for what the wrapper at this position runs, and returns its scope.
    fn enter_wrapper(&mut self, at: usize, runs: &Runs<'_>, outer: &Scope) -> Walked<Scope> {
        let wrapper = &self.commands[at];
        let program = wrapper.program.as_str();
        let mut scope = outer.deeper()?;
        scope.via.push(program.to_owned());
        if wrappers::adds_arguments(program) {
            let known = match program {
                "find" => Some(Arc::new(files::found(&wrapper.args))),
                _ => scope.piped_files.take(),
            };
            scope.supplied = known.or_else(|| Some(Arc::new(vec![files::UNKNOWN_FILES.into()])));
            scope.is_repeated = true;
        }
        if let Some(machines) = network::machines(wrapper) {
            scope.machines = Arc::new(machines);
            scope.assignments = Arc::default();
            self.state = State::in_directory(paths::UNKNOWN_DIRECTORY);
        }
        if let Runs::Command(words) = runs {
            for arg in &wrapper.args[..wrapper.args.len().saturating_sub(words.len())] {
                if wrappers::is_assignment(arg) {
                    Arc::make_mut(&mut scope.assignments).push(arg.as_str().into());
                } else if wrappers::changes_directory(arg) {
                    self.state.change_directory(paths::UNKNOWN_DIRECTORY);
                }
            }
        } else if !wrappers::has("eval trap", program) {
            self.state.enter_shell();
        }
        Ok(scope)
    }

    fn charge(&mut self, bytes: usize) -> Walked {
        self.bytes += bytes;
        if self.bytes > LISTED_BYTES_MAX { Err(TooLong) } else { Ok(()) }
    }
}

impl Scope {
    fn assign(&mut self, assignments: &[Word]) {
        for word in assignments {
            Arc::make_mut(&mut self.assignments).push(word.text.as_str().into());
        }
    }

    fn deeper(&self) -> Walked<Self> {
        if self.depth >= SHELL_DEPTH_MAX {
            return Err(TooDeep);
        }
        Ok(Self { depth: self.depth + 1, ..self.clone() })
    }
}

/// The entry of one command. A program is known if its name is, whatever its directory.
fn listed(words: &[Word], scope: &Scope, state: &State) -> Command {
    let none = Word::default();
    let (name, args) = words.split_first().unwrap_or((&none, &[]));
    let start = name.text.rfind('/').map_or(0, |slash| slash + 1);
    let is_resolved = name.unknown_bytes <= start && !name.text[start..].contains("{}");
    let texts = |words: &[Word]| words.iter().map(|word| word.text.clone()).collect();
    let mut all = args.iter().chain(&*scope.reads).chain(&*scope.writes);
    Command {
        program: name.text[if is_resolved { start } else { 0 }..].to_owned(),
        args: texts(args),
        input: scope.input.as_ref().map(|input| input.text.clone()).unwrap_or_default(),
        reads: texts(&scope.reads),
        writes: texts(&scope.writes),
        overwrites: texts(&scope.overwrites),
        piped_from: scope.piped_from.to_vec(),
        via: scope.via.clone(),
        is_repeated: scope.is_repeated,
        is_literal: scope.supplied.is_none() && all.all(Word::is_literal),
        is_resolved,
        is_wrapper: false,
        is_guessed: scope.is_guessed,
        is_open_ended: args.iter().any(|word| word.is_open_ended),
        state: state.clone(),
        assignments: scope.assignments.clone(),
        machines: scope.machines.clone(),
        supplied: scope.supplied.clone(),
    }
}

/// What a command prints, if the line has that text.
fn printed(command: &Command) -> Option<String> {
    match command.program.as_str() {
        "echo" | "printf" => {
            let is_option = |arg: &&String| ["-e", "-n", "-en", "-ne"].contains(&arg.as_str());
            let words = command.args.iter().skip_while(is_option);
            Some(words.map(String::as_str).collect::<Vec<_>>().join(" "))
        }
        "cat" | "tee" => Some(command.input.clone()),
        _ => None,
    }
}
