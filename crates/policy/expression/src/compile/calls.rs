//! Converts operators and calls, and checks names, argument counts and literal arguments.

use cel::common::ast::{CallExpr, Expr, IdedExpr, LiteralValue, operators as parsed};
use cel::parser::pratt_parser::TokenKind;

use super::lower::{Lowered, Lowering, Spanned};
use super::names::suggestion;
use super::pairs::loop_kind;
use super::tokens::{Span, shortened};
use crate::error::CompileError;
use crate::functions::{Call, FUNCTIONS, Function};
use crate::limits::PATTERNS_MAX;
use crate::operand::Operand;
use crate::operators::{Operator, Selection};
use crate::pattern::Pattern;
use crate::steps::Steps;
use crate::time::{time_zone_names, zone_or_offset};
use crate::tree::{Kind, Node};
use crate::value::{Data, Value};

/// A name, whether it is a method, and its fewest and most arguments.
type Signature = (&'static str, bool, (usize, usize));

const BINARY: [(&str, TokenKind, Operator); 12] = [
    (parsed::EQUALS, TokenKind::TokEqualEqual, Operator::Equal),
    (parsed::NOT_EQUALS, TokenKind::TokExclamationEqual, Operator::NotEqual),
    (parsed::LESS, TokenKind::TokLess, Operator::Less),
    (parsed::LESS_EQUALS, TokenKind::TokLessEqual, Operator::LessOrEqual),
    (parsed::GREATER, TokenKind::TokGreater, Operator::Greater),
    (parsed::GREATER_EQUALS, TokenKind::TokGreaterEqual, Operator::GreaterOrEqual),
    (parsed::IN, TokenKind::TokIn, Operator::In),
    (parsed::ADD, TokenKind::TokPlus, Operator::Add),
    (parsed::SUBSTRACT, TokenKind::TokMinus, Operator::Subtract),
    (parsed::MULTIPLY, TokenKind::TokAsterisk, Operator::Multiply),
    (parsed::DIVIDE, TokenKind::TokSlash, Operator::Divide),
    (parsed::MODULO, TokenKind::TokPercent, Operator::Remainder),
];

/// Calls that are not plain functions. They come before the table of functions. The parser has
/// expanded the macros with one variable unless their argument count is wrong.
const SPECIAL: [Signature; 17] = [
    ("has", false, (1, 1)),
    ("all", true, (2, 3)),
    ("exists", true, (2, 3)),
    ("exists_one", true, (2, 3)),
    ("existsOne", true, (2, 3)),
    ("filter", true, (2, 2)),
    ("map", true, (2, 3)),
    ("transformList", true, (3, 4)),
    ("transformMap", true, (3, 4)),
    ("transformMapEntry", true, (3, 4)),
    ("matches", true, (1, 1)),
    ("matches", false, (2, 2)),
    ("or", true, (1, 1)),
    ("orValue", true, (1, 1)),
    ("cel.bind", false, (3, 3)),
    ("math.greatest", false, (1, usize::MAX)),
    ("math.least", false, (1, usize::MAX)),
];

impl Lowering<'_> {
    pub(super) fn call(&mut self, call: &CallExpr) -> Lowered {
        let name = call.func_name.as_str();
        match (name, call.args.as_slice()) {
            (parsed::LOGICAL_AND | parsed::LOGICAL_OR, terms) => {
                let (terms, span) = self.sequence(terms)?;
                Ok(self.spanned(Kind::Logic { decisive: name == parsed::LOGICAL_OR, terms }, span))
            }
            (parsed::CONDITIONAL, parts) => {
                let (parts, span) = self.sequence(parts)?;
                Ok(self.spanned(Kind::Conditional(self.boxed(parts, span)?), span))
            }
            (parsed::LOGICAL_NOT, [of]) => self.unary(TokenKind::TokExclamation, Kind::Not, of),
            (parsed::NEGATE, [of]) => self.unary(TokenKind::TokMinus, Kind::Negate, of),
            (parsed::INDEX, [left, right]) => self.binary(Operator::Index, None, left, right),
            (parsed::OPT_INDEX, [left, right]) => {
                self.binary(Operator::OptionalIndex, None, left, right)
            }
            (parsed::OPT_SELECT, [parent, field]) => self.optional_select(parent, field),
            (_, operands) => match (BINARY.iter().find(|(known, ..)| *known == name), operands) {
                (Some((_, token, operator)), [left, right]) => {
                    self.binary(*operator, Some(*token), left, right)
                }
                _ => self.function(call),
            },
        }
    }

    fn sequence(&mut self, parts: &[IdedExpr]) -> Result<(Vec<Node>, Span), CompileError> {
        let (mut nodes, mut whole) = (Vec::new(), None::<Span>);
        for part in parts {
            let Spanned { node, span } = self.lower(part)?;
            nodes.push(node);
            whole = Some(whole.unwrap_or(span).to(span));
        }
        Ok((nodes, whole.unwrap_or(self.tokens.peek())))
    }

    fn unary(&mut self, token: TokenKind, kind: fn(Box<Node>) -> Kind, of: &IdedExpr) -> Lowered {
        let sign = self.tokens.take(token);
        let operand = self.lower(of)?;
        Ok(self.spanned(kind(Box::new(operand.node)), sign.to(operand.span)))
    }

    /// An operator without a `token` has square brackets around its right operand.
    fn binary(
        &mut self,
        operator: Operator,
        token: Option<TokenKind>,
        left: &IdedExpr,
        right: &IdedExpr,
    ) -> Lowered {
        let left = self.lower(left)?;
        self.tokens.take(token.unwrap_or(TokenKind::TokLeftBracket));
        let right = self.lower(right)?;
        let span = left.span.to(right.span);
        Ok(self.spanned(Kind::Binary(operator, Box::new([left.node, right.node])), span))
    }

    fn optional_select(&mut self, parent: &IdedExpr, field: &IdedExpr) -> Lowered {
        let parent = self.lower(parent)?;
        let Expr::Literal(LiteralValue::String(field)) = &field.expr else {
            return Err(self.unsupported("computed fields"));
        };
        let span = parent.span.to(self.tokens.take_word());
        let kind = Kind::Select(Box::new(parent.node), field.inner().into(), Selection::Optional);
        Ok(self.spanned(kind, span))
    }

    fn function(&mut self, call: &CallExpr) -> Lowered {
        let (mut name, mut nodes) = (call.func_name.trim_start_matches('.').to_owned(), Vec::new());
        let start = match call.target.as_deref() {
            None => None,
            Some(IdedExpr { expr: Expr::Ident(space), .. }) if self.is_library(space, &name) => {
                name = format!("{space}.{name}");
                Some(self.tokens.take_word())
            }
            Some(receiver) => {
                let receiver = self.lower(receiver)?;
                nodes.push(receiver.node);
                Some(receiver.span)
            }
        };
        let (is_method, word) = (!nodes.is_empty(), self.tokens.take_word());
        let span = start.unwrap_or(word).to(self.tokens.take_brackets(TokenKind::TokLeftParen));
        check_signature(&name, is_method, call.args.len())
            .map_err(|message| self.tokens.error(if is_method { word } else { span }, message))?;
        if name == "cel.bind" {
            return self.bind(&call.args, span);
        }
        if let Some(kind) = loop_kind(&name)
            && let Some(range) = nodes.pop()
        {
            return self.pair_loop(kind, range, &call.args, span);
        }
        let (arguments, inner) = self.sequence(&call.args)?;
        nodes.extend(arguments);
        let kind = self.checked_call(&name, is_method, nodes, inner)?;
        Ok(self.spanned(kind, span))
    }

    /// Whether `space.name(…)` calls a function of a namespace and not a method of a variable.
    fn is_library(&self, space: &str, name: &str) -> bool {
        let is_variable =
            self.declared.contains(&space) || self.locals.iter().any(|it| it == space);
        signatures()
            .filter_map(|(known, ..)| known.split_once('.'))
            .any(|(known, function)| known == space && (function == name || !is_variable))
    }

    fn bind(&mut self, arguments: &[IdedExpr], span: Span) -> Lowered {
        let word = self.tokens.take_word();
        let [IdedExpr { expr: Expr::Ident(name), .. }, value, body] = arguments else {
            return Err(self.tokens.error(word, "the first argument of `cel.bind` must be a name"));
        };
        let value = self.lower(value)?.node;
        self.locals.push(name.clone());
        let body = self.lower(body)?.node;
        self.locals.pop();
        Ok(self.spanned(Kind::Bind(Box::new([value, body])), span))
    }

    /// `span` covers the arguments between the parentheses.
    fn checked_call(
        &mut self,
        name: &str,
        is_method: bool,
        mut nodes: Vec<Node>,
        span: Span,
    ) -> Result<Kind, CompileError> {
        match name {
            "or" | "orValue" => {
                let operands = self.boxed(nodes, span)?;
                return Ok(Kind::Fallback { unwraps: name == "orValue", operands });
            }
            "matches" => {
                let [text, pattern] = *self.boxed(nodes, span)?;
                let pattern = self.pattern(&pattern).map_err(|it| self.tokens.error(span, it))?;
                return Ok(Kind::Matches(Box::new(text), pattern));
            }
            "math.greatest" | "math.least" if nodes.len() > 1 => {
                let quote = format!("[{}]", shortened(self.tokens.text(span))).into();
                nodes = vec![Node { kind: Kind::List(nodes), quote }];
            }
            _ => {}
        }
        let function = FUNCTIONS.iter().find(|it| it.name == name && it.is_method == is_method);
        let function = function.ok_or_else(|| self.tokens.error(span, "invalid arguments"))?;
        let constant =
            check_literals(function, &nodes).map_err(|it| self.tokens.error(span, it))?;
        Ok(constant.map_or(Kind::Call(function, nodes), Kind::Constant))
    }

    fn pattern(&mut self, node: &Node) -> Result<Pattern, String> {
        self.patterns += 1;
        if self.patterns > PATTERNS_MAX {
            return Err(format!("the expression has more than {PATTERNS_MAX} patterns"));
        }
        match &node.kind {
            Kind::Constant(Value(Data::SharedText(source))) => Pattern::new(source),
            _ => Err("the pattern of `matches` must be a string literal".to_owned()),
        }
    }

    fn boxed<const N: usize>(
        &self,
        nodes: Vec<Node>,
        span: Span,
    ) -> Result<Box<[Node; N]>, CompileError> {
        nodes.try_into().map_err(|_| self.tokens.error(span, "invalid arguments"))
    }
}

