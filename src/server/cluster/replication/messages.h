// The messages that nodes exchange over their links. A message is its position in PeerMessage as a
// varint, followed by its fields (see server_base/codec.h). docs/internals/formats/peer-protocol.md
// specifies them. The views of a decoded message point into its bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "consensus/core.h"
#include "protocol/reply.h"
#include "raft_store/entry.h"
#include "replication/shards/shard_frame.h"
#include "replication/time/cluster_clock.h"
#include "server_base/cache_report.h"
#include "server_base/client_round.h"
#include "server_base/cluster_control.h"
#include "server_base/name_filter.h"
#include "service/command_spec.h"
#include "service/notify/remote_subscribers.h"
#include "service/write/wait.h"

namespace beachdb::cluster {

// A message of the consensus core. It omits the sender and the receiver, which the link identifies.
struct RaftFrame {
  // The indexes of the entries follow from `header.index`.
  struct Item {
    std::uint64_t term = 0;
    EntryKind kind = EntryKind::kData;
    std::string_view payload;

    static void Fields(auto& self, auto& visit) { visit(self.term, self.kind, self.payload); }
  };

  RaftMessage header;
  std::vector<Item> entries = {};

  static void Fields(auto& self, auto& visit) {
    auto& header = self.header;
    visit(header.type, header.term, header.log_term, header.index, header.commit,
          header.commit_term, header.reject_hint, header.context, header.reject, self.entries);
  }
};

// Tells a member that the leader's log no longer reaches back far enough for it.
struct SnapshotOffer {
  std::uint64_t term = 0;
  std::uint64_t log_base = 0;   // A member that has the entries up to here needs no snapshot.
  std::uint64_t index_min = 0;  // A useful snapshot has at least this index.

  static void Fields(auto& self, auto& visit) { visit(self.term, self.log_base, self.index_min); }
};

// Asks the leader for the index that a linearizable read must wait for.
struct ReadRequest {
  std::uint64_t number = 0;

  static void Fields(auto& self, auto& visit) { visit(self.number); }
};

struct ReadReply {
  std::uint64_t number = 0;
  std::uint64_t index = 0;

  static void Fields(auto& self, auto& visit) { visit(self.number, self.index); }
};

// Asks the leader to add a node. A follower passes it on to the leader.
struct JoinRequest {
  NodeId node = 0;
  Addresses addresses;
  NodeId replaces = 0;  // see NodeIdentity::replaces

  static void Fields(auto& self, auto& visit) { visit(self.node, self.addresses, self.replaces); }
};

// Asks the leader for one step of an operator's request. The sender repeats it until it sees the
// effect, so the leader answers only if it refuses.
struct ChangeRequest {
  enum class What : std::uint8_t { kRemove, kTransfer, kCompare, kStepTime };

  std::uint64_t number = 0;
  What what = What::kCompare;
  NodeId node = 0;
  bool force = false;

  static void Fields(auto& self, auto& visit) {
    visit(self.number, self.what, self.node, self.force);
  }
};

struct ChangeRefusal {
  std::uint64_t number = 0;
  std::string reason;

  static void Fields(auto& self, auto& visit) { visit(self.number, self.reason); }
};

// Tells a node that it is not a member as of the leader's entry `index`.
struct NotMember {
  std::uint64_t index = 0;

  static void Fields(auto& self, auto& visit) { visit(self.index); }
};

struct SharedCursor {
  std::uint64_t cursor = 0;
  std::string_view key;

  static void Fields(auto& self, auto& visit) { visit(self.cursor, self.key); }
};

// The commands of one pipeline that have no reply yet. The leader runs them only in `term`.
struct Forward {
  struct Item {
    bool answered = false;  // If true, the only argument is the finished reply.
    std::uint32_t id = 0;
    std::uint8_t database = 0;
    std::uint32_t members = 0;
    std::uint64_t watch = 0;  // 0 if the command has no watch
    bool watch_is_new = false;
    bool watch_is_broken = false;
    std::vector<std::string_view> args = {};  // The keys have the prefix of their database.

