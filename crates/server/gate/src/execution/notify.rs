//! Webhooks that agents register, and the notifier's access to pending notifications.
//!
//! Invariant: the secret of a webhook is encrypted before it is sent to the log, and decrypted only
//! to sign with it.

use ledger::forms::intents::{Head, WaitingFor};
use ledger::forms::outward::{DeliveryRow, Receiver, RegisterWebhook, ReportDelivery};
use ledger::forms::previews::DiffCounts;
use ledger::forms::{Command, RequestKey};
use ledger::query::{self, Read, RequestDigests, Viewer};
use payload_views::describe::{Audience, Description};
use payload_views::listing;
use payloads::Payload;
use policy::PolicySet;
use types::{
    AgentId, Channel, DeliveryId, Digest, IntentId, LogTime, NamespaceId, Notice, Phase, Proposal,
    Reason, Role, WebhookId,
};

use crate::errors::GateError;
use crate::execution::asked::Asked;
use crate::execution::delegator::for_delegator;
use crate::handle::Gate;
use crate::intents::describe::{describe, judging_policies};
use crate::people::caller::{Caller, CommandReply};
use crate::people::summary::outline;
use crate::people::withheld::Withheld;

/// A webhook to register.
#[derive(Debug, Clone)]
pub struct WebhookRequest {
    /// The intent.
    pub intent: IntentId,
    /// Where to send.
    pub url: String,
    /// Signs what is sent.
    pub secret: Option<String>,
    /// Events to notify of besides decisions.
    pub events: Vec<Notice>,
    /// The `Idempotency-Key` header.
    pub request_key: Option<RequestKey>,
}

/// A notification with all data that is needed to send it.
#[derive(Debug, Clone)]
pub struct Dispatch {
    /// The notification.
    pub row: DeliveryRow,
    /// The namespace of its intent.
    pub namespace: NamespaceId,
    /// The namespace's name.
    pub namespace_name: String,
    /// The receiver; `None` if the channel was deleted.
    pub to: Option<Target>,
    /// The resource.
    pub destination: String,
    /// The action as the agent named it.
    pub trigger: Option<String>,
    /// Records counted in the payload.
    pub record_count: Option<u64>,
    /// The policy's reasons, most severe first.
    pub reasons: Vec<Reason>,
    /// The name of the submitting agent.
    pub agent: String,
    /// The intent as it is now, which may be later than the event.
    pub intent: NotifiedIntent,
    /// Its values, once [`Gate::values_for`] has read them for a channel that shows them.
    pub values: Option<NotifiedValues>,
    /// Whether the receiver may learn only that the intent exists. Its content is left out then.
    pub is_restricted: bool,
    /// For a channel that mails approvers, their addresses. One who has none is `None`.
    pub addresses: Option<Vec<Option<String>>>,
    /// Whether it is a test message, which is about no intent.
    pub is_test: bool,
}

impl Dispatch {
    fn without_content(mut self) -> Self {
        // Whom the data names says something about the data.
        self.intent.needs.retain(|need| !need.is_from_data);
        (self.intent.asked, self.intent.owner_may_confirm) = (Vec::new(), false);
        Self {
            row: DeliveryRow { reason: None, ..self.row },
            trigger: None,
            record_count: None,
            reasons: Vec::new(),
            intent: NotifiedIntent { changes: TargetChanges::NotRead, ..self.intent },
            ..self
        }
    }
}

/// What a channel with `show_values` is told about a held intent.
#[derive(Debug, Clone)]
pub struct NotifiedValues {
    /// The title and the key fields.
    pub description: Description,
    /// The agent's estimate in millionths of a US dollar, unless a person has revised the intent.
    pub value_usd_micros: Option<u64>,
    /// The `reason` in the agent's context.
    pub reason: Option<String>,
    /// The intent's action, unless that is just its resource.
    pub action: Option<String>,
    /// For whom the agent asks.
    pub on_behalf_of: Option<String>,
    /// Whether the payload has unfilled placeholders.
    pub has_placeholders: bool,
    /// Whether it sets a field to an empty value, at a target that was not read.
    pub empties_fields: bool,
    /// Whether a person has rejected an equal request.
    pub was_rejected: bool,
}

