//! The checked tree of an expression.
//!
//! Invariant: every name is resolved, every call has a valid number of arguments, and the tree is
//! no deeper than the limit, so evaluating it recursively is safe.

use crate::functions::Function;
use crate::operators::{Operator, Selection};
use crate::pattern::Pattern;
use crate::value::Value;

#[derive(Debug)]
pub(crate) struct Node {
    pub(crate) kind: Kind,
    /// The source text on one line, shortened if it is long.
    pub(crate) quote: Box<str>,
}

#[derive(Debug)]
pub(crate) enum Kind {
    Constant(Value<'static>),
    Variable(Box<str>),
    /// A variable of a macro, counted from the outermost.
    Local(usize),
    List(Vec<Node>),
    Map(Vec<(Node, Node)>),
    Select(Box<Node>, Box<str>, Selection),
    Not(Box<Node>),
    Negate(Box<Node>),
    Binary(Operator, Box<[Node; 2]>),
    /// `||` if `decisive` is true, otherwise `&&`.
    Logic {
        decisive: bool,
        terms: Vec<Node>,
    },
    Conditional(Box<[Node; 3]>),
    /// The receiver of a method is the first argument.
    Call(&'static Function, Vec<Node>),
    Matches(Box<Node>, Pattern),
    /// `orValue` if `unwraps` is true, otherwise `or`. The alternative is evaluated on demand.
    Fallback {
        unwraps: bool,
        operands: Box<[Node; 2]>,
    },
    /// The value and the body of `cel.bind`.
    Bind(Box<[Node; 2]>),
    Loop(Box<Loop>),
}

#[derive(Debug)]
pub(crate) struct Loop {
    pub(crate) kind: LoopKind,
    pub(crate) range: Node,
    /// Whether it has two locals: first the position or the key, and then the value.
    pub(crate) has_two_variables: bool,
    pub(crate) condition: Option<Node>,
    /// What `map` makes of an item. `filter` keeps the item itself.
    pub(crate) transform: Option<Node>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum LoopKind {
    All,
    Exists,
    ExistsOne,
    /// `map`, `filter` and `transformList`.
    Collect,
    /// A map from the first variable to each result.
    TransformMap,
    /// The union of the results, which are maps.
    TransformMapEntry,
}
