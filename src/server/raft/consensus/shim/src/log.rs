//! The outline of the log, which raft-rs reads as its `Storage`.

use std::collections::VecDeque;
use std::sync::LazyLock;

use bytes::Bytes;
use raft::eraftpb::{Entry, EntryType, Snapshot};
use raft::{GetEntriesContext, RaftState, Storage, StorageError};

use crate::types::{Outline, Position};

/// The limit for the entries of one message. A larger entry travels alone.
pub const MESSAGE_BYTES_MAX: u32 = 1 << 20;

/// The bytes that an entry counts in addition to its payload, so that empty entries reach a limit.
const ENTRY_OVERHEAD_BYTES: u64 = 16;

/// The substitute for every payload, which makes the limits of raft-rs count bytes. Nothing reads
/// it. A longer one would make no difference, because this one already fills a message.
static ZEROS: LazyLock<Vec<u8>> = LazyLock::new(|| vec![0; MESSAGE_BYTES_MAX as usize]);

/// Converts an outline to an entry. If the length of the entry's data is not the size of the
/// payload, the entry's context stores that size.
pub fn to_entry(outline: &Outline) -> Entry {
    let mut entry = Entry { index: outline.index, term: outline.term, ..Entry::default() };
    if outline.kind == Outline::MEMBERS {
        // raft-rs parses the data of this type. Empty data is a valid change that names no node.
        entry.entry_type = EntryType::EntryConfChange;
    } else {
        entry.data = Bytes::from_static(&ZEROS[..outline.size.min(MESSAGE_BYTES_MAX) as usize]);
    }
    if entry.data.len() != outline.size as usize {
        entry.context = Bytes::copy_from_slice(&outline.size.to_le_bytes());
    }
    entry
}

pub fn to_outline(entry: &Entry) -> Outline {
    let size = entry.context[..].try_into().map_or(entry.data.len() as u32, u32::from_le_bytes);
    let is_data = entry.entry_type == EntryType::EntryNormal;
    let kind = if is_data { Outline::DATA } else { Outline::MEMBERS };
    Outline { index: entry.index, term: entry.term, size, kind }
}

/// Returns a snapshot that has a position, but no members and no data.
pub fn snapshot_at(position: Position) -> Snapshot {
    let mut snapshot = Snapshot::default();
    snapshot.mut_metadata().index = position.index;
    snapshot.mut_metadata().term = position.term;
    snapshot
}

/// The entries that the owner has stored or has been asked to store.
pub struct Log {
    initial_state: RaftState,
    base: Position,
    entries: VecDeque<Outline>,
    /// The highest index that the owner has reported as applied.
    pub applied: u64,
}

impl Log {
    pub fn new(initial_state: RaftState, base: Position, log: &[Outline], applied: u64) -> Self {
        Self { initial_state, base, entries: log.iter().copied().collect(), applied }
    }

    /// Appends consecutive entries, which replace any entries from the first of their indexes on.
    pub fn append(&mut self, entries: &[Outline]) {
        if let Some(first) = entries.first() {
            self.entries.truncate(self.offset(first.index));
            self.entries.extend(entries);
        }
    }

    /// Replaces the whole log with a snapshot.
    pub fn reset(&mut self, base: Position) {
        self.base = base;
        self.entries.clear();
    }

    /// Forgets the entries up to `index`.
    pub fn compact(&mut self, index: u64) {
        if index > self.base.index {
            assert!(index <= self.applied, "cannot compact entry {index}, which is not applied");
            let offset = self.offset(index);
            self.base = Position { index, term: self.entries[offset].term };
            self.entries.drain(..=offset);
        }
    }

    fn offset(&self, index: u64) -> usize {
        (index - self.base.index - 1) as usize
    }
}

impl Storage for Log {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(self.initial_state.clone())
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low <= self.base.index {
            return Err(StorageError::Compacted.into());
        }
        let bytes_max = max_size.into().unwrap_or(u64::MAX);
        let outlines = self.entries.range(self.offset(low)..self.offset(high));
        let mut bytes = 0;
        let fitting = outlines.clone().take_while(|outline| {
            bytes += u64::from(outline.size) + ENTRY_OVERHEAD_BYTES;
            bytes <= bytes_max
        });
        Ok(outlines.take(fitting.count().max(1)).map(to_entry).collect())
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        if index < self.base.index {
            return Err(StorageError::Compacted.into());
        }
        if index == self.base.index {
            return Ok(self.base.term);
        }
        let outline = self.entries.get(self.offset(index)).ok_or(StorageError::Unavailable)?;
        Ok(outline.term)
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.base.index + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.base.index + self.entries.len() as u64)
    }

    /// Returns a placeholder at the applied index. The message that contains it only tells the
    /// owner that a follower needs a snapshot at this index or a later one.
    fn snapshot(&self, _request_index: u64, _to: u64) -> raft::Result<Snapshot> {
        Ok(snapshot_at(Position { index: self.applied, term: self.term(self.applied)? }))
    }
}