    static void Fields(auto& self, auto& visit) {
      visit(self.answered, self.id, self.database, self.members, self.watch, self.watch_is_new,
            self.watch_is_broken, self.args);
    }
  };

  ForwardId id;
  std::uint64_t term = 0;
  protocol::Dialect dialect = protocol::Dialect::kResp2;
  // The name that the client has proved with a password or a certificate. It is empty otherwise.
  std::string_view user;
  bool by_password = false;
  std::vector<Item> commands = {};
  // The state of the first command's wait, if that command may block (see service/write/wait.h).
  struct Wait {
    service::WaitEnd end = service::WaitEnd::kNone;
    bool has_begun = false;
    std::string_view memo = {};

    static void Fields(auto& self, auto& visit) { visit(self.end, self.has_begun, self.memo); }
  };
  std::optional<Wait> wait = {};
  bool no_loop = false;   // If true, the log entry lists ForwardResult::own_keys.
  bool no_touch = false;  // This extension stands for CLIENT NO-TOUCH.
  // This extension asks for ForwardResult::details. It is true if they are to have the read keys.
  std::optional<bool> wants_details = {};

  static void Fields(auto& self, auto& visit) {
    visit(self.id, self.term, self.dialect, self.user, self.by_password, self.commands, self.wait,
          self.no_loop);
  }
};

// Asks the leader of `term` never to start any of the sender's forwards up to `last`.
struct Fence {
  std::uint64_t term = 0;
  ForwardId last;

  static void Fields(auto& self, auto& visit) { visit(self.term, self.last); }
};

// Says that any of those forwards that has written anything is recorded at or before `index`.
struct FenceReply {
  Fence fence;
  std::uint64_t index = 0;

  static void Fields(auto& self, auto& visit) { visit(self.fence, self.index); }
};

struct EndWatches {
  std::vector<std::uint64_t> watches;

  static void Fields(auto& self, auto& visit) { visit(self.watches); }
};

// Tells the sender of a forward that its first command has begun to wait on the leader.
struct WaitBegun {
  ForwardId id;
  std::string_view memo;

  static void Fields(auto& self, auto& visit) { visit(self.id, self.memo); }
};

// Asks the leader to end the wait of a forward. The leader answers with the forward's result.
struct EndWait {
  ForwardId id;
  service::WaitEnd why = service::WaitEnd::kTimeout;

  static void Fields(auto& self, auto& visit) { visit(self.id, self.why); }
};

// The readings of clocks in a HealthReport, apart from NodeReport::wall_ms.
struct ClockReport {
  std::uint64_t sent_at_ms = 0;  // on the sender's monotonic clock
  // The latest `sent_at_ms` of the receiver, plus the time for which the sender has held it, or 0.
  std::uint64_t echo_ms = 0;
  TimeEstimate estimate;
  bool keeps_time = false;  // The sender leads, and its estimate is the cluster's time.

  static void Fields(auto& self, auto& visit) {
    visit(self.sent_at_ms, self.echo_ms, self.estimate, self.keeps_time);
  }
};

// Carries a NodeReport, with the sender's health and clock.
struct HealthReport {
  NodeReport report;
  NodeHealth health;
  std::uint64_t recent_sync_nanos = 0;  // see RaftGroup::RecentSyncNanos
  ClockReport clock;

  static void Fields(auto& self, auto& visit) {
    visit(self.report, self.health, self.recent_sync_nanos, self.clock);
  }
};

// Asks the leader to log its time, unless an entry has at least this time.
struct TimeRequest {
  std::uint64_t time_ms = 0;

  static void Fields(auto& self, auto& visit) { visit(self.time_ms); }
};

// Tells a node which keys a committed turn has added to the watches of its clients. It is sent
// before the results of that turn's forwards.
struct WatchesBegun {
  std::uint64_t term = 0;
  std::uint64_t turn = 0;  // see Entry::number
  std::vector<WatchedKey> keys = {};

  static void Fields(auto& self, auto& visit) { visit(self.term, self.turn, self.keys); }
};

// Works like a heartbeat with this commit index, but gets no response.
struct CommitNotice {
  std::uint64_t term = 0;
  std::uint64_t index = 0;

