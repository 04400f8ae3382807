//! The values of an expression's variables for one intent, each computed when it is first used.

use std::borrow::Cow;
use std::cell::{Cell, OnceCell};
use std::collections::BTreeSet;

use expression::{EvalError, Limits, Value as Operand};
use payloads::variable::{self, weight};
use payloads::{AgentView, Inputs, Payload, View, recipients, shell, sql};
use serde_json::{Map, Value, json};
use types::{LogTime, LookupAnswer, LookupResult};

use super::meanings::MeaningVariables;

/// What an agent says about its request. A rollback has none of it.
pub(super) const REQUEST_VARIABLES: [&str; 3] = ["metadata", "context", "user"];

/// The variables that are the same for every record of an intent.
pub(super) struct Variables<'a> {
    /// Gates that declare their records each have a view of their own.
    pub(super) view: Cell<&'a View<'a>>,
    pub(super) inputs: Inputs<'a>,
    /// Whether reading one of [`REQUEST_VARIABLES`] is an error.
    pub(super) hides_request: Cell<bool>,
    payload: OnceCell<Cow<'a, Value>>,
    agent: OnceCell<Option<Value>>,
    user: OnceCell<Value>,
    meanings: MeaningVariables,
    recipients: OnceCell<Result<Value, String>>,
    sql: OnceCell<Result<Value, String>>,
    shell: OnceCell<Result<Value, String>>,
    actions: OnceCell<Result<Value, String>>,
    steps: OnceCell<Limits>,
    empty: OnceCell<Value>,
}

impl<'a> Variables<'a> {
    pub(super) fn new(view: &'a View<'a>, inputs: Inputs<'a>) -> Self {
        Self {
            view: Cell::new(view),
            inputs,
            hides_request: Cell::new(false),
            payload: OnceCell::new(),
            agent: OnceCell::new(),
            user: OnceCell::new(),
            meanings: MeaningVariables::default(),
            recipients: OnceCell::new(),
            sql: OnceCell::new(),
            shell: OnceCell::new(),
            actions: OnceCell::new(),
            steps: OnceCell::new(),
            empty: OnceCell::new(),
        }
    }

    /// The value of a variable.
    pub(super) fn get(&self, name: &str) -> Result<Operand<'_>, EvalError> {
        // `has(context.ticket)` is false, and no error, where no context was sent.
        let empty = || self.empty.get_or_init(|| Value::Object(Map::new()));
        let value = match name {
            "actions" | "payload" | "shell" | "sql"
                if matches!(self.view.get().sent, Payload::Dense(_)) =>
            {
                let why = "the payload has more data than the gate reads";
                return Err(EvalError::new(format!("`{name}` is unknown: {why}")));
            }
            _ if self.hides_request.get() && REQUEST_VARIABLES.contains(&name) => {
                return Err(EvalError::new(format!("a rollback has no `{name}` of its own")));
            }
            "payload" => self.payload(),
            "metadata" => self.view.get().metadata.unwrap_or_else(empty),
            "context" => self.inputs.context.unwrap_or_else(empty),
            "count" => return self.count().map(Operand::from_u64).map_err(EvalError::new),
            "rollback" => return Ok(Operand::from_bool(self.view.get().is_rollback)),
            "reversible" => return Ok(Operand::from_bool(self.is_reversible())),
            "now" => return Ok(timestamp(self.inputs.now)),
            "write_time" => return Ok(timestamp(self.write_time())),
            "agent" => {
                let agent = self.agent.get_or_init(|| self.inputs.agent.map(agent_value));
                agent.as_ref().ok_or_else(|| EvalError::new("`agent` is not known here"))?
            }
            "user" => self.user.get_or_init(|| user_value(self.view.get())),
            "recipients" => known(self.recipients.get_or_init(|| recipients::of(self.view.get())))?,
            "sql" => known(
                self.sql.get_or_init(|| sql::variable(self.payload(), self.view.get().database())),
            )?,
            "shell" => known(
                self.shell
                    .get_or_init(|| shell::variable(self.payload(), self.view.get().metadata)),
            )?,
            "actions" => known(self.actions.get_or_init(|| {
                let view = self.view.get();
                let programs = view.meanings.and_then(|meanings| meanings.programs.as_deref());
                shell::actions::variable(view.destination, self.payload(), view.metadata, programs)
            }))?,
            _ => return self.meanings.get(name, self.view.get().meanings),
        };
        Ok(Operand::from_json(value))
    }

    /// The payload as it was sent. A text that is JSON as a whole is that JSON.
    pub(super) fn payload(&self) -> &Value {
        self.payload.get_or_init(|| {
            variable::value(self.view.get().sent).unwrap_or(Cow::Owned(Value::Null))
        })
    }

    /// The unknown functions of the payload's SQL, if an expression has read it.
    pub(super) fn unknown_functions(&self) -> BTreeSet<&str> {
        self.sql
            .get()
            .and_then(|sql| sql.as_ref().ok())
            .map(sql::unknown_functions)
            .unwrap_or_default()
    }

    /// A statement counts as reversible until its preview, after which it is always judged again.
    fn is_reversible(&self) -> bool {
        self.inputs.target.is_some() && !self.inputs.is_irreversible
    }

    /// The node that judges an intent again may lag behind the one that took it.
    fn write_time(&self) -> LogTime {
        self.inputs.write_time.unwrap_or_default().max(self.inputs.now)
    }

    /// The steps and the memory that one rule may take. They grow with the intent, so that a rule
    /// whose work is linear always finishes.
    pub(super) fn steps(&self) -> Limits {
        *self.steps.get_or_init(|| {
            let answers = self.inputs.answers.iter().map(answer_bytes);
            variable::limits(answers.fold(weight(self.payload()), u64::saturating_add))
        })
    }

    /// The record count that `require_approval_over` sees.
    fn count(&self) -> Result<u64, String> {
        let view = self.view.get();
        match &view.gap {
            Some(gap) if !gap.is_file() || view.claim.is_none() => {
                Err(format!("`count` is unknown: {gap}"))
            }
            _ => view.count.max(view.claim).ok_or_else(|| {
                "`count` is unknown: there is nothing to count, and no count was sent".into()
            }),
        }
    }
}

fn timestamp(time: LogTime) -> Operand<'static> {
    Operand::from_unix_ms(i64::try_from(time.0).unwrap_or(i64::MAX))
}

fn known(found: &Result<Value, String>) -> Result<&Value, EvalError> {
    found.as_ref().map_err(|why| EvalError::new(why.clone()))
}

fn agent_value(agent: AgentView<'_>) -> Value {
    let metadata = agent.metadata.and_then(|text| serde_json::from_str(text).ok());
    json!({
        "id": agent.id.to_string(),
        "name": agent.name,
        "owner": agent.owner,
        "framework": agent.framework,
        "risk_tier": agent.risk_tier,
        "metadata": metadata.unwrap_or_else(|| Value::Object(Map::new())),
    })
}

/// Only a verified user has an `id`, so a rule that reads it never relies on an agent's word.
fn user_value(view: &View<'_>) -> Value {
    let verified = view.verified_user.is_some();
    let mut user = json!({ "on_behalf_of": view.on_behalf_of, "verified": verified });
    if let Some(id) = view.verified_user {
        user["id"] = id.into();
    }
    user
}

fn answer_bytes(answer: &LookupAnswer) -> u64 {
    match &answer.result {
        LookupResult::Found(text) => text.len() as u64,
        LookupResult::NotFound | LookupResult::Failed(_) => 0,
    }
}
