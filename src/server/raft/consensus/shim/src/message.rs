//! Converts between the messages of the C interface and those of raft-rs.

use bytes::Bytes;
use raft::eraftpb::{Message, MessageType};

use crate::log::to_entry;
use crate::types::{Header, Outline};

/// The types in the order of `RaftMessage::Type`.
const TYPES: [MessageType; 10] = [
    MessageType::MsgAppend,
    MessageType::MsgAppendResponse,
    MessageType::MsgRequestPreVote,
    MessageType::MsgRequestPreVoteResponse,
    MessageType::MsgRequestVote,
    MessageType::MsgRequestVoteResponse,
    MessageType::MsgHeartbeat,
    MessageType::MsgHeartbeatResponse,
    MessageType::MsgTimeoutNow,
    MessageType::MsgSnapshot,
];

/// The context with which raft-rs marks a vote that a transfer of leadership has caused.
const TRANSFER_CONTEXT: &[u8] = b"CampaignTransfer";

/// Returns the type of a message, or `None` if it is unknown.
pub fn type_of(header: &Header) -> Option<MessageType> {
    TYPES.get(usize::from(header.kind)).copied()
}

/// Returns the number that a read was started with.
pub fn read_number(context: &[u8]) -> u64 {
    u64::from_le_bytes(context.try_into().expect("the context of a read has eight bytes"))
}

pub fn to_message(msg_type: MessageType, header: &Header, entries: &[Outline]) -> Message {
    let context = match (header.context, msg_type) {
        (0, _) => Bytes::new(),
        (_, MessageType::MsgRequestVote) => Bytes::from_static(TRANSFER_CONTEXT),
        (number, _) => Bytes::copy_from_slice(&number.to_le_bytes()),
    };
    Message {
        msg_type,
        from: header.from,
        to: header.to,
        term: header.term,
        log_term: header.log_term,
        index: header.index,
        commit: header.commit,
        commit_term: header.commit_term,
        reject_hint: header.reject_hint,
        reject: header.reject,
        context,
        entries: entries.iter().map(to_entry).collect(),
        ..Message::default()
    }
}

pub fn to_header(message: &Message) -> Header {
    let kind = TYPES.iter().position(|known| *known == message.msg_type);
    let (index, log_term) = match message.snapshot.as_ref() {
        Some(snapshot) => (snapshot.get_metadata().index, snapshot.get_metadata().term),
        None => (message.index, message.log_term),
    };
    Header {
        kind: kind.expect("only a leader proposes, reads or transfers, so none is forwarded") as u8,
        from: message.from,
        to: message.to,
        term: message.term,
        log_term,
        index,
        commit: message.commit,
        commit_term: message.commit_term,
        reject_hint: message.reject_hint,
        reject: message.reject,
        context: match &message.context[..] {
            [] => 0,
            TRANSFER_CONTEXT => 1,
            read => read_number(read),
        },
    }
}