  static void Fields(auto& self, auto& visit) { visit(self.term, self.index); }
};

// The state of a node that waits to form a cluster (see forming.h).
struct FormingState {
  std::uint64_t size = 0;  // the node's option cluster-size
  bool has_keys = false;
  Addresses addresses;
  // The sorted IDs of the nodes that would form the cluster. It is empty while one is missing.
  std::vector<NodeId> view = {};
  bool ready = false;  // The founder of `view` may create the cluster.

  static void Fields(auto& self, auto& visit) {
    visit(self.size, self.has_keys, self.addresses, self.view, self.ready);
  }
};

// Asks the leader whether the damaged member `node` may discard its data (see auto_rejoin.h).
struct RejoinRequest {
  NodeId node = 0;
  // The term and the index of the latest reply, or 0.
  std::uint64_t term = 0;
  std::uint64_t index = 0;

  static void Fields(auto& self, auto& visit) { visit(self.node, self.term, self.index); }
};

struct RejoinReply {
  std::uint64_t term = 0;
  std::uint64_t index = 0;  // an entry that did not exist when the first request arrived
  bool granted = false;
  std::string obstacle = {};  // why the request is not granted

  static void Fields(auto& self, auto& visit) {
    visit(self.term, self.index, self.granted, self.obstacle);
  }
};

// Asks the root's leader for a change that concerns sharding. It gets no answer, and the sender
// repeats it until it sees the effect.
struct ShardingChange {
  // The leader ignores the message unless the root has these settings. If it has none, the change
  // turns sharding on.
  std::optional<ShardingSettings> expected = {};
  ShardingSettings settings = {};
  bool empties_root = false;  // If true, the other fields are not used.

  static void Fields(auto& self, auto& visit) {
    visit(self.expected, self.settings, self.empties_root);
  }
};

// The names whose messages and writes an observer wants.
struct NameFilters {
  NameFilter channels;
  NameFilter shard_channels;
  NameFilter keys;  // without the prefixes of their databases

  static void Fields(auto& self, auto& visit) {
    visit(self.channels, self.shard_channels, self.keys);
  }
};

// Subscribes an observer to the digests of a replica, or renews its subscription.
struct Observe {
  std::uint64_t process = 0;                // see ForwardId
  std::uint64_t subscription = 0;           // A new number starts the digests again, after `index`.
  std::optional<std::uint64_t> index = {};  // the observer's position, if it has one
  bool wants_keys = false;                  // never changes within a subscription
  std::uint64_t received_bytes = 0;         // the size of this subscription's digests so far
  std::uint64_t barrier = 0;                // the observer's open barrier, or 0
  std::uint64_t wanted_time_ms = 0;         // see TimeRequest
  // This extension counts only in the first request of a subscription that reaches the source.
  // Without it, the observer gets all names.
  std::optional<NameFilters> filters = {};

  static void Fields(auto& self, auto& visit) {
    visit(self.process, self.subscription, self.index, self.wants_keys, self.received_bytes,
          self.barrier, self.wanted_time_ms);
  }
};

// The applied entries of a replica, reduced to what one observer needs (see digest_entry.h).
struct Digest {
  struct Item {
    std::uint64_t term = 0;
    std::string_view payload;

    static void Fields(auto& self, auto& visit) { visit(self.term, self.payload); }
  };
  struct Sealed {
    std::uint64_t index = 0;
    ShardNumber lower = 0;
    ShardNumber upper = 0;

    static void Fields(auto& self, auto& visit) { visit(self.index, self.lower, self.upper); }
  };

  std::uint64_t process = 0;
  std::uint64_t subscription = 0;
  // The digest covers the entries after `after`, up to the entry `index` of the term `term`. If
  // `after` is empty, the observer skips all entries up to that one.
  std::optional<std::uint64_t> after = {};
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  std::vector<Item> entries = {};
  std::uint64_t time_ms = 0;  // The next three fields are the source's times (see LogView).
  std::uint64_t estimated_ms = 0;
  std::uint64_t clock_lead_ms = 0;    // in two's complement
  std::uint64_t barrier = 0;          // This barrier of the observer passes with the digest.
  std::optional<Sealed> sealed = {};  // is set if the shard's seal is at or before `index`

