//! Which kind of action a payload is, and which of its members play which role.
//!
//! Invariant: a payload that fits two kinds, or that has two members for one role, gets no special
//! layout. Otherwise an agent could put a harmless decoy in front of what is executed.

use payloads::highlight;
use payloads::reading::names::Name;
use payloads::reading::statements::{graphql, sql, statement};
use payloads::shell::actions::Tool;
use serde_json::{Map, Value};
use types::Proposal;

use super::PayloadView;

/// Members that wrap the arguments of a call.
const WRAPPERS: [&str; 7] =
    ["args", "arguments", "input", "kwargs", "parameters", "params", "toolinput"];
const PATHS: [&str; 5] = ["file", "filename", "filepath", "path", "targetfile"];
const METHODS: [&str; 7] = ["delete", "get", "head", "options", "patch", "post", "put"];
/// The values of `command` by which an editor tool names its own operation.
const EDITOR_COMMANDS: [&str; 3] = ["create", "edit", "str_replace"];
#[rustfmt::skip]
const PAYEES: [&str; 14] = [
    "beneficiary", "destination", "destinationaccount", "iban", "payee", "payeeid", "recipient",
    "recipientid", "supplier", "to", "toaccount", "toaccountid", "vendor", "vendorid",
];

/// The kinds of layouts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Kind {
    Sql,
    Shell,
    Graphql,
    Http,
    File,
    Edit,
    Money,
    Mail,
    Records,
    #[default]
    Fields,
}

/// The kind of a payload, and its members that have a role in that kind.
#[derive(Default)]
pub(super) struct Layout<'v> {
    pub(super) kind: Kind,
    pub(super) parts: Vec<Part<'v>>,
    /// The object that has the parts as its members.
    pub(super) members: Option<&'v Map<String, Value>>,
}

/// One member with a role.
pub(super) struct Part<'v> {
    pub(super) role: &'static str,
    /// The names that lead to it; none for the payload itself.
    pub(super) path: Vec<&'v str>,
    pub(super) value: &'v Value,
}

/// One object in which roles are looked for.
#[derive(Clone, Copy)]
struct Object<'v> {
    wrapper: Option<&'v str>,
    members: &'v Map<String, Value>,
}

/// A kind with its parts, if an object fits it.
type Fit<'v> = Option<(Kind, Vec<Part<'v>>)>;

impl<'v> Layout<'v> {
    pub(super) fn new(payload: &'v Value, proposal: &Proposal) -> Self {
        let whole = |kind, role| Self {
            kind,
            parts: vec![Part { role, path: Vec::new(), value: payload }],
            members: None,
        };
        match payload {
            Value::String(text) if graphql::operations(text).is_some() => {
                whole(Kind::Graphql, "query")
            }
            Value::String(text) if is_sql(text) => whole(Kind::Sql, "statement"),
            Value::String(text) if payloads::reading::shell::begins(text) => {
                whole(Kind::Shell, "command")
            }
            Value::Array(_) => {
                list_kind(payload).map(|(kind, role)| whole(kind, role)).unwrap_or_default()
            }
            Value::Object(members) => Self::from_patch_tool(payload, proposal)
                .unwrap_or_else(|| Self::from_members(members, money_verb(proposal))),
            _ => Self::default(),
        }
    }

    pub(super) fn part(&self, role: &str) -> Option<&Part<'v>> {
        self.parts.iter().find(|part| part.role == role)
    }

    pub(super) fn view(&self) -> PayloadView {
        let text = self.parts.first().and_then(|part| part.value.as_str());
        let marks = match (self.kind, text) {
            (Kind::Sql, Some(text)) => highlight::marked(text, sql::marks::paint),
            (Kind::Shell, Some(text)) => highlight::marked(text, payloads::shell::marks::paint),
            (Kind::Graphql, Some(text)) => highlight::marked(text, graphql::paint),
            _ => Vec::new(),
        };
        let parts = self.parts.iter().map(|part| (part.role, part.pointer())).collect();
        PayloadView { kind: self.kind.name(), parts, marks }
    }

    /// Only the resource tells the patch of Codex from a command line, since both are a `command`.
    fn from_patch_tool(payload: &'v Value, proposal: &Proposal) -> Option<Self> {
        let field = Tool::find(&proposal.destination, payload)?.patch_field()?;
        let members = payload.as_object().filter(|members| members.len() == 1)?;
        let value = members.get(field).filter(|value| value.is_string())?;
        let parts = vec![Part { role: "patch", path: vec![field], value }];
        Some(Self { kind: Kind::Edit, parts, members: Some(members) })
    }

    fn from_members(members: &'v Map<String, Value>, verb: Option<&str>) -> Self {
        let wrapped = members.iter().filter(|(name, _)| Name::of(name).is_in(&WRAPPERS));
        let wrapped = wrapped.filter_map(|(name, value)| {
            Some(Object { wrapper: Some(name), members: value.as_object()? })
        });
        let root = Object { wrapper: None, members };
        let mut fits = root.fits(verb);
        // A statement's parameters may be named like those of a payment or a file.
        let is_alone = fits.is_empty();
        let is_rival =
            |fit: &Self| is_alone || matches!(fit.kind, Kind::Sql | Kind::Shell | Kind::Graphql);
        fits.extend(wrapped.flat_map(|object| object.fits(verb)).filter(is_rival));
        if fits.is_empty() {
            let list =
                root.list().map(|(kind, parts)| Self { kind, parts, members: Some(members) });
            fits.extend(list);
        }
        only(fits.into_iter()).unwrap_or_default()
    }
}

