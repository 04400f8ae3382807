//! The table of functions that evaluate all of their arguments.
//!
//! Names and argument orders are those of CEL, of cel-go's extensions and of Kubernetes.

mod calendar;
mod call;
mod convert;
mod lists;
mod math;
mod strings;

use bigdecimal::RoundingMode;

pub(crate) use call::Call;
pub(crate) use convert::TYPE_NAMES;

use crate::error::Outcome;
use crate::steps::Steps;
use crate::value::Value;

/// The most arguments of any function, including the receiver.
pub(crate) const ARGUMENTS_MAX: usize = 4;

type Run = for<'a> fn(&Call<'_, 'a>, &mut Steps) -> Outcome<Value<'a>>;

#[derive(Debug)]
pub(crate) struct Function {
    pub(crate) name: &'static str,
    pub(crate) is_method: bool,
    /// The fewest and the most arguments between the parentheses.
    pub(crate) counts: (usize, usize),
    pub(crate) run: Run,
}

const fn global(name: &'static str, count: usize, run: Run) -> Function {
    Function { name, is_method: false, counts: (count, count), run }
}

const fn method(name: &'static str, fewest: usize, most: usize, run: Run) -> Function {
    Function { name, is_method: true, counts: (fewest, most), run }
}

#[rustfmt::skip]
pub(crate) static FUNCTIONS: &[Function] = &[
    global("bool", 1, convert::bool),
    global("bytes", 1, convert::bytes),
    global("decimal", 1, convert::decimal),
    global("double", 1, convert::double),
    global("duration", 1, convert::duration),
    global("dyn", 1, |call, _| Ok(call[0].value.clone())),
    global("int", 1, convert::int),
    global("string", 1, convert::string),
    global("timestamp", 1, convert::timestamp),
    global("type", 1, convert::type_of),
    global("uint", 1, convert::uint),

    global("size", 1, lists::size),
    method("size", 0, 0, lists::size),
    method("distinct", 0, 0, lists::distinct),
    method("first", 0, 0, lists::first),
    method("flatten", 0, 1, lists::flatten),
    method("join", 0, 1, lists::join),
    method("last", 0, 0, lists::last),
    method("max", 0, 0, lists::max),
    method("min", 0, 0, lists::min),
    method("sum", 0, 0, lists::sum),

    method("contains", 1, 1, strings::contains),
    method("endsWith", 1, 1, |call, steps| strings::affix(call, steps, |a, b| a.ends_with(b))),
    method("indexOf", 1, 2, strings::index_of),
    method("lowerAscii", 0, 0, |call, steps| strings::edit(call, steps, str::to_ascii_lowercase)),
    method("replace", 2, 3, strings::replace),
    method("split", 1, 2, strings::split),
    method("startsWith", 1, 1, |call, steps| strings::affix(call, steps, |a, b| a.starts_with(b))),
    method("substring", 1, 2, strings::substring),
    method("trim", 0, 0, |call, steps| strings::edit(call, steps, |text| text.trim().to_owned())),
    method("upperAscii", 0, 0, |call, steps| strings::edit(call, steps, str::to_ascii_uppercase)),

    global("math.abs", 1, math::abs),
    global("math.ceil", 1, |call, steps| math::round(call, steps, RoundingMode::Ceiling)),
    global("math.floor", 1, |call, steps| math::round(call, steps, RoundingMode::Floor)),
    global("math.round", 1, |call, steps| math::round(call, steps, RoundingMode::HalfUp)),
    global("math.trunc", 1, |call, steps| math::round(call, steps, RoundingMode::Down)),
    // The compiler gathers several arguments of these two into one list.
    global("math.greatest", 1, |call, steps| math::extreme(call, steps, lists::max)),
    global("math.least", 1, |call, steps| math::extreme(call, steps, lists::min)),

    global("optional.none", 0, |_, _| Ok(Value::from_option(None))),
    global("optional.of", 1, |call, steps| {
        Ok(Value::from_option(Some(call[0].value.clone().stored(steps)?)))
    }),
    method("hasValue", 0, 0, |call, _| Ok(Value::from_bool(call[0].optional()?.is_some()))),
    method("value", 0, 0, |call, _| {
        call[0].optional()?.cloned().ok_or_else(|| call[0].error("has no value"))
    }),

    method("getDate", 0, 1, |call, steps| calendar::date(call, steps, |at| at.day().into())),
    method("getDayOfMonth", 0, 1, |call, steps| {
        calendar::date(call, steps, |at| (at.day() - 1).into())
    }),
    method("getDayOfWeek", 0, 1, |call, steps| {
        calendar::date(call, steps, |at| at.weekday().to_sunday_zero_offset().into())
    }),
    method("getDayOfYear", 0, 1, |call, steps| {
        calendar::date(call, steps, |at| at.day_of_year() - 1)
    }),
    method("getFullYear", 0, 1, |call, steps| calendar::date(call, steps, |at| at.year())),
    method("getMonth", 0, 1, |call, steps| {
        calendar::date(call, steps, |at| (at.month() - 1).into())
    }),
    method("getHours", 0, 1, calendar::hours),
    method("getMinutes", 0, 1, calendar::minutes),
    method("getSeconds", 0, 1, calendar::seconds),
    method("getMilliseconds", 0, 1, calendar::milliseconds),
];