  static void Fields(auto& self, auto& visit) {
    visit(self.process, self.subscription, self.after, self.index, self.term, self.entries,
          self.time_ms, self.estimated_ms, self.clock_lead_ms, self.barrier, self.sealed);
  }
};

// Asks a replica to run an observer's commands in its pools.
struct RemoteRead {
  Forward forward;  // Its term is 0.
  service::Route route = service::Route::kRead;
  bool reads_latest = false;  // If true, the commands wait for a barrier.

  static void Fields(auto& self, auto& visit) {
    visit(self.forward, self.route, self.reads_latest);
  }
};

struct RemoteReadResult {
  // Says why no command has run, if that is so.
  enum class IfNone : std::uint8_t { kReturned, kNoMemory };

  ForwardResult result;
  IfNone if_none = IfNone::kReturned;

  static void Fields(auto& self, auto& visit) { visit(self.result, self.if_none); }
};

// Tells a replica that the observer no longer waits for these reads.
struct EndReads {
  std::vector<std::uint64_t> sequences;

  static void Fields(auto& self, auto& visit) { visit(self.sequences); }
};

// Tells the members of a shard about the sender's sleep (see shards/replica_sleep.h).
struct SleepNotice {
  enum class What : std::uint8_t { kAwake, kReady, kAsleep };

  What what = What::kAwake;
  std::uint64_t term = 0;
  std::uint64_t index = 0;  // the end of the sender's log

  static void Fields(auto& self, auto& visit) { visit(self.what, self.term, self.index); }
};

// Tells an observer that its source has fallen asleep or has woken. In between, the subscription
// needs neither digests nor renewals.
struct SourceSleep {
  std::uint64_t process = 0;
  std::uint64_t subscription = 0;
  bool is_asleep = false;

  static void Fields(auto& self, auto& visit) {
    visit(self.process, self.subscription, self.is_asleep);
  }
};

// Asks a member to close, pause or resume its clients (see client_exchange.h).
struct ClientRequest {
  std::uint64_t number = 0;
  ClientAction action;

  static void Fields(auto& self, auto& visit) { visit(self.number, self.action); }
};

struct ClientReply {
  std::uint64_t number = 0;
  std::uint64_t killed = 0;

  static void Fields(auto& self, auto& visit) { visit(self.number, self.killed); }
};

// Tells a node the present counts of some subscriptions (see subscriber_exchange.h).
struct SubscriberReport {
  static constexpr std::uint32_t kVersion = 4;  // Both nodes need this version.

  std::uint64_t change = 0;  // the number of the sender's latest reported change
  std::vector<service::SubscriberCount> counts = {};

  static void Fields(auto& self, auto& visit) { visit(self.change, self.counts); }
};

struct SubscriberReply {
  std::uint64_t change = 0;

  static void Fields(auto& self, auto& visit) { visit(self.change); }
};

// The order is part of the protocol, so NodeReport keeps its place, although it travels only inside
// a HealthReport. A ForwardResult with no commands means that the leader had no memory for the
// forward.
using PeerMessage =
    std::variant<RaftFrame, NodeReport, SnapshotOffer, ReadRequest, ReadReply, JoinRequest,
                 ChangeRequest, ChangeRefusal, NotMember, SharedCursor, Forward, ForwardResult,
                 Fence, FenceReply, EndWatches, WaitBegun, EndWait, HealthReport, TimeRequest,
                 WatchesBegun, CommitNotice, FormingState, RejoinRequest, RejoinReply, ShardFrame,
                 ShardingChange, Observe, Digest, RemoteRead, RemoteReadResult, EndReads,
                 SleepNotice, SourceSleep, CacheReport, ClientRequest, ClientReply,
                 SubscriberReport, SubscriberReply, service::ReadExpiries>;

std::string EncodeMessage(const PeerMessage& message);
std::optional<PeerMessage> DecodeMessage(std::string_view bytes);

// Returns whether the encoded message concerns forwarding, which the sequencer handles.
bool IsForSequencer(std::string_view bytes);

}  // namespace beachdb::cluster
