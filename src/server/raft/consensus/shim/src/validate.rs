//! Recognises the input that no correct peer sends, because raft-rs can panic on it (rule 13).

use raft::eraftpb::MessageType;
use raft::{Raft, StateRole};

use crate::log::Log;
use crate::message::type_of;
use crate::types::{Header, Member, Outline, Position, StepResult};

/// No cluster reaches this term or index. Below it, the arithmetic of raft-rs cannot overflow.
const NUMBER_MAX: u64 = 1 << 62;

/// Returns the type of a message that raft-rs can process, or the reason to drop the message.
pub fn check_message(
    raft: &Raft<Log>,
    header: &Header,
    entries: &[Outline],
) -> Result<MessageType, StepResult> {
    let msg_type = type_of(header).ok_or(StepResult::Invalid)?;
    require(header.to == raft.id && is_valid_sender(raft, header.from, header.term))?;
    require(is_well_formed(msg_type, header, entries))?;
    if header.term < raft.term {
        return Ok(msg_type); // raft-rs does not compare an outdated message with its log.
    }
    let last_index = raft.raft_log.last_index();
    match msg_type {
        MessageType::MsgAppend => {
            require(may_be_leader(raft, header.from, header.term))?;
            require(agrees_with_committed(raft, header.index, header.log_term))?;
            require(entries.iter().all(|e| agrees_with_committed(raft, e.index, e.term)))?;
        }
        MessageType::MsgHeartbeat => {
            require(may_be_leader(raft, header.from, header.term))?;
            // A leader sends no commit index beyond the entries that this node has acknowledged.
            if header.commit > last_index {
                return Err(StepResult::LogLost);
            }
        }
        MessageType::MsgTimeoutNow => require(may_be_leader(raft, header.from, header.term))?,
        MessageType::MsgAppendResponse => {
            let is_leader = raft.state == StateRole::Leader && header.term == raft.term;
            let is_member = raft.prs().get(header.from).is_some();
            require(!(is_leader && is_member) || header.index <= last_index)?;
        }
        _ => {}
    }
    Ok(msg_type)
}

/// Returns true if a correct leader can have sent this snapshot.
pub fn is_valid_snapshot(
    raft: &Raft<Log>,
    leader: u64,
    term: u64,
    position: Position,
    members: &[Member],
) -> bool {
    let is_unique = |id| members.iter().filter(|member| member.id == id).count() == 1;
    is_valid_sender(raft, leader, term)
        && may_be_leader(raft, leader, term)
        && is_valid_position(position.index, position.term, term)
        && agrees_with_committed(raft, position.index, position.term)
        && members.iter().any(|member| member.voter)
        && members.iter().all(|member| member.id != 0 && is_unique(member.id))
}

fn require(condition: bool) -> Result<(), StepResult> {
    if condition { Ok(()) } else { Err(StepResult::Invalid) }
}

/// Checks the sender and its term. raft-rs would treat a message of term 0 as a local one.
fn is_valid_sender(raft: &Raft<Log>, from: u64, term: u64) -> bool {
    from != 0 && from != raft.id && (1..NUMBER_MAX).contains(&term)
}

/// Checks a position in the log of a voter. Every cluster starts from a snapshot, so neither number
/// is 0. raft-rs would let the term 0 match every index outside its log.
fn is_valid_position(index: u64, log_term: u64, sender_term: u64) -> bool {
    (1..NUMBER_MAX).contains(&index) && (1..=sender_term).contains(&log_term)
}

/// Checks the properties of a message that do not depend on the receiver's state.
fn is_well_formed(msg_type: MessageType, header: &Header, entries: &[Outline]) -> bool {
    let context_max = match msg_type {
        MessageType::MsgHeartbeat | MessageType::MsgHeartbeatResponse => u64::MAX,
        MessageType::MsgRequestVote => 1,
        _ => 0,
    };
    if header.context > context_max || (msg_type != MessageType::MsgAppend && !entries.is_empty()) {
        return false;
    }
    match msg_type {
        MessageType::MsgAppend | MessageType::MsgRequestVote | MessageType::MsgRequestPreVote => {
            is_valid_position(header.index, header.log_term, header.term)
                && are_consecutive(header, entries)
        }
        MessageType::MsgAppendResponse => header.reject_hint <= header.index,
        MessageType::MsgSnapshot => false,
        _ => true,
    }
}

/// Returns true if the entries continue the log at the message's position.
fn are_consecutive(header: &Header, entries: &[Outline]) -> bool {
    let mut previous = Position { index: header.index, term: header.log_term };
    entries.iter().all(|entry| {
        let follows = entry.index == previous.index + 1
            && (previous.term..=header.term).contains(&entry.term);
        previous = Position { index: entry.index, term: entry.term };
        follows && entry.kind <= Outline::MEMBERS
    })
}

/// Returns false if this node knows another leader of `term`, which may be the node itself.
fn may_be_leader(raft: &Raft<Log>, node: u64, term: u64) -> bool {
    term != raft.term || raft.leader_id == 0 || raft.leader_id == node
}

/// Returns false if this node has committed an entry of another term at `index`.
fn agrees_with_committed(raft: &Raft<Log>, index: u64, term: u64) -> bool {
    let log = &raft.raft_log;
    index > log.committed || index + 1 < log.first_index() || log.match_term(index, term)
}
