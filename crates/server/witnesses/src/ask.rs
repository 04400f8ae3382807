//! One request to one witness: to cosign this head.
//!
//! The witness accepts only an extension of the head that it saw last. A new leader does not know
//! that one: it learns it from the answer, and asks again.

use std::time::Duration;

use gate::{Gate, GateError, NewestHead};
use outbound::{Client, OutboundRequest, SendError};
use tlog::{AddCheckpoint, Cosignature, Note, WitnessKey};
use types::limits::{CAPTURE_BYTES_MAX, WITNESS_WAIT_MS_MAX};

use crate::run::Witness;

/// What a witness answers.
#[derive(Debug, PartialEq, Eq)]
enum WitnessReply {
    Cosigned(Cosignature),
    /// The last head that it saw has so many leaves.
    Elsewhere(u64),
    No(String),
}

/// Why a witness has not cosigned.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WitnessError {
    /// It answered with a refusal.
    #[error("{0}")]
    Refused(String),
    /// It did not answer.
    #[error("{0}")]
    Lost(#[from] SendError),
    /// This node cannot prove that the log extends the earlier one.
    #[error("{0}")]
    Unproved(#[from] GateError),
}

/// Asks a witness that is assumed to have cosigned the head of `last` leaves before.
pub(crate) async fn ask(
    gate: &Gate,
    client: &Client,
    witness: &Witness,
    newest: &NewestHead,
    last: u64,
) -> Result<Cosignature, WitnessError> {
    let size = newest.row.size;
    let mut old = last;
    loop {
        let (proof, note) = (gate.consistency_proof(old, size).await?, newest.note.clone());
        let request = AddCheckpoint { old, proof, note };
        let answer = client.send(to_send(witness, &request)).await?;
        let body = String::from_utf8_lossy(&answer.body);
        match read(&witness.key, &newest.note, answer.status, &body) {
            WitnessReply::Cosigned(cosignature) => return Ok(cosignature),
            WitnessReply::Elsewhere(seen) if old == last && seen != old && seen <= size => {
                old = seen;
            }
            WitnessReply::Elsewhere(seen) => {
                let why = format!(
                    "it has cosigned a head of {seen} leaves, and rejects the step from {old} \
                     to {size} leaves: a log that was rolled back or forked is not cosigned"
                );
                return Err(WitnessError::Refused(why));
            }
            WitnessReply::No(why) => return Err(WitnessError::Refused(why)),
        }
    }
}

fn to_send(witness: &Witness, request: &AddCheckpoint) -> OutboundRequest {
    OutboundRequest {
        method: "POST".into(),
        url: format!("{}/add-checkpoint", witness.url.trim_end_matches('/')),
        headers: vec![("Content-Type".into(), "text/plain; charset=utf-8".into())],
        body: request.to_string().into(),
        timeout: Duration::from_millis(WITNESS_WAIT_MS_MAX),
        keeps: CAPTURE_BYTES_MAX,
    }
}

/// Reads an answer. Signatures of others than the witness are ignored.
fn read(key: &WitnessKey, note: &Note, status: u16, body: &str) -> WitnessReply {
    let why = match status {
        200 => {
            let cosigned = format!("{note}{body}").parse::<Note>().ok();
            let cosigned = cosigned.filter(|cosigned| cosigned.text == note.text);
            match cosigned.and_then(|cosigned| key.cosignature(&cosigned)) {
                Some(cosignature) => return WitnessReply::Cosigned(cosignature),
                None => "its answer has no cosignature that its key has made",
            }
        }
        403 => {
            "it knows no key with which this head is signed: give it those of `qgate audit keys`"
        }
        404 => "it does not know this log: give it the keys of `qgate audit keys`",
        409 => match body.strip_suffix('\n').and_then(|size| size.parse().ok()) {
            Some(size) => return WitnessReply::Elsewhere(size),
            None => "it has cosigned another head of this size: there are two logs of this name",
        },
        422 => "this head does not extend the one it saw: there are two logs of this name",
        _ => return WitnessReply::No(format!("it answers with status {status}")),
    };
    WitnessReply::No(why.into())
}

#[cfg(test)]
mod tests {
    use tlog::{Checkpoint, NoteSignature, SigningKey};

    use super::*;

    #[test]
    #[rustfmt::skip]
    fn answers_are_taken_as_the_protocol_has_them() {
        let (signer, other) = (SigningKey::of_seed(&[1; 32]), SigningKey::of_seed(&[2; 32]));
        let text = Checkpoint { origin: "gate.example/1".into(), size: 7, root: [7; 32] }.text();
        let key = |signer: &SigningKey| WitnessKey { name: "w".into(), public: signer.public() };
        let signed = NoteSignature { name: "gate.example/1".into(), key: [1; 4], bytes: vec![1] };
        let note = Note { text: text.clone(), signatures: vec![signed] };
        let cosignature = signer.cosign(&text, 5);
        let line = |key: WitnessKey, cosignature: &Cosignature| {
            format!("{}\n", key.line(cosignature))
        };
        let own = line(key(&signer), &cosignature);
        let others = line(key(&other), &other.cosign(&text, 5));
        let untrue = line(key(&signer), &signer.cosign("another\n", 5));
        let both = format!("{others}{own}");
        let no = "no cosignature that its key";
        let cases: [(u16, &str, Result<WitnessReply, &str>); 14] = [
            (200, &own,              Ok(WitnessReply::Cosigned(cosignature))),
            (200, &both,             Ok(WitnessReply::Cosigned(cosignature))),
            (200, &others,           Err(no)),
            (200, &untrue,           Err(no)),
            (200, "",                Err(no)),
            (200, "\n",              Err(no)),
            (200, "hello",           Err(no)),
            (409, "12\n",            Ok(WitnessReply::Elsewhere(12))),
            (409, "",                Err("two logs")),
            (422, "",                Err("two logs")),
            (403, "",                Err("knows no key")),
            (404, "",                Err("does not know this log")),
            (400, "",                Err("status 400")),
            (503, "",                Err("status 503")),
        ];
        for (status, body, expected) in cases {
            match (read(&key(&signer), &note, status, body), expected) {
                (WitnessReply::No(why), Err(word)) => {
                    assert!(why.contains(word), "{status}: {why}");
                }
                (said, expected) => assert_eq!(Ok(said), expected, "{status} {body:?}"),
            }
        }
    }
}
