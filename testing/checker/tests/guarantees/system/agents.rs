//! The ways in which an agent creates an intent.

use std::convert::Infallible;

use gate::{Piece, SubmitRequest};
use ledger::forms::Reply;
use serde_json::json;
use types::{Digest, PayloadKind, Proposal};

use super::runs::run_name;
use super::views::phase;
use super::{Submitted, System, accepted, answered, json};
use crate::scenario::*;

impl System {
    pub(super) async fn submit(
        &mut self,
        name: Name,
        request: Request,
        mode: SubmitMode,
    ) -> Option<()> {
        let mut body =
            SubmitRequest { joins: mode.joins(), repeats: repeats(mode), ..body(request) };
        body.run_start = self.present_start(request, mode);
        if mode == SubmitMode::Claim {
            body.claim = self.gate.new_submit_claim(Digest::of(b"nonce"), None);
        }
        let answer = answered(self.gate.submit(&self.principals.agents[request.agent], body).await);
        self.submitted(name, request, mode, answer.reply)?;
        let has_claimed = mode == SubmitMode::Claim && request.resource == Resource::Payout;
        has_claimed.then_some(())?;
        self.claimed(name, phase(&self.head(name)?) == Phase::Claimed)
    }

    pub(super) async fn submit_batch(&mut self, requests: &[(Name, Request)]) -> Option<()> {
        let agent = requests.first()?.1.agent;
        let content = Vec::from_iter(requests.iter().map(|(_, one)| Request { agent, ..*one }));
        let pieces = vec![Piece { items: content.len(), bytes: 0, content }];
        let parse =
            |all: Vec<Request>| all.into_iter().map(body).map(Ok::<_, Infallible>).collect();
        let (sender, mut answers) = tokio::sync::mpsc::channel(requests.len());
        self.gate.submit_batch(&self.principals.agents[agent], pieces, parse, &sender).await;
        for (name, request) in requests {
            let Ok(Ok(answer)) = answers.try_recv() else { panic!("a line was not judged") };
            self.submitted(*name, Request { agent, ..*request }, SubmitMode::Plain, answer.reply);
        }
        Some(())
    }

    pub(super) async fn roll_back(&mut self, original: Name, rollback: Name) -> Option<()> {
        let Submitted { id, request, .. } =
            *self.intents.get(&original).filter(|one| one.request.agent != STARTER_AS_AGENT)?;
        let agent = &self.principals.agents[request.agent];
        let Some(reply) = accepted(self.gate.roll_back(agent, id, None, None).await) else {
            return self.emit(Event::RollbackRefused(original));
        };
        if request.resource == Resource::Payout {
            return self.submitted(
                rollback,
                request.rollback_of(original),
                SubmitMode::Plain,
                reply,
            );
        }
        let Reply::Submitted(head, _) = &reply else { panic!("a rollback got {reply:?}") };
        let record = self.stored_record(head);
        let fields = json::parse_fields(&record["set"]);
        let extra = Some(Extra::Undoes(json::parse_fields(&record["before"])));
        self.submitted(rollback, Request { fields, extra, ..request }, SubmitMode::Plain, reply)
    }

    fn submitted(
        &mut self,
        name: Name,
        request: Request,
        mode: SubmitMode,
        reply: Reply,
    ) -> Option<()> {
        let answer = match reply {
            Reply::Submitted(head, _) => {
                self.intents.insert(name, Submitted::new(&head, request, mode));
                // The reply has the phase from before a claim that came with the submit.
                Answer::Created(View { phase: phase(&head), ..self.view(name)? })
            }
            Reply::Joined(open) => {
                let joined = self.name_of(open.id);
                self.intents.get_mut(&joined)?.mode = mode;
                Answer::Joined(joined)
            }
            Reply::Duplicate(duplicate) => Answer::DuplicateOf(self.name_of(duplicate.first)),
            _ => Answer::Refused,
        };
        let is_created = matches!(answer, Answer::Created(_));
        self.emit(Event::Submitted { name, request, mode, answer });
        if is_created && request.is_rollback() { self.tell_restored(name) } else { Some(()) }
    }

    /// Reports the intents whose pages name this one as their rollback.
    pub(super) fn tell_restored(&mut self, rollback: Name) -> Option<()> {
        let id = Some(self.intents[&rollback].id);
        let is_restored = |name: &Name| self.head(*name).is_some_and(|head| head.undone_by == id);
        let writes = self.intents.keys().copied().filter(is_restored).collect();
        self.emit(Event::Restores(rollback, writes))
    }
}

pub(super) fn repeats(mode: SubmitMode) -> Option<ledger::forms::intents::Repeats> {
    let SubmitMode::Once(key) = mode else { return None };
    Some(ledger::forms::intents::Repeats {
        window_ms: WINDOW * 1_000,
        key: key.map(|key| Digest::of(&[key])),
    })
}

pub(super) fn body(request: Request) -> SubmitRequest {
    let has = |extra| request.extra == Some(extra);
    SubmitRequest {
        proposal: Proposal {
            action: request.resource.to_string(),
            destination: request.resource.to_string(),
            trigger: Some(if request.has_other_trigger() { "create" } else { "write" }.into()),
            policy: None,
            payload_kind: PayloadKind::Json,
            payload_digest: None,
            payload_type: None,
            record_count_claim: has(Extra::ManyRecords).then_some(MANY_RECORDS as u64),
            value_usd_micros: None,
            sensitivity_tags: Vec::new(),
            idempotency_key: has(Extra::Key).then(|| "key".into()),
            on_behalf_of: None,
            on_behalf_of_verified: None,
            expires_in_ms: EXPIRY * 1_000,
            metadata: None,
            profile: None,
            peer_spelling: false,
            undoes: None,
        },
        payload: json::payload(&request),
        metadata: has(Extra::OrgWide).then(|| json!({ "scope": "org_wide" })),
        context: None,
        joins: false,
        claim: None,
        refuses_twins: false,
        continues: None,
        run_start: None,
        run: request.run.map(run_name),
        repeats: None,
        request_key: None,
        identity: ledger::forms::intents::SubmitIdentity::default(),
        body_as_sent: None,
        body_bytes: 0,
    }
}
