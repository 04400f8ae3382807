//! The form of a log entry's data: a batch of commands with the leader's stamp.
//!
//! `format byte ‖ CBOR [level, time, proposer, [command bytes …]]`. Commands stay the bytes that
//! the node which accepted the request encoded and, if they were large, packed. An unknown format,
//! level or command stops the node: skipping one would make replicas diverge silently.

use alloc::vec::Vec;

use minicbor::bytes::ByteSlice;
use minicbor::{Decode, Decoder, Encode};
use types::codec::{decode, encode_into};
use types::levels::FEATURE_LEVEL;
use types::{KeyId, LogTime, NodeId};

use crate::forms::command::Envelope;
use crate::forms::command::pack::{beginning, unpack, unpacked_bytes};
use crate::forms::fault::Fault;

const FORMAT: u8 = 1;

/// The number of [`Command::Submit`](crate::forms::Command).
const SUBMIT: u32 = 2;

/// That of [`Command::RaiseFeatureLevel`](crate::forms::Command).
const RAISE_FEATURE_LEVEL: u32 = 12;

/// Bytes before the commands of a batch, and before each of them.
const HEADER_BYTES_MAX: usize = 32;

const LENGTH_BYTES_MAX: usize = 5;

/// Fields of an envelope before its command.
const BEFORE_COMMAND: usize = 4;

/// The leader's stamp on a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchHeader {
    /// Feature level that the commands need, at most that of the cluster.
    pub level: u32,
    /// The leader's time.
    pub time: LogTime,
    /// The leader.
    pub proposer: NodeId,
}

#[derive(Encode, Decode)]
struct Wire<'b> {
    #[n(0)]
    level: u32,
    #[n(1)]
    time: LogTime,
    #[n(2)]
    proposer: NodeId,
    #[b(3)]
    commands: Vec<&'b ByteSlice>,
}

/// Encodes a batch of encoded commands.
#[must_use]
pub fn encode_batch<B: AsRef<[u8]>>(header: &BatchHeader, commands: &[B]) -> Vec<u8> {
    let wire = Wire {
        level: header.level,
        time: header.time,
        proposer: header.proposer,
        commands: commands.iter().map(|bytes| <&ByteSlice>::from(bytes.as_ref())).collect(),
    };
    let room = wire.commands.iter().map(|command| command.len() + LENGTH_BYTES_MAX).sum::<usize>();
    let mut bytes = Vec::with_capacity(room + HEADER_BYTES_MAX);
    bytes.push(FORMAT);
    encode_into(&mut bytes, &wire);
    bytes
}

/// The work in a batch, estimated without decoding its commands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchWork {
    /// Bytes of the unpacked commands, as they state it themselves; those that are stored if the
    /// batch does not decode.
    pub bytes: usize,
    /// It holds submits and nothing else, none of them packed: then its work is in proportion to
    /// its bytes. What ends or decides something may touch all that is due, or every window of an
    /// intent.
    pub is_only_submits: bool,
}

/// Estimates a batch without decoding its commands.
#[must_use]
pub fn batch_work(batch: &[u8]) -> BatchWork {
    let rest = batch.get(1..).unwrap_or_default();
    let Ok(Wire { commands, .. }) = decode(rest, "log entry") else {
        return BatchWork { bytes: batch.len(), is_only_submits: false };
    };
    let bytes = commands.iter().map(|command| unpacked_bytes(command));
    BatchWork {
        bytes: bytes.fold(0, usize::saturating_add),
        is_only_submits: commands.iter().all(|command| kind_of(command) == Some(SUBMIT)),
    }
}

/// The feature level that a node must know to apply an encoded command in a cluster of this level.
#[must_use]
pub fn level_needed(command: &[u8], in_force: u32) -> u32 {
    if kind_of(command) != Some(RAISE_FEATURE_LEVEL) {
        return in_force;
    }
    let raised = || -> Option<u32> {
        let mut decoder = at_command(command)?;
        decoder.skip().ok()?;
        decoder.array().ok()?;
        decoder.u32().ok()
    };
    raised().map_or(in_force, |level| level.max(in_force))
}

/// The feature level that a batch is marked with, if it has a header.
#[must_use]
pub fn batch_level(batch: &[u8]) -> Option<u32> {
    let mut decoder = Decoder::new(batch.strip_prefix(&[FORMAT])?);
    decoder.array().ok()?;
    decoder.u32().ok()
}

/// The time that the leader gave a batch, if this build can read the batch.
#[must_use]
pub fn batch_time(batch: &[u8]) -> Option<LogTime> {
    open_batch(batch).ok().map(|(header, _)| header.time)
}

/// The API key that sent an encoded command, if one did.
#[must_use]
pub fn sender_of(command: &[u8]) -> Option<KeyId> {
    let read = |envelope: &[u8]| -> Result<Option<KeyId>, minicbor::decode::Error> {
        let mut decoder = Decoder::new(envelope);
        decoder.array()?;
        decoder.skip()?;
        decoder.decode()
    };
    read(beginning(command)).ok().or_else(|| read(&unpack(command).ok()?).ok())?
}

/// The number of an envelope's command.
fn kind_of(envelope: &[u8]) -> Option<u32> {
    at_command(envelope)?.u32().ok()
}

/// A decoder after the head of the command's array.
fn at_command(envelope: &[u8]) -> Option<Decoder<'_>> {
    let mut decoder = Decoder::new(envelope);
    decoder.array().ok()?;
    for _ in 0..BEFORE_COMMAND {
        decoder.skip().ok()?;
    }
    decoder.array().ok()?;
    Some(decoder)
}

/// Decodes a batch. Its level is compared with what this build can apply, not with the level in
/// force: whether a newer kind of command is accepted is decided before it is proposed. What is
/// committed every node must apply alike, and a build that knows the level does; one that enforced
/// the level in force would stop the whole cluster for one proposer's mistake.
///
/// # Errors
/// [`Fault`] for an unknown format or command, a level newer than this build, or damage.
pub fn decode_batch(bytes: &[u8]) -> Result<(BatchHeader, Vec<Envelope>), Fault> {
    let (header, commands) = open_batch(bytes)?;
    Ok((header, commands.iter().map(|bytes| decode_command(bytes)).collect::<Result<_, _>>()?))
}

/// Decodes what [`crate::forms::encode_command`] has made.
pub(crate) fn decode_command(bytes: &[u8]) -> Result<Envelope, Fault> {
    Ok(decode(&unpack(bytes)?, "command")?)
}

/// As [`decode_batch`], with the commands still encoded.
pub(crate) fn open_batch(bytes: &[u8]) -> Result<(BatchHeader, Vec<&ByteSlice>), Fault> {
    let (format, rest) =
        bytes.split_first().ok_or_else(|| Fault("a log entry without data".into()))?;
    if *format != FORMAT {
        return Err(Fault(alloc::format!("log entry format {format} is not known to this build")));
    }
    let wire: Wire<'_> = decode(rest, "log entry")?;
    if wire.level > FEATURE_LEVEL {
        return Err(Fault(alloc::format!(
            "a log entry needs feature level {}, this build knows {FEATURE_LEVEL}; run a newer one",
            wire.level
        )));
    }
    let Wire { level, time, proposer, commands } = wire;
    Ok((BatchHeader { level, time, proposer }, commands))
}
