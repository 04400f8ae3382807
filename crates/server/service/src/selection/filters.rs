//! Parses a selection from a query or a body.

use payloads::text::person_name;
use types::{LogTime, Phase};

use crate::request::call::Call;
use crate::response::problem::Problem;
use crate::selection::meanings::SubjectFilter;
use crate::selection::text::SearchText;
use crate::selection::values::{instant, phase};

/// The parsed form of an [`api::Selection`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Selection {
    /// A name or an id.
    pub(crate) agent: Option<String>,
    /// A name or a pattern.
    pub(crate) resource: Option<String>,
    pub(super) since: Option<LogTime>,
    pub(super) until: Option<LogTime>,
    pub(super) run: Option<String>,
    pub(super) subject: Option<SubjectFilter>,
    pub(super) record: Option<String>,
    pub(super) phases: Option<Vec<Phase>>,
    pub(super) text: Option<SearchText>,
    /// An id or a name, in the form in which names are compared.
    pub(super) approver: Option<String>,
}

impl Selection {
    pub(crate) fn from_call(call: &Call) -> Result<Self, Problem> {
        Self::new(&Self::sent_with(call)?)
    }

    /// The filters in the query of a request.
    pub(crate) fn sent_with(call: &Call) -> Result<api::Selection, Problem> {
        let value = |name| call.query(name).map(|value| value.map(String::from));
        Ok(api::Selection {
            agent: value("agent")?,
            resource: value("resource")?,
            since: value("since")?,
            until: value("until")?,
            run: value("run")?,
            subject: value("subject")?,
            record: value("record")?,
            outcome: value("outcome")?,
            search: value("search")?,
            approver: value("approver")?,
        })
    }

    pub(crate) fn new(sent: &api::Selection) -> Result<Self, Problem> {
        let value = |wanted: &str| sent.pairs().find(|pair| pair.0 == wanted).map(|pair| pair.1);
        let (since, until) = (instant("since", value("since"))?, instant("until", value("until"))?);
        if since.zip(until).is_some_and(|(since, until)| until < since) {
            return Err(Problem::field("until", "expected a time that is not before `since`"));
        }
        let mut selection = Self {
            agent: value("agent").map(Into::into),
            resource: value("resource").map(Into::into),
            since,
            until,
            run: value("run").and_then(gate::run_name),
            subject: value("subject").map(SubjectFilter::new).transpose()?,
            record: value("record").map(|id| gate::record_id(id).into_owned()),
            phases: None,
            text: value("search").map(SearchText::new),
            approver: value("approver").map(person_name),
        };
        if let Some(names) = value("outcome") {
            let phases = names.split(',').map(|name| phase("outcome", name.trim()));
            selection.keep_phases(&phases.collect::<Result<Vec<_>, _>>()?);
        }
        Ok(selection)
    }

    /// Leaves out the intents in all other phases.
    pub(crate) fn keep_phases(&mut self, kept: &[Phase]) {
        self.phases.get_or_insert_with(|| Phase::ALL.into()).retain(|phase| kept.contains(phase));
    }

    /// The resource, unless it is a pattern.
    pub(crate) fn exact_resource(&self) -> Option<&str> {
        self.resource.as_deref().filter(|name| !name.contains('*'))
    }

    pub(super) fn has_labels(&self) -> bool {
        self.run.is_some() || self.subject.is_some() || self.record.is_some()
    }

    /// Whether a match would reveal something about a restricted intent.
    pub(super) fn needs_content(&self) -> bool {
        self.has_labels()
            || self.approver.is_some()
            || self.text.as_ref().is_some_and(|text| text.intent.is_none())
    }
}
