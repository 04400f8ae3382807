//! Recording the audit log: each leaf, with the rows by which it is found and proved.

use alloc::format;
use alloc::vec::Vec;

use types::codec::{encode, encode_into};
use types::limits::LEAF_BYTES_MAX;
use types::{AgentId, IntentId, NamespaceId, RuleSource, Stamp};

use crate::forms::audit::{LEAF_VERSION, Leaf, LeafBody, LeafDetail, Term};
use crate::forms::intents::{Content, Head};
use crate::forms::table::{self, Table, inline};
use crate::forms::{Effect, Fault};
use crate::query::{Direction, Read, state};
use crate::record::Recorder;

/// Room for the leaf of a usual submit.
const LEAF_BYTES_USUAL: usize = 512;

impl<R: Read> Recorder<R> {
    /// The terms of every leaf about an intent.
    pub(crate) fn intent_terms(&mut self, head: &Head, content: &Content) -> Vec<Term> {
        let resource = self.terms.resource(&content.proposal.destination);
        let mut terms = alloc::vec![Term::agent(head.agent), resource];
        for reason in &content.decision.reasons {
            if let RuleSource::Gate(name) | RuleSource::Policy(name) = &reason.source {
                let term = self.terms.gate(name);
                if !terms.contains(&term) {
                    terms.push(term);
                }
            }
        }
        terms
    }

    /// Appends a leaf, its tree nodes, its place in the intent's trail, its search terms and its
    /// readable side.
    pub(crate) fn leaf(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        actor: Option<AgentId>,
        intent: Option<IntentId>,
        body: LeafBody,
        detail: &LeafDetail,
    ) -> Result<(), Fault> {
        let Some(id) = intent else {
            return self.append(stamp, namespace, actor, None, body, detail);
        };
        let head = state::shared_head(&self.ledger, namespace, id)?;
        let content = state::shared_content(&self.ledger, namespace, &head)?;
        let previous = Some(self.last_leaf(namespace, &head)?);
        let terms = self.intent_terms(&head, &content);
        let about = About { intent: id, agent: head.agent, previous, terms };
        let preview = self.mark_preview_in_view(namespace, id, &body)?;
        let with_preview = preview.map(|_| LeafDetail { preview, ..detail.clone() });
        let detail = with_preview.as_ref().unwrap_or(detail);
        match content.redacted {
            None => {
                self.index_address(namespace, &head, &content, detail.address)?;
                self.append(stamp, namespace, actor, Some(about), body, detail)
            }
            // Texts that arrive after a redaction get into no row, but they are in the log.
            Some(redaction) => {
                self.ledger.chores().erasure = true;
                self.append(
                    stamp,
                    namespace,
                    actor,
                    Some(about),
                    body,
                    &detail.without_words(redaction),
                )
            }
        }
    }

    /// The same, where the intent of the leaf is known.
    pub(crate) fn append(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        actor: Option<AgentId>,
        about: Option<About>,
        body: LeafBody,
        detail: &LeafDetail,
    ) -> Result<(), Fault> {
        let sequence = self.edge.size();
        let mut add = |term| self.postings.add(namespace, term, sequence);
        add(self.terms.kind(body.kind()));
        body.phase().map(Term::phase).into_iter().for_each(&mut add);
        actor.map(Term::actor).into_iter().for_each(&mut add);
        about.iter().flat_map(|about| about.terms.iter().copied()).for_each(add);
        if let Some(about) = about.as_ref().filter(|_| body.phase().is_some()) {
            self.effects.push(Effect::FeedGrew(about.agent));
        }
        let (intent, previous) =
            about.map_or((None, None), |about| (Some(about.intent), about.previous));
        let leaf = Leaf {
            version: LEAF_VERSION,
            sequence,
            index: stamp.index,
            position: stamp.position,
            time: stamp.time,
            namespace,
            actor,
            intent,
            body,
            previous,
        };
        let mut bytes = Vec::with_capacity(LEAF_BYTES_USUAL);
        encode_into(&mut bytes, &leaf);
        if bytes.len() > LEAF_BYTES_MAX {
            // No command causes this: lists continue in further leaves, and names that are too long
            // are refused.
            let length = bytes.len();
            return Err(Fault(format!("audit leaf {sequence} has {length} bytes, too many")));
        }
        let hash = tlog::leaf_hash(&bytes);
        let ledger = &mut self.ledger;
        self.edge.append(hash, &mut |node, hash| {
            // Between these levels a node is eight hashes away from stored ones. Those of level 0
            // follow from the leaves, which stay.
            if node.level > 0 && node.is_stored() {
                ledger.put(table::tree_node(node.level, node.index), hash);
            }
        });
        ledger.put(inline::leaf(sequence), bytes);
        // An intent's head names its first leaf.
        if let Some(intent) = intent.filter(|_| previous.is_some()) {
            ledger.put(table::intent_leaf(namespace, intent, sequence), []);
            self.last_leaves.insert((namespace, intent), sequence);
        }
        if *detail != LeafDetail::default() {
            ledger.put(table::leaf_detail(namespace, sequence), encode(detail));
        }
        Ok(())
    }

    /// Writes the newest leaves into their heads. This waits for the end of the entry, because an
    /// event may store a head that was read before the leaves of its command.
    pub(crate) fn store_last_leaves(&mut self) -> Result<(), Fault> {
        for ((namespace, id), leaf) in core::mem::take(&mut self.last_leaves) {
            let head = state::head(&self.ledger, namespace, id)?;
            if let Some(head) = head.filter(|head| head.last_leaf.is_some()) {
                self.put_head(namespace, Head { last_leaf: Some(leaf), ..head })?;
            }
        }
        Ok(())
    }

    /// The newest leaf about an intent.
    fn last_leaf(&self, namespace: NamespaceId, head: &Head) -> Result<u64, Fault> {
        if let Some(leaf) = self.last_leaves.get(&(namespace, head.id)).copied().or(head.last_leaf)
        {
            return Ok(leaf);
        }
        let from = table::with_u64(namespace, Table::IntentLeaves, head.id.0);
        let mut last = None;
        self.ledger.scan(&from, &table::end_of(&from), Direction::Descending, &mut |key, _| {
            last = table::last_u64(key);
            state::go_on(false)
        })?;
        Ok(last.unwrap_or(head.first_leaf))
    }
}

/// The intent that a leaf is about.
pub(crate) struct About {
    pub(crate) intent: IntentId,
    pub(crate) agent: AgentId,
    /// The leaf about it before this one.
    pub(crate) previous: Option<u64>,
    /// The search terms of leaves about it.
    pub(crate) terms: Vec<Term>,
}
