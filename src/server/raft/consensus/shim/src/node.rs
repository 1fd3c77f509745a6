//! One Raft node: raft-rs and the guards around it. `../core.h` documents the public functions.

use raft::eraftpb::{ConfChange, ConfChangeType, HardState, Message, MessageType};
use raft::{Config, RaftState, RawNode, ReadOnlyOption, SnapshotStatus, StateRole};

use crate::log::{Log, MESSAGE_BYTES_MAX, snapshot_at, to_entry};
use crate::message::to_message;
use crate::output::Output;
use crate::timeout::ElectionTimeout;
use crate::types::{
    Change, Header, Member, Options, Outline, Position, Report, Role, State, StepResult, Work,
    conf_state,
};
use crate::validate::{check_message, is_valid_snapshot};

const MESSAGES_IN_FLIGHT_MAX: usize = 64;

pub struct Node {
    raw: RawNode<Log>,
    output: Output,
    timeout: ElectionTimeout,
    campaign_allowed: bool,
    apply_to: u64,
}

impl Node {
    pub fn new(options: &Options, log: &[Outline], members: &[Member]) -> Self {
        let config = Config {
            id: options.id,
            election_tick: options.election_ticks,
            heartbeat_tick: options.heartbeat_ticks,
            applied: options.applied,
            pre_vote: true,
            check_quorum: true,
            skip_bcast_commit: true,
            read_only_option: ReadOnlyOption::Safe,
            max_size_per_msg: MESSAGE_BYTES_MAX.into(),
            max_inflight_msgs: MESSAGES_IN_FLIGHT_MAX,
            // The shim ignores the committed entries of a `Ready`, so this only limits memory.
            max_committed_size_per_ready: MESSAGE_BYTES_MAX.into(),
            // With this option, raft-rs panics when messages are lost and reordered.
            batch_append: false,
            ..Config::default()
        };
        let Options { term, vote, commit, applied, .. } = *options;
        let hard_state = HardState { term, vote, commit, ..HardState::default() };
        let initial_state = RaftState::new(hard_state, conf_state(members));
        let log = Log::new(initial_state, options.base, log, applied);
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        Self {
            raw: RawNode::new(&config, log, &logger).expect("the options of the core are invalid"),
            output: Output::new(term, vote),
            timeout: ElectionTimeout::new(options.seed, options.election_ticks),
            campaign_allowed: true,
            apply_to: applied,
        }
    }

    pub fn state(&self) -> State {
        let raft = &self.raw.raft;
        State {
            role: match raft.state {
                StateRole::Follower => Role::Follower,
                StateRole::PreCandidate => Role::PreCandidate,
                StateRole::Candidate => Role::Candidate,
                StateRole::Leader => Role::Leader,
            },
            term: raft.term,
            vote: raft.vote,
            leader: raft.leader_id,
            commit: raft.raft_log.committed,
            apply_to: self.apply_to,
            last_index: raft.raft_log.last_index(),
            transferee: raft.lead_transferee.unwrap_or(0),
            change_pending: self.is_leader() && raft.has_pending_conf(),
        }
    }

    pub fn allow_campaign(&mut self, allowed: bool) {
        self.campaign_allowed = allowed;
        if !allowed && !self.is_leader() {
            self.step_down();
        }
    }

    pub fn tick(&mut self) {
        let timeout = self.timeout.for_tick(self.raw.raft.election_elapsed);
        if self.is_leader() || self.may_campaign() {
            // raft-rs draws its own timeout, without a seed, at every change of role (rule 8).
            self.raw.raft.set_randomized_election_timeout(timeout);
            self.raw.tick();
        } else {
            // Time must still pass, because a node refuses to vote while its leader seems alive.
            self.raw.raft.election_elapsed += 1;
        }
    }

    pub fn step(&mut self, header: &Header, entries: &[Outline]) -> StepResult {
        match check_message(&self.raw.raft, header, entries) {
            Err(result) => return result,
            Ok(MessageType::MsgTimeoutNow) if !self.may_campaign() => {}
            Ok(msg_type) => self.deliver(to_message(msg_type, header, entries)),
        }
        StepResult::Accepted
    }

    pub fn step_snapshot(&mut self, from: u64, term: u64, position: Position, members: &[Member]) {
        if is_valid_snapshot(&self.raw.raft, from, term, position, members) {
            let mut snapshot = snapshot_at(position);
            snapshot.mut_metadata().set_conf_state(conf_state(members));
            let (msg_type, to) = (MessageType::MsgSnapshot, self.raw.raft.id);
            let mut message = Message { msg_type, from, to, term, ..Message::default() };
            message.set_snapshot(snapshot);
            self.deliver(message);
        }
    }

    pub fn campaign_if_alone(&mut self) {
        let raft = &self.raw.raft;
        if raft.promotable() && raft.prs().is_singleton() && self.may_campaign() {
            self.raw.campaign().expect("raft-rs never refuses a campaign with an error");
        }
    }

    pub fn campaign_if_leaderless(&mut self) {
        let raft = &self.raw.raft;
        let is_waiting = raft.leader_id == raft::INVALID_ID && raft.state != StateRole::Candidate;
        if raft.promotable() && is_waiting && self.may_campaign() {
            self.raw.campaign().expect("raft-rs never refuses a campaign with an error");
        }
    }

