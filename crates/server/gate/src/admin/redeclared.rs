//! Finds the meanings that a rule reads, and that a change of policies declares differently.

use policy::PolicySet;
use policy::coverage::overlap;
use policy::resources::ResourceDeclaration;

/// A change of policies.
pub(super) struct Redeclared<'s> {
    pub(super) before: &'s PolicySet,
    pub(super) after: &'s PolicySet,
}

impl Redeclared<'_> {
    /// Names the first such meaning of these resources or patterns. An empty list stands for all
    /// resources, which a named policy can judge.
    pub(super) fn read_by(&self, expressions: &[String], resources: &[&str]) -> Option<String> {
        let declared = self.before.declarations.iter().chain(&self.after.declarations);
        let declared = declared.map(|one| one.resource.as_str()).filter(|name| {
            resources.is_empty() || resources.iter().any(|pattern| overlap(pattern, name))
        });
        let source = expressions.join(" ");
        declared.chain(resources.iter().copied()).find_map(|name| {
            let (old, new) = (self.before.declaration(name)?, self.after.declaration(name)?);
            Some(format!("the declaration of `{}` for `{name}`", changed(old, new, &source)?))
        })
    }
}

/// The first meaning in an expression that `old` declares, and `new` does not declare alike.
fn changed(old: &ResourceDeclaration, new: &ResourceDeclaration, source: &str) -> Option<String> {
    let paths = source.split(|sign: char| !sign.is_alphanumeric() && !"_.?".contains(sign));
    paths.map(|path| path.replace('?', "")).find_map(|path| {
        let mut names = path.split('.');
        let variable = names.next()?;
        let amounts = old.amount.as_ref().zip(new.amount.as_ref());
        let differs = match variable {
            "amount" => amounts.is_some_and(|(old, new)| old != new),
            "currency" => amounts.is_some_and(|(old, new)| old.currency != new.currency),
            "operation" => old.operation.is_some() && old.operation != new.operation,
            "recipients" => (&old.recipients, &old.mime) != (&new.recipients, &new.mime),
            "attachments" => (&old.attachments, &old.mime) != (&new.attachments, &new.mime),
            "subjects" => {
                let name = names.next();
                let mut edited = old.subjects.iter().filter(|one| !new.subjects.contains(one));
                let read = edited.find(|one| name.is_none_or(|name| name == one.name))?;
                return Some(format!("subjects.{}", read.name));
            }
            _ => false,
        };
        differs.then(|| variable.to_owned())
    })
}