/// What people need to know of an intent to decide it.
#[derive(Debug, Clone)]
pub struct NotifiedIntent {
    /// Its phase.
    pub phase: Phase,
    /// What an approval is bound to.
    pub digest: Digest,
    /// When it expires.
    pub expires_at: LogTime,
    /// Approvals that it needs in all.
    pub required: u32,
    /// Of whom they are needed.
    pub needs: Vec<NotifiedNeed>,
    /// The ids and names of those whom it asks by name, if the event asks for a decision.
    pub asked: Vec<(AgentId, String)>,
    /// Whether those are the accounts of the agent's owner, who may confirm it.
    pub owner_may_confirm: bool,
    /// Whether the event is the confirmation of the agent's owner, and not a reviewer's approval.
    pub is_confirmed: bool,
    /// The names of those who have approved it.
    pub approvers: Vec<String>,
    /// What it would change at its target.
    pub changes: TargetChanges,
    /// What it waits for, if the event asks for a decision and it is still held.
    pub waiting_for: Option<WaitingFor>,
}

impl NotifiedIntent {
    /// Whether it is held, and nobody can approve it.
    #[must_use]
    pub fn has_no_approver(&self) -> bool {
        matches!(self.waiting_for, Some(WaitingFor::Nobody(_)))
    }
}

/// Some of the approvals that an intent needs.
#[derive(Debug, Clone, Default)]
pub struct NotifiedNeed {
    /// How many.
    pub count: u32,
    /// Who can give them, and who else if an escalation has begun.
    pub names: Vec<String>,
    /// Whether a look-up or a table was asked for the first of those.
    pub is_from_data: bool,
    /// Whether that named too few, so that the first is the fallback group.
    pub is_fallback: bool,
}

/// What is known of the changes that an intent would make.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TargetChanges {
    /// Its destination reads no records.
    NotRead,
    /// They are being read.
    Pending,
    /// They could not be read.
    Unreadable,
    /// As read at the target.
    Read(DiffCounts),
}

/// The receiver of a notification.
#[derive(Debug, Clone)]
pub enum Target {
    /// A channel.
    Channel(Box<Channel>),
    /// A webhook, with its secret in clear text.
    Webhook {
        /// Where to send.
        url: String,
        /// Signs what is sent.
        secret: Option<String>,
    },
    /// A webhook whose secret cannot be decrypted with this node's data key. It is not notified,
    /// since the notification could not be signed.
    SealedWebhook,
}