impl Kind {
    fn name(self) -> &'static str {
        match self {
            Self::Sql => "sql",
            Self::Shell => "shell",
            Self::Graphql => "graphql",
            Self::Http => "http",
            Self::File => "file",
            Self::Edit => "edit",
            Self::Money => "money",
            Self::Mail => "mail",
            Self::Records => "records",
            Self::Fields => "fields",
        }
    }
}

impl Part<'_> {
    /// Whether it has many things below it, which would crowd out all other key fields.
    pub(super) fn is_collection(&self) -> bool {
        !super::fields::is_field(self.value)
    }

    /// Its JSON pointer (RFC 6901).
    fn pointer(&self) -> String {
        let step = |name: &&str| format!("/{}", name.replace('~', "~0").replace('/', "~1"));
        self.path.iter().map(step).collect()
    }
}

impl<'v> Object<'v> {
    fn fits(self, verb: Option<&str>) -> Vec<Layout<'v>> {
        let (file, edit) = (self.file(), self.edit());
        let is_editor = |(_, parts): &(Kind, Vec<Part<'_>>)| {
            let command = parts[0].value.as_str().unwrap_or_default();
            (file.is_some() || edit.is_some()) && EDITOR_COMMANDS.contains(&command)
        };
        let shell = self.shell().filter(|fit| !is_editor(fit));
        let fits =
            [self.statement(), shell, self.http(), file, edit, self.money(verb), self.mail()];
        let layout = |(kind, parts)| Layout { kind, parts, members: Some(self.members) };
        fits.into_iter().flatten().map(layout).collect()
    }

    fn statement(self) -> Fit<'v> {
        const SQL: [&str; 6] = ["ddl", "rawsql", "sql", "sqlquery", "sqlstatement", "stmt"];
        const OTHERS: [&str; 5] = ["mutation", "queries", "query", "statement", "statements"];
        let is_named = |name: &str| Name::of(name).is_in(&SQL) || Name::of(name).is_in(&OTHERS);
        let part = only(self.all("statement", is_named))?;
        let text = part.value.as_str()?;
        if part.path.last().is_some_and(|name| Name::of(name).is_in(&SQL)) {
            Some((Kind::Sql, vec![part]))
        } else if graphql::operations(text).is_some() {
            Some((Kind::Graphql, vec![Part { role: "query", ..part }]))
        } else {
            is_sql(text).then(|| (Kind::Sql, vec![part]))
        }
    }

    fn shell(self) -> Fit<'v> {
        let names = ["argv", "bash", "cmd", "command", "commands", "script"];
        Some((Kind::Shell, vec![self.text("command", &names)?]))
    }

    fn http(self) -> Fit<'v> {
        let method = self.text("method", &["httpmethod", "method"])?;
        Name::of(method.value.as_str()?).is_in(&METHODS).then_some(())?;
        let mut parts = vec![method, self.text("url", &["endpoint", "path", "uri", "url"])?];
        parts.extend(self.one("body", &["body", "data", "json"]));
        Some((Kind::Http, parts))
    }

    fn file(self) -> Fit<'v> {
        let content = self.text("content", &["content", "contents", "filetext", "text"])?;
        Some((Kind::File, vec![self.text("path", &PATHS)?, content]))
    }

    fn edit(self) -> Fit<'v> {
        let old = self.text("old", &["old", "oldstr", "oldstring", "oldtext"]);
        let new = self.text("new", &["new", "newstr", "newstring", "newtext"]);
        let forms = [
            old.zip(new).map(|(old, new)| vec![old, new]),
            self.one("edits", &["edits"])
                .filter(|part| part.value.is_array())
                .map(|part| vec![part]),
            self.text("patch", &["diff", "patch"]).map(|part| vec![part]),
        ];
        let change = only(forms.into_iter().flatten())?;
        let path = self.text("path", &PATHS);
        // A patch names its files itself.
        let is_patch = |part: &Part<'_>| {
            part.role == "patch" && part.value.as_str().is_some_and(|text| text.contains("@@"))
        };
        (path.is_some() || is_patch(&change[0]))
            .then(|| (Kind::Edit, path.into_iter().chain(change).collect()))
    }

    fn money(self, verb: Option<&str>) -> Fit<'v> {
        let amount = only(self.all("amount", |name| name.to_ascii_lowercase().contains("amount")))?;
        let is_number = |text: &str| text.parse::<serde_json::Number>().is_ok();
        (amount.value.is_number() || amount.value.as_str().is_some_and(is_number)).then_some(())?;
        let currency = self.text("currency", &["currency", "currencycode"]);
        // A customer receives a refund, but may as well be the one who pays a transfer.
        let is_payee = |name: &str| {
            Name::of(name).is_in(&PAYEES)
                || verb == Some("Refund") && Name::of(name).is_in(&["customer", "customerid"])
        };
        let payee = only(self.all("payee", is_payee));
        let payee = payee.filter(|part| part.value.is_string() || part.value.is_number());
        (currency.is_some() || verb.is_some())
            .then(|| (Kind::Money, [amount].into_iter().chain(currency).chain(payee).collect()))
    }

    fn mail(self) -> Fit<'v> {
        let to = self.one("to", &["recipient", "recipients", "to"])?;
        let mut parts = vec![to, self.text("subject", &["subject"])?];
        parts.extend(["cc", "bcc", "from"].into_iter().filter_map(|role| self.one(role, &[role])));
        parts.extend(self.text("body", &["body", "content", "html", "message", "text"]));
        Some((Kind::Mail, parts))
    }

    /// The only list of objects, if it is what the payload is about.
    fn list(self) -> Fit<'v> {
        let part = only(self.all("", |_| true).filter(|part| list_kind(part.value).is_some()))?;
        let (kind, role) = list_kind(part.value)?;
        let name = Name::of(part.path.last()?);
        (kind == Kind::Mail || name.is_records() || name.is_in(&["data", "items"]))
            .then(|| (kind, vec![Part { role, ..part }]))
    }

    fn text(self, role: &'static str, names: &[&str]) -> Option<Part<'v>> {
        self.one(role, names).filter(|part| part.value.is_string())
    }

    fn one(self, role: &'static str, names: &[&str]) -> Option<Part<'v>> {
        only(self.all(role, |name| Name::of(name).is_in(names)))
    }

    /// The members with such a name that are not null.
    fn all(
        self,
        role: &'static str,
        is_named: impl Fn(&str) -> bool,
    ) -> impl Iterator<Item = Part<'v>> {
        let found =
            self.members.iter().filter(move |(name, value)| is_named(name) && !value.is_null());
        found.map(move |(name, value)| Part {
            role,
            path: self.wrapper.into_iter().chain([name.as_str()]).collect(),
            value,
        })
    }
}

