//! The witness policy of signed heads, in the form of <https://c2sp.org/tlog-policy>.
//!
//! Invariant: a line names only members that are defined above it, each in one group, so nobody
//! counts twice and no group contains itself.

use std::str::FromStr;

use tlog::{Note, VerifierKey, WitnessKey};

use crate::fault::Fault;

/// The name of the quorum without members.
const NOBODY: &str = "none";

/// The policy for a signed head.
#[derive(Debug)]
pub(crate) struct Quorum {
    /// One of these must have signed it, if any is named.
    logs: Vec<VerifierKey>,
    members: Vec<Member>,
    /// The index of the member that must have cosigned.
    needed: usize,
}

#[derive(Debug)]
struct Member {
    name: String,
    who: QuorumMember,
    is_counted: bool,
}

#[derive(Debug)]
enum QuorumMember {
    Witness(WitnessKey),
    /// At least so many of these, by their indexes.
    Group(usize, Vec<usize>),
}

impl Quorum {
    /// Checks a signed head against the policy.
    pub(crate) fn check(&self, note: &Note) -> Result<(), Fault> {
        if !self.logs.is_empty() && !self.logs.iter().any(|log| log.has_signed(note)) {
            let what = "no log that the witness policy names has signed this head";
            return Err(Fault::Signature(what.into()));
        }
        let mut cosigned: Vec<bool> = Vec::with_capacity(self.members.len());
        let mut silent = Vec::new();
        for Member { name, who, .. } in &self.members {
            let has = match who {
                QuorumMember::Witness(key) => key.cosignature(note).is_some(),
                QuorumMember::Group(least, of) => {
                    of.iter().filter(|place| cosigned[**place]).count() >= *least
                }
            };
            if !has && matches!(who, QuorumMember::Witness(_)) {
                silent.push(name.as_str());
            }
            cosigned.push(has);
        }
        if cosigned[self.needed] {
            return Ok(());
        }
        let what = format!("too few witnesses cosigned this head: missing {}", silent.join(", "));
        Err(Fault::Signature(what))
    }
}

impl FromStr for Quorum {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let nobody = Member {
            name: NOBODY.into(),
            who: QuorumMember::Group(0, Vec::new()),
            is_counted: true,
        };
        let mut read = Reader { logs: Vec::new(), members: vec![nobody], needed: None };
        for (number, line) in (1..).zip(text.split('\n')) {
            let words: Vec<&str> =
                line.split([' ', '\t']).filter(|word| !word.is_empty()).collect();
            read.line(&words).map_err(|why| format!("line {number}: {why}"))?;
        }
        let Reader { logs, members, needed } = read;
        let needed = needed.ok_or("no quorum is defined: end the file with a `quorum` line")?;
        Ok(Self { logs, members, needed })
    }
}

/// The definitions of the lines so far.
struct Reader {
    logs: Vec<VerifierKey>,
    members: Vec<Member>,
    needed: Option<usize>,
}

impl Reader {
    fn line(&mut self, words: &[&str]) -> Result<(), String> {
        match words {
            [] => Ok(()),
            [first, ..] if first.starts_with('#') => Ok(()),
            ["log", key] | ["log", key, _] => {
                let key = key.parse::<VerifierKey>().map_err(|error| error.to_string())?;
                if self.logs.iter().any(|log| log.public == key.public) {
                    return Err("this log is defined twice".into());
                }
                self.logs.push(key);
                Ok(())
            }
            ["witness", name, key] | ["witness", name, key, _] => {
                let key = key.parse::<WitnessKey>().map_err(|error| error.to_string())?;
                let is_same = |who: &QuorumMember| match who {
                    QuorumMember::Witness(one) => one.public == key.public,
                    QuorumMember::Group(..) => false,
                };
                if self.members.iter().any(|one| is_same(&one.who)) {
                    return Err("this witness is defined twice".into());
                }
                self.add(name, QuorumMember::Witness(key))
            }
            ["group", name, least, of @ ..] if !of.is_empty() => {
                let of = of.iter().map(|name| self.count(name)).collect::<Result<Vec<_>, _>>()?;
                let least = match *least {
                    "any" => Some(1),
                    "all" => Some(of.len()),
                    number => {
                        number.parse::<usize>().ok().filter(|least| (1..=of.len()).contains(least))
                    }
                };
                let least = least.ok_or_else(|| {
                    format!("expected `any`, `all` or a number from 1 to {}", of.len())
                })?;
                self.add(name, QuorumMember::Group(least, of))
            }
            ["quorum", name] if self.needed.is_none() => {
                self.needed = Some(self.place(name)?);
                Ok(())
            }
            _ => Err("expected `log`, `witness`, `group`, or `quorum` once".into()),
        }
    }

    fn add(&mut self, name: &str, who: QuorumMember) -> Result<(), String> {
        if self.place(name).is_ok() {
            return Err(format!("`{name}` is defined twice"));
        }
        self.members.push(Member { name: name.into(), who, is_counted: false });
        Ok(())
    }

    fn place(&self, name: &str) -> Result<usize, String> {
        let place = self.members.iter().position(|member| member.name == name);
        place.ok_or_else(|| format!("`{name}` is not defined above"))
    }

    /// The same, for a member of a group, which can be in one group only.
    fn count(&mut self, name: &str) -> Result<usize, String> {
        let place = self.place(name)?;
        if std::mem::replace(&mut self.members[place].is_counted, true) {
            return Err(format!("`{name}` cannot be in a group, or is in two"));
        }
        Ok(place)
    }
}
