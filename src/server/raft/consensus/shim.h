// The C interface of the Rust crate in shim/. Only core.cc uses it. shim/src/types.rs defines the
// same layouts, including those of the types from core.h and ids.h that appear here.
#pragma once

#include <cstddef>
#include <cstdint>

#include "consensus/core.h"
#include "server_base/ids.h"

namespace beachdb::cluster::shim {

// A borrowed array.
template <typename T>
struct Array {
  const T* data;
  std::size_t size;
};

struct Member {
  NodeId id;
  bool voter;
};

// The fields of a RaftMessage, without its entries.
struct Header {
  NodeId from;
  NodeId to;
  std::uint64_t term;
  std::uint64_t log_term;
  std::uint64_t index;
  std::uint64_t commit;
  std::uint64_t commit_term;
  std::uint64_t reject_hint;
  std::uint64_t context;
  RaftMessage::Type type;
  bool reject;
};

struct Outgoing {
  Header header;
  std::size_t entry_count;
};

struct Options {
  NodeId id;
  std::uint64_t seed;
  std::size_t election_ticks;
  std::size_t heartbeat_ticks;
  std::uint64_t term;
  NodeId vote;
  LogPosition base;
  std::uint64_t commit;
  std::uint64_t applied;
};

// The arrays belong to the node, and are valid until the next call of beachdb_raft_take_ready.
struct Work {
  std::uint64_t number;
  LogPosition snapshot;  // The index is 0 if there is no snapshot.
  Array<EntryOutline> entries;
  Array<Outgoing> messages;
  Array<EntryOutline> message_entries;  // of all messages, in the order of the messages
  Array<Ready::ConfirmedRead> reads;
};

static_assert(sizeof(EntryOutline) == 24 && sizeof(Member) == 16);
static_assert(sizeof(Header) == 80 && sizeof(Outgoing) == 88);
static_assert(sizeof(Options) == 80 && sizeof(Work) == 88 && sizeof(CoreState) == 72);

extern "C" {
Node* beachdb_raft_open(const Options* options, Array<EntryOutline> log, Array<Member> members);
void beachdb_raft_close(Node* node);
void beachdb_raft_state(const Node* node, CoreState* state);
void beachdb_raft_allow_campaign(Node* node, bool allowed);
void beachdb_raft_tick(Node* node);
Core::StepResult beachdb_raft_step(Node* node, const Header* header, Array<EntryOutline> entries);
void beachdb_raft_step_snapshot(Node* node, NodeId leader, std::uint64_t term,
                                const LogPosition* position, Array<Member> members);
void beachdb_raft_campaign_if_alone(Node* node);
void beachdb_raft_campaign_if_leaderless(Node* node);
bool beachdb_raft_propose(Node* node, EntryKind kind, Array<std::uint32_t> sizes);
void beachdb_raft_read(Node* node, std::uint64_t number);
void beachdb_raft_ping(Node* node);
void beachdb_raft_transfer(Node* node, NodeId to);
void beachdb_raft_report(Node* node, NodeId peer, Core::Report report);
bool beachdb_raft_take_ready(Node* node, Work* work);
void beachdb_raft_persisted(Node* node, std::uint64_t number);
void beachdb_raft_apply_change(Node* node, Core::Change change, NodeId member);
void beachdb_raft_applied(Node* node, std::uint64_t index);
void beachdb_raft_compact(Node* node, std::uint64_t index);
std::uint64_t beachdb_raft_matched(const Node* node, NodeId member);
}

}  // namespace beachdb::cluster::shim
