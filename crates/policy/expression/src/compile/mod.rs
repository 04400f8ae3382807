//! From source text to a checked tree: `syntax` guards and runs the parser, `tokens` finds the
//! source of each node, and `lower` and `calls` check and convert the parser's tree.

mod calls;
mod lower;
mod names;
mod pairs;
mod references;
mod syntax;
mod tokens;

pub(crate) use names::nearest;
pub(crate) use references::Outline;

use crate::error::CompileError;
use crate::tree::Node;

pub(crate) struct Checked {
    pub(crate) root: Node,
    /// The sorted names of the variables that it uses.
    pub(crate) variables: Vec<String>,
}

pub(crate) fn compile(source: &str, variables: &[&str]) -> Result<Checked, CompileError> {
    let (parsed, tokens) = syntax::parse(source)?;
    let mut lowering = lower::Lowering::new(tokens, variables);
    let root = lowering.lower(&parsed)?.node;
    lowering.tokens.finish()?;
    let variables = lowering.used.into_iter().map(str::to_owned).collect();
    Ok(Checked { root, variables })
}