impl Gate {
    /// Registers a webhook for the decision of an intent.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn register_webhook(
        &self,
        caller: &Caller,
        request: WebhookRequest,
    ) -> Result<CommandReply, GateError> {
        let events = Some(request.events).filter(|events| !events.is_empty());
        let standing = self.look(|state, _| {
            Ok(query::webhook(state, caller.namespace, request.intent)?.map(|row| row.id))
        })?;
        let webhook = standing.0.unwrap_or_else(|| WebhookId(self.ids.next()));
        let owner = sealed_for(request.intent);
        let seal = |secret: String| self.settings().data_key.seal(&owner, &secret);
        let secret_sealed = request.secret.map(seal).unwrap_or_default();
        let (intent, url) = (request.intent, request.url);
        let command = Command::RegisterWebhook(RegisterWebhook {
            intent,
            webhook,
            url,
            secret_sealed,
            events,
        });
        self.command(caller, request.request_key, command).await
    }

    /// Due notifications with their times, from `since` on, at most `limit`.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn deliveries_due(
        &self,
        since: LogTime,
        limit: usize,
    ) -> Result<Vec<(LogTime, NamespaceId, DeliveryId)>, GateError> {
        let (pending, _) =
            self.look(|state, _| Ok(query::pending_deliveries(state, since, limit)?))?;
        Ok(pending)
    }

    /// The log time that decides what is due; `None` if this node is not the leader.
    #[must_use]
    pub fn leader_time(&self) -> Option<LogTime> {
        self.log().leader_time()
    }

    /// A notification alone; `None` if it does not exist here.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn delivery(
        &self,
        namespace: NamespaceId,
        delivery: DeliveryId,
    ) -> Result<Option<DeliveryRow>, GateError> {
        Ok(self.look(|state, _| Ok(query::delivery(state, namespace, delivery)?))?.0)
    }

    /// A notification with all data that is needed to send it; `None` if it does not exist here.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn dispatch(
        &self,
        namespace: NamespaceId,
        delivery: DeliveryId,
    ) -> Result<Option<Dispatch>, GateError> {
        let now = self.now();
        let (found, _) = self.look(|state, progress| {
            let Some(mut row) = query::delivery(state, namespace, delivery)? else {
                return Ok(None);
            };
            if let Some(delegation) = &row.delegation {
                return for_delegator(state, namespace, &row, delegation).map(Some);
            }
            let Some(head) = query::head(state, namespace, row.intent)? else { return Ok(None) };
            let content = query::content(state, namespace, head.id, head.revision)?;
            let agent = query::agent(state, namespace, head.agent)?;
            let named = query::namespace(state, namespace)?;
            let to = match &row.to {
                Receiver::Channel(name) => channel(state, namespace, name)?,
                Receiver::Webhook(_) => self.webhook(state, namespace, row.intent)?,
            };
            if let (Receiver::Webhook(_), Some(why)) = (&row.to, &mut row.reason) {
                Withheld::new(Role::Agent, &head, &content).filter_verdict(why);
            }
            let mut intent = notified_intent(state, namespace, &head, progress.time)?;
            intent.is_confirmed = row.notice == Notice::Approved && head.is_confirmed();
            let mails_approvers =
                matches!(&to, Some(Target::Channel(channel)) if channel.mails_approvers());
            let mut asked = Asked::default();
            if mails_approvers || row.notice.asks_for_approval() {
                let decision = &content.decision;
                asked = self.asked(state, progress, namespace, &head, decision, row.notice)?;
            }
            if row.notice.asks_for_approval() {
                intent.asked =
                    asked.accounts.iter().map(|one| (one.id, one.name.clone())).collect();
                intent.owner_may_confirm = asked.is_owner && !asked.accounts.is_empty();
            }
            if row.notice.asks_for_approval() && head.phase == Phase::Held {
                intent.waiting_for = self.waiting_for(state, progress, namespace, &head)?;
            }
            // Only its preview says how many rows a statement affects.
            let previewed = match intent.changes {
                TargetChanges::Read(counts) => Some(counts.records),
                _ => None,
            };
            let is_restricted = match &to {
                Some(Target::Channel(channel)) => {
                    let set = query::policy_set(state, namespace)?;
                    !is_admitted(channel, &set, &head, &content.proposal)
                }
                _ => !webhook_owner_sees(state, namespace, head.id, now)?,
            };
            Ok(Some(Dispatch {
                is_restricted,
                is_test: false,
                addresses: mails_approvers.then(|| asked.addresses()),
                namespace,
                namespace_name: named.map(|row| row.name).unwrap_or_default(),
                agent: agent.map(|agent| agent.name).unwrap_or_default(),
                row,
                to,
                destination: content.proposal.destination,
                trigger: content.proposal.trigger,
                record_count: content.record_count.max(previewed),
                reasons: content.decision.reasons,
                intent,
                values: None,
            }))
        })?;
        Ok(found.map(|one| if one.is_restricted { one.without_content() } else { one }))
    }

    /// The values for a new message that asks for an approval, if its channel shows values and the
    /// intent is still held with the digest of that message.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn values_for(&self, dispatch: &Dispatch) -> Result<Option<NotifiedValues>, GateError> {
        let Dispatch { row, namespace, to, intent, .. } = dispatch;
        let has_opted_in = matches!(to, Some(Target::Channel(channel)) if channel.shows_values);
        let is_new_request = row.notice.asks_for_approval() && row.updates.is_none();
        if !has_opted_in || !is_new_request || dispatch.is_restricted {
            return Ok(None);
        }
        let (values, _) = self.look(|state, progress| {
            let is_same =
                |head: &Head| head.phase == Phase::Held && head.approval.digest == intent.digest;
            let head = query::head(state, *namespace, row.intent)?;
            let Some(head) = head.filter(is_same) else { return Ok(None) };
            let (content, payload) =
                query::content_and_payload(state, *namespace, head.id, head.revision)?;
            let set = query::policy_set(state, *namespace)?;
            let context = content.context.as_deref();
            let context = context.and_then(|text| payloads::json::parse_str(text).ok());
            let (proposal, request) =
                (&content.proposal, RequestDigests::new(head.agent, &content));
            let rejected = query::rejected_before(state, *namespace, &request, progress.time)?;
            let outline = outline(&content, payload.as_deref().unwrap_or_default());
            let judged_by = judging_policies(state, *namespace, &content)?;
            let description =
                describe(&content, payload.as_deref(), &set, &judged_by, Audience::Message);
            // Only a complete description comes with Approve, and its payload is not large.
            let empties_fields = intent.changes == TargetChanges::NotRead
                && description.is_complete
                && empties_fields(proposal, payload.as_deref().unwrap_or_default());
            Ok(Some(NotifiedValues {
                description,
                empties_fields,
                action: (proposal.action != proposal.destination).then(|| proposal.action.clone()),
                on_behalf_of: proposal.on_behalf_of.clone(),
                has_placeholders: outline.placeholders > 0,
                was_rejected: rejected.is_some(),
                value_usd_micros: content
                    .proposal
                    .value_usd_micros
                    .filter(|_| head.revised.is_none()),
                reason: context.and_then(|context| context["reason"].as_str().map(str::to_owned)),
            }))
        })?;
        Ok(values)
    }

    /// Reports the result of a delivery attempt. Repeated reports have no further effect.
    ///
    /// # Errors
    /// [`GateError`]: it must be reported again.
    pub async fn report_delivery(
        &self,
        namespace: NamespaceId,
        report: ReportDelivery,
    ) -> Result<CommandReply, GateError> {
        self.without_key(namespace, Command::ReportDelivery(report)).await
    }

    fn webhook(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<Option<Target>, GateError> {
        let Some(row) = query::webhook(state, namespace, intent)? else { return Ok(None) };
        let secret = match row.secret_sealed.as_slice() {
            [] => None,
            sealed => match self.settings().data_key.unseal(&sealed_for(intent), sealed) {
                Ok(secret) => Some(secret),
                Err(error) => {
                    tracing::warn!(%intent, %error, "cannot decrypt a webhook's secret");
                    return Ok(Some(Target::SealedWebhook));
                }
            },
        };
        Ok(Some(Target::Webhook { url: row.url, secret }))
    }
}