    pub fn propose(&mut self, kind: u8, sizes: &[u32]) -> bool {
        let raft = &self.raw.raft;
        // raft-rs would silently turn a second pending change into an empty entry (rule 4).
        let is_second_change = kind == Outline::MEMBERS && raft.has_pending_conf();
        if !self.is_leader() || raft.lead_transferee.is_some() || is_second_change {
            return false;
        }
        if sizes.is_empty() {
            return true;
        }
        let entry = |&size| to_entry(&Outline { index: 0, term: 0, size, kind });
        let message = Message {
            msg_type: MessageType::MsgPropose,
            from: raft.id,
            entries: sizes.iter().map(entry).collect(),
            ..Message::default()
        };
        self.raw.raft.step(message).is_ok()
    }

    pub fn read(&mut self, number: u64) {
        if self.is_leader() {
            self.raw.read_index(number.to_le_bytes().to_vec());
        }
    }

    pub fn ping(&mut self) {
        self.raw.ping();
    }

    pub fn transfer(&mut self, to: u64) {
        if self.is_leader() {
            self.raw.transfer_leader(to);
        }
    }

    pub fn report(&mut self, peer: u64, report: Report) {
        match report {
            Report::SnapshotDone => self.raw.report_snapshot(peer, SnapshotStatus::Finish),
            Report::SnapshotFailed => self.raw.report_snapshot(peer, SnapshotStatus::Failure),
            Report::Unreachable => self.raw.report_unreachable(peer),
        }
    }

    /// Returns the pending work, if any. Its arrays are valid until the next call.
    pub fn take_ready(&mut self) -> Option<Work> {
        let previous = self.apply_to;
        // Until a snapshot is durable, `persisted` refers to the log that the snapshot replaces.
        if !self.is_snapshot_unsynced() {
            let log = &self.raw.raft.raft_log;
            self.apply_to = log.committed.min(log.persisted);
        }
        let has_work = self.apply_to != previous || self.output.has_work(&self.raw);
        has_work.then(|| self.output.take(&mut self.raw))
    }

    pub fn persisted(&mut self, number: u64) {
        self.output.confirm(&mut self.raw, number);
        self.advance_applied();
    }

    pub fn apply_change(&mut self, change: Change, node_id: u64) {
        if self.is_snapshot_unsynced() {
            return; // The change precedes the snapshot, whose members are already in effect.
        }
        let change_type = match change {
            Change::MakeVoter => ConfChangeType::AddNode,
            Change::MakeLearner => ConfChangeType::AddLearnerNode,
            Change::Remove => ConfChangeType::RemoveNode,
        };
        let change = ConfChange { change_type, node_id, ..ConfChange::default() };
        self.raw.apply_conf_change(&change).expect("a membership change must leave a voter");
        // raft-rs would let a removed leader continue, and confirm stale reads (rule 6).
        if !self.raw.raft.promotable() {
            self.step_down();
        }
    }

    pub fn applied(&mut self, index: u64) {
        let log = &mut self.raw.raft.raft_log;
        assert!(index <= log.committed, "entry {index} was applied but is not committed");
        log.store.applied = log.store.applied.max(index);
        self.advance_applied();
    }

    pub fn compact(&mut self, index: u64) {
        self.raw.mut_store().compact(index);
    }

    pub fn matched(&self, member: u64) -> u64 {
        match self.raw.raft.prs().get(member) {
            Some(progress) if self.is_leader() => progress.matched,
            _ => 0,
        }
    }

    fn is_leader(&self) -> bool {
        self.raw.raft.state == StateRole::Leader
    }

    fn is_snapshot_unsynced(&self) -> bool {
        let log = &self.raw.raft.raft_log;
        log.persisted + 1 < log.first_index()
    }

    /// raft-rs panics if it campaigns with an unsynced log or an unfinished snapshot (rule 7).
    fn may_campaign(&self) -> bool {
        let log = &self.raw.raft.raft_log;
        let is_synced = log.persisted == log.last_index() && !self.output.is_write_pending();
        let is_snapshot_applied = log.applied + 1 >= log.first_index();
        self.campaign_allowed && is_synced && is_snapshot_applied
    }

    /// Makes a leader or a candidate a follower in the same term.
    fn step_down(&mut self) {
        let raft = &mut self.raw.raft;
        if raft.state != StateRole::Follower {
            raft.become_follower(raft.term, raft::INVALID_ID);
        }
    }

    fn deliver(&mut self, message: Message) {
        match self.raw.step(message) {
            // A node that was removed can still answer an earlier request.
            Ok(()) | Err(raft::Error::StepPeerNotFound) => {}
            Err(error) => panic!("raft-rs refused a valid message: {error}"),
        }
    }

    /// Passes the applied index to raft-rs, which accepts it only once it is durable. The owner may
    /// report a snapshot as applied before it confirms the snapshot's write.
    fn advance_applied(&mut self) {
        let log = &self.raw.raft.raft_log;
        let applied = log.store.applied;
        if applied > log.applied && applied <= log.persisted {
            self.raw.advance_apply_to(applied);
        }
    }
}
