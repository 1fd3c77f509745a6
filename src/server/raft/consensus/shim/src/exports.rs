//! The functions that `../shim.h` declares.
//!
//! The caller passes a node from `beachdb_raft_open` that it has not closed, uses it on one thread
//! at a time, and passes valid references. Every exported name starts with `beachdb_raft_`, so it
//! collides with no other symbol.

use std::mem::MaybeUninit;

use crate::node::Node;
use crate::types::{
    Array, Change, Header, Member, Options, Outline, Position, Report, State, StepResult, Work,
};

/// # Safety
///
/// Both arrays must be valid during the call.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn beachdb_raft_open(
    options: &Options,
    log: Array<Outline>,
    members: Array<Member>,
) -> Box<Node> {
    // SAFETY: The caller guarantees that the arrays are valid, and the node copies them.
    let (log, members) = unsafe { (log.items(), members.items()) };
    Box::new(Node::new(options, log, members))
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_close(node: Box<Node>) {
    drop(node);
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_state(node: &Node, state: &mut MaybeUninit<State>) {
    state.write(node.state());
}

/// # Safety
///
/// `entries` must be valid during the call.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn beachdb_raft_step(
    node: &mut Node,
    header: &Header,
    entries: Array<Outline>,
) -> StepResult {
    // SAFETY: The caller guarantees that the array is valid, and the node copies it.
    node.step(header, unsafe { entries.items() })
}

/// # Safety
///
/// `members` must be valid during the call.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn beachdb_raft_step_snapshot(
    node: &mut Node,
    leader: u64,
    term: u64,
    position: &Position,
    members: Array<Member>,
) {
    // SAFETY: The caller guarantees that the array is valid, and the node copies it.
    node.step_snapshot(leader, term, *position, unsafe { members.items() });
}

/// # Safety
///
/// `sizes` must be valid during the call.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn beachdb_raft_propose(
    node: &mut Node,
    kind: u8,
    sizes: Array<u32>,
) -> bool {
    // SAFETY: The caller guarantees that the array is valid, and the node copies it.
    node.propose(kind, unsafe { sizes.items() })
}

/// Fills `ready` and returns true if there is work. The arrays are valid until the next call.
#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_take_ready(node: &mut Node, ready: &mut MaybeUninit<Work>) -> bool {
    node.take_ready().map(|work| ready.write(work)).is_some()
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_matched(node: &Node, member: u64) -> u64 {
    node.matched(member)
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_allow_campaign(node: &mut Node, allowed: bool) {
    node.allow_campaign(allowed);
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_tick(node: &mut Node) {
    node.tick();
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_campaign_if_alone(node: &mut Node) {
    node.campaign_if_alone();
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_campaign_if_leaderless(node: &mut Node) {
    node.campaign_if_leaderless();
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_read(node: &mut Node, number: u64) {
    node.read(number);
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_ping(node: &mut Node) {
    node.ping();
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_transfer(node: &mut Node, to: u64) {
    node.transfer(to);
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_report(node: &mut Node, peer: u64, report: Report) {
    node.report(peer, report);
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_persisted(node: &mut Node, number: u64) {
    node.persisted(number);
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_apply_change(node: &mut Node, change: Change, member: u64) {
    node.apply_change(change, member);
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_applied(node: &mut Node, index: u64) {
    node.applied(index);
}

#[unsafe(no_mangle)]
pub extern "C" fn beachdb_raft_compact(node: &mut Node, index: u64) {
    node.compact(index);
}