fn signatures() -> impl Iterator<Item = Signature> {
    SPECIAL.into_iter().chain(FUNCTIONS.iter().map(|it| (it.name, it.is_method, it.counts)))
}

fn check_signature(name: &str, is_method: bool, count: usize) -> Result<(), String> {
    let Some((.., (fewest, most))) = signatures().find(|it| (it.0, it.1) == (name, is_method))
    else {
        return Err(match signatures().any(|(known, ..)| known == name) {
            true if is_method => format!("`{name}` is not a method; write `{name}(x)`"),
            true => format!("`{name}` is a method; write `x.{name}(…)`"),
            false => format!("unknown function `{}`{}", shortened(name), nearest_function(name)),
        });
    };
    let wanted = match (fewest, most) {
        _ if (fewest..=most).contains(&count) => return Ok(()),
        (0, 0) => "no arguments".to_owned(),
        (1, 1) => "1 argument".to_owned(),
        (1, usize::MAX) => "at least 1 argument".to_owned(),
        _ if fewest == most => format!("{most} arguments"),
        _ => format!("{fewest} or {most} arguments"),
    };
    Err(format!("`{name}` takes {wanted}, not {count}"))
}

fn nearest_function(name: &str) -> String {
    // Names from other languages are too far from ours in spelling to be found by distance.
    let meant = match name {
        "len" | "length" | "count" => "size",
        "lower" | "toLowerCase" => "lowerAscii",
        "upper" | "toUpperCase" => "upperAscii",
        "any" | "some" => "exists",
        "every" => "all",
        "includes" => "contains",
        "float" | "number" => "decimal",
        "str" | "toString" => "string",
        "abs" | "ceil" | "floor" | "round" | "trunc" => &format!("math.{name}"),
        _ => name,
    };
    suggestion(meant, signatures().map(|(known, ..)| known))
}

/// Checks a literal time zone, timestamp or duration, and returns the value of the latter two.
fn check_literals(function: &Function, nodes: &[Node]) -> Result<Option<Value<'static>>, String> {
    let Some(Node { kind: Kind::Constant(value), quote }) = nodes.last() else { return Ok(None) };
    let literal = Operand { value: value.clone(), quote };
    if function.name.starts_with("get") && nodes.len() == 2 {
        let name = literal.text().map_err(|error| error.to_string())?;
        if zone_or_offset(name).is_none() {
            let zones: Vec<String> = time_zone_names().collect();
            let nearest = suggestion(name, zones.iter().map(String::as_str));
            return Err(format!("unknown time zone `{}`{nearest}", shortened(name)));
        }
    }
    if !matches!(function.name, "timestamp" | "duration") {
        return Ok(None);
    }
    match (function.run)(&Call { quote, arguments: &[literal] }, &mut Steps::new(u64::MAX)) {
        Ok(Value(Data::Timestamp(time))) => Ok(Some(Value(Data::Timestamp(time)))),
        Ok(Value(Data::Duration(nanos))) => Ok(Some(Value(Data::Duration(nanos)))),
        Ok(_) => Ok(None),
        Err(error) => Err(error.to_string()),
    }
}