/// The gate cannot know who reads a channel, so it relies on the channel's `groups`. Those say
/// nothing about the mailboxes of approvers.
fn is_admitted(channel: &Channel, set: &PolicySet, head: &Head, proposal: &Proposal) -> bool {
    let (stored, trigger) = (&head.approval.rule.restrictions, proposal.trigger.as_deref());
    let readers = channel.groups.as_deref().filter(|_| !channel.mails_approvers());
    let readers = readers.unwrap_or_default();
    set.audiences(stored, &proposal.destination, trigger)
        .iter()
        .all(|admitted| !readers.is_empty() && readers.iter().all(|one| admitted.contains(one)))
}

fn webhook_owner_sees(
    state: &dyn Read,
    namespace: NamespaceId,
    intent: IntentId,
    now: LogTime,
) -> Result<bool, GateError> {
    let Some(webhook) = query::webhook(state, namespace, intent)? else { return Ok(false) };
    let Some(owner) = query::agent(state, namespace, webhook.by)? else { return Ok(false) };
    Ok(Viewer::new(state, namespace, &owner, now)?.sees(intent)?)
}

fn empties_fields(proposal: &Proposal, payload: &[u8]) -> bool {
    let (payload, mut empties) = (Payload::of_stored(proposal.payload_kind, payload), false);
    listing::visit(&payload, 0..usize::MAX, &mut |_, record| {
        empties |= record.fields.iter().any(|field| field.clears);
    });
    empties
}

fn notified_intent(
    state: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
    now: LogTime,
) -> Result<NotifiedIntent, GateError> {
    let changes = match query::preview(state, namespace, head.id)? {
        None => TargetChanges::NotRead,
        Some(row) if row.wanted.is_some() => TargetChanges::Pending,
        Some(row) => match row.standing(head.revision) {
            Some(rows) => TargetChanges::Read(rows.counts),
            None if row.fault.is_some() => TargetChanges::Unreadable,
            None => TargetChanges::NotRead,
        },
    };
    let needs = head.approval.rule.all_of.iter().map(|need| {
        let begun = need.escalation.iter();
        let begun = begun.filter(|one| head.submitted_at.plus_ms(one.after_ms) <= now);
        NotifiedNeed {
            count: need.count,
            names: [&need.group].into_iter().chain(begun.map(|one| &one.to)).cloned().collect(),
            is_from_data: need.named.is_some(),
            is_fallback: need.named.as_ref().is_some_and(|named| named.is_fallback),
        }
    });
    Ok(NotifiedIntent {
        phase: head.phase,
        digest: head.approval.digest,
        expires_at: head.expires_at,
        required: head.approval.rule.count.max(1),
        needs: needs.collect(),
        asked: Vec::new(),
        owner_may_confirm: false,
        is_confirmed: false,
        approvers: head.approval.votes.iter().map(|vote| vote.shown_name().into()).collect(),
        changes,
        waiting_for: None,
    })
}

pub(super) fn channel(
    state: &dyn Read,
    namespace: NamespaceId,
    name: &str,
) -> Result<Option<Target>, GateError> {
    let Some(set) = query::settings_head(state, namespace)?.channels else { return Ok(None) };
    let channels = state.channels(namespace, set.version)?;
    let found = channels.iter().find(|channel| channel.name == name);
    Ok(found.map(|channel| Target::Channel(Box::new(channel.clone()))))
}

/// The associated data of a webhook's encrypted secret.
fn sealed_for(intent: IntentId) -> String {
    format!("webhook {intent}")
}
