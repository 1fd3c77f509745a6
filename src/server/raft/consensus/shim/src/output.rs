//! Turns the output of raft-rs into work for the owner, and holds back the messages that must wait
//! for a write.

use std::collections::VecDeque;

use raft::RawNode;
use raft::eraftpb::Message;

use crate::log::{Log, to_outline};
use crate::message::{read_number, to_header};
use crate::types::{Array, ConfirmedRead, Outgoing, Outline, Position, Work};

/// A write is identified by the number of the `raft::Ready` that asked for it.
#[derive(Default)]
pub struct Output {
    last_write: u64,
    /// The last write that changed the term or the vote.
    last_vote_write: u64,
    durable_write: u64,
    /// The term and the vote as of `last_write`.
    term_and_vote: (u64, u64),
    /// Messages with the write that they wait for, oldest first.
    held: VecDeque<(u64, Vec<Message>)>,
    sendable: Vec<Message>,

    // The arrays of the latest `Work` point into these buffers.
    entries: Vec<Outline>,
    messages: Vec<Outgoing>,
    message_entries: Vec<Outline>,
    reads: Vec<ConfirmedRead>,
}

impl Output {
    pub fn new(term: u64, vote: u64) -> Self {
        Self { term_and_vote: (term, vote), ..Self::default() }
    }

    pub fn is_write_pending(&self) -> bool {
        self.last_write > self.durable_write
    }

    pub fn has_work(&self, raw: &RawNode<Log>) -> bool {
        !self.sendable.is_empty() || raw.has_ready()
    }

    /// Returns the pending work. Its arrays are valid until the next call.
    pub fn take(&mut self, raw: &mut RawNode<Log>) -> Work {
        self.entries.clear();
        self.reads.clear();
        let (number, snapshot) =
            if raw.has_ready() { self.collect(raw) } else { Default::default() };
        self.flatten_messages();
        Work {
            number,
            snapshot,
            entries: Array::new(&self.entries),
            messages: Array::new(&self.messages),
            message_entries: Array::new(&self.message_entries),
            reads: Array::new(&self.reads),
        }
    }

    /// Records that the writes up to `number` are durable, and releases their messages.
    pub fn confirm(&mut self, raw: &mut RawNode<Log>, number: u64) {
        assert!(number <= self.last_write, "write {number} was confirmed but never requested");
        raw.on_persist_ready(number);
        self.durable_write = self.durable_write.max(number);
        let released = self.held.partition_point(|(write, _)| *write <= number);
        self.sendable.extend(self.held.drain(..released).flat_map(|(_, messages)| messages));
    }

    /// Takes one `raft::Ready`. Returns the number of its write, or 0, and its snapshot.
    fn collect(&mut self, raw: &mut RawNode<Log>) -> (u64, Position) {
        let mut ready = raw.ready();
        let number = ready.number();
        let write = if ready.must_sync() { number } else { 0 };
        self.last_write = self.last_write.max(write);
        let term_and_vote = (raw.raft.term, raw.raft.vote);
        if term_and_vote != self.term_and_vote {
            self.term_and_vote = term_and_vote;
            self.last_vote_write = number;
        }

        // raft-rs lets a leader send without waiting. A sole voter becomes the leader before its
        // term and vote are durable, so its messages must wait too (rule 3).
        self.queue(ready.take_messages(), self.last_vote_write);
        self.queue(ready.take_persisted_messages(), self.last_write);

        let metadata = ready.snapshot().get_metadata();
        let snapshot = Position { index: metadata.index, term: metadata.term };
        if snapshot.index != 0 {
            raw.mut_store().reset(snapshot);
        }
        self.entries.extend(ready.entries().iter().map(to_outline));
        raw.mut_store().append(&self.entries);
        self.reads.extend(ready.read_states().iter().map(|read| ConfirmedRead {
            number: read_number(&read.request_ctx),
            index: read.index,
        }));

        raw.advance_append_async(ready);
        if !self.is_write_pending() {
            // raft-rs keeps a record of each `Ready` until it is confirmed.
            raw.on_persist_ready(number);
        }
        (write, snapshot)
    }

    /// Queues messages that must not leave before `write` is durable.
    fn queue(&mut self, mut messages: Vec<Message>, write: u64) {
        if write <= self.durable_write {
            self.sendable.append(&mut messages);
        } else if !messages.is_empty() {
            // Waiting for the last write instead of `write` keeps the queue sorted.
            self.held.push_back((self.last_write, messages));
        }
    }

    fn flatten_messages(&mut self) {
        self.messages.clear();
        self.message_entries.clear();
        // raft-rs visits its peers in the order of a hash table (rule 8).
        self.sendable.sort_by_key(|message| message.to);
        for message in self.sendable.drain(..) {
            let entry_count = message.entries.len();
            self.messages.push(Outgoing { header: to_header(&message), entry_count });
            self.message_entries.extend(message.entries.iter().map(to_outline));
        }
    }
}
