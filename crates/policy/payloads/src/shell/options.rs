//! The options and operands of a program whose options with a value are known.

use super::wrappers::has;

/// Arguments as `getopt_long` reads them.
#[derive(Default)]
pub(super) struct Arguments<'a> {
    /// Each option with its value, which is empty if it has none.
    options: Vec<(String, &'a str)>,
    pub(super) operands: Vec<&'a str>,
}

impl<'a> Arguments<'a> {
    /// `valued` lists the options that take a value. The value of any other one is an operand.
    pub(super) fn parse(args: &'a [String], valued: &str) -> Self {
        let mut parsed = Self::default();
        let mut args = args.iter().map(String::as_str);
        while let Some(arg) = args.next() {
            if arg == "--" {
                parsed.operands.extend(args.by_ref());
            } else if !arg.starts_with('-') || arg == "-" || arg.starts_with("-- ") {
                parsed.operands.push(arg);
            } else if has(valued, arg) {
                parsed.options.push((arg.to_owned(), args.next().unwrap_or_default()));
            } else if arg.starts_with("--") {
                let (name, value) = arg.split_once('=').unwrap_or((arg, ""));
                parsed.options.push((name.to_owned(), value));
            } else {
                parsed.add_letters(arg, valued, &mut args);
            }
        }
        parsed
    }

    /// The values of the options in a list that spaces separate.
    pub(super) fn values(&self, names: &str) -> Vec<&'a str> {
        let named = self.options.iter().filter(|(name, _)| has(names, name));
        named.map(|(_, value)| *value).collect()
    }

    /// Whether one of these options is given.
    pub(super) fn has(&self, names: &str) -> bool {
        self.options.iter().any(|(name, _)| has(names, name))
    }

    /// Adds short options that are written together, as in `-sXPOST`.
    fn add_letters(&mut self, arg: &'a str, valued: &str, rest: &mut dyn Iterator<Item = &'a str>) {
        for (at, letter) in arg.char_indices().skip(1) {
            let name = format!("-{letter}");
            if has(valued, &name) {
                let attached = Some(&arg[at + letter.len_utf8()..]).filter(|it| !it.is_empty());
                self.options.push((name, attached.or_else(|| rest.next()).unwrap_or_default()));
                return;
            }
            self.options.push((name, ""));
        }
    }
}