/// The verb of a resource that is named after a movement of money and nothing else, such as
/// `billing.refund`, `stripe.refunds.create` or `issue_refund`, but not `cancel_refund`.
pub(super) fn money_verb(proposal: &Proposal) -> Option<&'static str> {
    const MAKES: [&str; 7] = ["call", "create", "issue", "make", "process", "send", "write"];
    let trigger = proposal.trigger.as_deref().unwrap_or("write");
    let resource = proposal.destination.to_ascii_lowercase();
    let last = resource.strip_suffix(".create").unwrap_or(&resource).rsplit('.').next()?;
    let noun = only(last.split(['_', '-']).filter(|word| !MAKES.contains(word)))?;
    let verb = match noun.strip_suffix('s').unwrap_or(noun) {
        "refund" => "Refund",
        "pay" | "payment" | "payout" => "Pay",
        "transfer" => "Transfer",
        _ => return None,
    };
    (MAKES.contains(&trigger) || trigger.eq_ignore_ascii_case(verb)).then_some(verb)
}

/// The kind and the role of a list of objects.
fn list_kind(value: &Value) -> Option<(Kind, &'static str)> {
    let items = value.as_array().filter(|items| !items.is_empty())?;
    let is_mail = |item: &Value| {
        item.as_object().is_some_and(|members| Object { wrapper: None, members }.mail().is_some())
    };
    if items.iter().all(is_mail) {
        return Some((Kind::Mail, "mails"));
    }
    items.iter().all(Value::is_object).then_some((Kind::Records, "records"))
}

fn is_sql(text: &str) -> bool {
    let is_other_language = text.trim_start().starts_with("db.") || graphql::may_be(text);
    !is_other_language && (statement::is_statement(text) || sql::opened(text).is_some())
}

fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}
