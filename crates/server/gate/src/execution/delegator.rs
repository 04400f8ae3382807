//! The notification that tells a person of a delegation that an admin has arranged for them.

use ledger::forms::outward::{DeliveryRow, Receiver};
use ledger::forms::people::DelegationRow;
use ledger::query::{self, Read};
use types::{Digest, NamespaceId, Phase};

use crate::errors::GateError;
use crate::execution::asked::Asked;
use crate::execution::notify::{Dispatch, NotifiedIntent, Target, TargetChanges, channel};

/// It is about no intent: the delegator is the one who is `asked`, and `agent` names the delegate.
pub(super) fn for_delegator(
    state: &dyn Read,
    namespace: NamespaceId,
    row: &DeliveryRow,
    delegation: &DelegationRow,
) -> Result<Dispatch, GateError> {
    let to = match &row.to {
        Receiver::Channel(name) => channel(state, namespace, name)?,
        Receiver::Webhook(_) => None,
    };
    // The channel may have been replaced by one for programs, which expect an intent.
    let to = to.filter(|to| matches!(to, Target::Channel(one) if one.reaches(delegation.from)));
    let is_mail = matches!(&to, Some(Target::Channel(one)) if one.mails_approvers());
    let accounts = Vec::from_iter(query::agent(state, namespace, delegation.from)?);
    let delegator = Asked { accounts, is_owner: false };
    let delegate = query::agent(state, namespace, delegation.to)?;
    Ok(Dispatch {
        row: row.clone(),
        namespace,
        namespace_name: query::namespace(state, namespace)?.map(|row| row.name).unwrap_or_default(),
        to,
        destination: delegation.resources.join(", "),
        trigger: None,
        record_count: None,
        reasons: Vec::new(),
        agent: delegate.map(|row| row.name).unwrap_or_default(),
        intent: NotifiedIntent {
            phase: Phase::Held,
            digest: Digest([0; 32]),
            expires_at: delegation.until,
            required: 0,
            needs: Vec::new(),
            asked: delegator.accounts.iter().map(|one| (one.id, one.name.clone())).collect(),
            owner_may_confirm: false,
            is_confirmed: false,
            approvers: Vec::new(),
            changes: TargetChanges::NotRead,
            waiting_for: None,
        },
        values: None,
        is_restricted: false,
        is_test: false,
        addresses: is_mail.then(|| delegator.addresses()),
    })
}
