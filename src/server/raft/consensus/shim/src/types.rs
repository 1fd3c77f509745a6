//! The plain structs that cross the C interface. `../shim.h` declares the same layouts, and both
//! files assert their sizes.

use raft::eraftpb::ConfState;

/// A borrowed array.
#[repr(C)]
pub struct Array<T> {
    data: *const T,
    size: usize,
}

impl<T> Array<T> {
    pub fn new(items: &[T]) -> Self {
        Self { data: items.as_ptr(), size: items.len() }
    }

    /// Returns the items.
    ///
    /// # Safety
    ///
    /// Unless `size` is 0, `data` must point to `size` items that stay unchanged during the borrow.
    pub unsafe fn items(&self) -> &[T] {
        if self.size == 0 {
            return &[]; // An empty C++ container may have a null pointer.
        }
        // SAFETY: The caller guarantees that the items exist and do not change.
        unsafe { std::slice::from_raw_parts(self.data, self.size) }
    }
}

#[repr(C)]
#[derive(Clone, Copy, Default)]
pub struct Position {
    pub index: u64,
    pub term: u64,
}

/// A log entry without its payload.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct Outline {
    pub index: u64,
    pub term: u64,
    pub size: u32,
    /// `DATA` or `MEMBERS`. This is not an enum, because a peer can send any value.
    pub kind: u8,
}

impl Outline {
    pub const DATA: u8 = 0;
    pub const MEMBERS: u8 = 1;
}

#[repr(C)]
pub struct Member {
    pub id: u64,
    pub voter: bool,
}

pub fn conf_state(members: &[Member]) -> ConfState {
    let ids = |voter| members.iter().filter(move |m| m.voter == voter).map(|m| m.id);
    (ids(true), ids(false)).into()
}

/// The fields of a message, without its entries.
#[repr(C)]
pub struct Header {
    pub from: u64,
    pub to: u64,
    pub term: u64,
    pub log_term: u64,
    pub index: u64,
    pub commit: u64,
    pub commit_term: u64,
    pub reject_hint: u64,
    pub context: u64,
    /// A value of `RaftMessage::Type`, or any other value if the peer is faulty.
    pub kind: u8,
    pub reject: bool,
}

#[repr(C)]
pub struct Outgoing {
    pub header: Header,
    pub entry_count: usize,
}

#[repr(C)]
pub struct ConfirmedRead {
    pub number: u64,
    pub index: u64,
}

#[repr(C)]
pub struct Options {
    pub id: u64,
    pub seed: u64,
    pub election_ticks: usize,
    pub heartbeat_ticks: usize,
    pub term: u64,
    pub vote: u64,
    pub base: Position,
    pub commit: u64,
    pub applied: u64,
}

/// The work for the owner. The arrays belong to the node.
#[repr(C)]
pub struct Work {
    pub number: u64,
    /// The index is 0 if there is no snapshot.
    pub snapshot: Position,
    pub entries: Array<Outline>,
    pub messages: Array<Outgoing>,
    /// The entries of all messages, in the order of the messages.
    pub message_entries: Array<Outline>,
    pub reads: Array<ConfirmedRead>,
}

#[repr(u8)]
pub enum Role {
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

#[repr(C)]
pub struct State {
    pub role: Role,
    pub term: u64,
    pub vote: u64,
    pub leader: u64,
    pub commit: u64,
    pub apply_to: u64,
    pub last_index: u64,
    pub transferee: u64,
    pub change_pending: bool,
}

#[repr(u8)]
pub enum StepResult {
    Accepted,
    Invalid,
    LogLost,
}

#[repr(u8)]
#[allow(dead_code, reason = "only C++ constructs the values")]
pub enum Change {
    MakeVoter,
    MakeLearner,
    Remove,
}

#[repr(u8)]
#[allow(dead_code, reason = "only C++ constructs the values")]
pub enum Report {
    SnapshotDone,
    SnapshotFailed,
    Unreachable,
}

const _: () = {
    assert!(size_of::<Outline>() == 24 && size_of::<Member>() == 16);
    assert!(size_of::<Header>() == 80 && size_of::<Outgoing>() == 88);
    assert!(size_of::<Options>() == 80 && size_of::<Work>() == 88 && size_of::<State>() == 72);
};
