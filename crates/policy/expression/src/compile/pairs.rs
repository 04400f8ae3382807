//! Macros with two variables, as in cel-go's extension `TwoVarComprehensions`. The parser does not
//! know them, and leaves them as calls.

use cel::common::ast::{Expr, IdedExpr};

use super::lower::{Lowered, Lowering};
use super::tokens::Span;
use crate::tree::{Kind, Loop, LoopKind, Node};

/// What the macro of this name does, if it can have two variables.
pub(super) fn loop_kind(name: &str) -> Option<LoopKind> {
    Some(match name {
        "all" => LoopKind::All,
        "exists" => LoopKind::Exists,
        "exists_one" | "existsOne" => LoopKind::ExistsOne,
        "transformList" => LoopKind::Collect,
        "transformMap" => LoopKind::TransformMap,
        "transformMapEntry" => LoopKind::TransformMapEntry,
        _ => return None,
    })
}

impl Lowering<'_> {
    /// Converts such a macro. The number of its arguments has been checked.
    pub(super) fn pair_loop(
        &mut self,
        kind: LoopKind,
        range: Node,
        arguments: &[IdedExpr],
        span: Span,
    ) -> Lowered {
        let outer = self.locals.len();
        for argument in arguments.iter().take(2) {
            let word = self.tokens.take_word();
            match &argument.expr {
                Expr::Ident(name) if !self.locals[outer..].contains(name) => {
                    self.locals.push(name.clone());
                }
                _ => {
                    let message = "the first two arguments must be different names, as in \
                                   `items.all(i, item, item > i)`";
                    return Err(self.tokens.error(word, message));
                }
            }
        }
        let mut parts = Vec::new();
        for argument in arguments.iter().skip(2) {
            parts.push(self.lower(argument)?.node);
        }
        self.locals.truncate(outer);
        let is_test = matches!(kind, LoopKind::All | LoopKind::Exists | LoopKind::ExistsOne);
        let transform = if is_test { None } else { parts.pop() };
        let body = Loop { kind, range, has_two_variables: true, condition: parts.pop(), transform };
        Ok(self.spanned(Kind::Loop(Box::new(body)), span))
    }
}
