// A Pipeline is a batch of consecutive commands from one connection that run on the same thread,
// together with a buffer for their replies. It is the unit of work that a reactor (an event loop
// thread) submits to the sequencer or to a worker pool. If a pipeline comes back with commands that
// have not run yet, the reactor submits it again.
//
//   State       Meaning                                   Transitions
//   kWaiting    It is in a queue.                         Take (by a worker), Abandon
//   kTaken      A worker or the reactor owns it.          Send, Requeue, Abandon
//   kAbandoned  The reactor no longer waits for it, for   None
//               example because its deadline has passed.
//
// Thread safety: the commands do not change after Send, so any thread may read them. Only the
// thread that currently owns the pipeline may use the other fields. A reactor that abandons a
// pipeline never owns it again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/shared_atomic.h"
#include "beachdb/db.h"
#include "protocol/reply.h"
#include "server_base/receipt_ticket.h"
#include "service/auth/login.h"
#include "service/command_spec.h"
#include "service/keyspace.h"
#include "service/limits/budget.h"
#include "service/limits/work.h"
#include "service/write/wait.h"
#include "types/records.h"

namespace beachdb::cluster {
class ClientRound;
}  // namespace beachdb::cluster

namespace beachdb::service {

// A read that a write command could not serve from memory. The sequencer undoes the command, a
// worker pool repeats the read to load its blocks, and the command then runs again. Other writers
// do not wait for the disk in the meantime.
struct ColdRead {
  // After this many misses, a command waits for the disk on the sequencer. A write to a large
  // sorted set needs about ten records, each of which it finds through the one before.
  static constexpr std::uint8_t kTriesMax = 16;
  // A miss of an expensive command counts this many times, because more work is repeated.
  static constexpr std::uint8_t kLongWorkTries = 8;

  std::string from;
  std::string to = {};  // empty for the lookup of the key `from`
  ScanOrder order = ScanOrder::kForward;
  std::uint64_t records = 1;  // the number of records that the scan is known to need
  types::ScanValues values = types::ScanValues::kRead;

  // Reads the records. Errors are ignored, because the command meets and reports them.
  void Fetch(const Db& db) const {
    if (to.empty()) {
      KeyLookup lookup{from};
      if (values == types::ScanValues::kRead) return db.LookupMany({&lookup, 1});
      db.LookupKeys({&lookup, 1});
      return;
    }
    Iterator iterator = db.NewIterator(ScanOptions{.lower = from, .upper = to});
    if (values == types::ScanValues::kSkip) iterator.SkipValues();
    const bool forward = order == ScanOrder::kForward;
    forward ? iterator.SeekToFirst() : iterator.SeekToLast();
    // Each try reads further ahead, so a long scan needs few tries.
    for (std::uint64_t left = 4 * records + 16; left > 0 && iterator.Valid(); --left)
      forward ? iterator.Next() : iterator.Prev();
  }
};

// A read barrier that a pipeline awaits without a run (see dispatch/run.h).
struct BatchBarrier {
  // A longer wait needs a run, which enforces the deadline.
  static constexpr std::uint64_t kWaitNanosMax = 50'000'000;

  std::uint64_t wait_ends_at() const { return requested_at + kWaitNanosMax; }

  std::uint64_t number = 0;
  std::uint64_t requested_at = 0;
};

class OpenScans;
struct PolledKeyCounts;
struct Shard;
struct Suspension;
class Tracker;
class UserRequest;
struct Watch;

struct Command {
  // The command's entry in the command table. It is null if the session has already answered the
  // request, and the command's only argument is then the encoded reply.
  const CommandSpec* spec = nullptr;
  std::uint32_t id = 0;  // the request ID in the native protocol
  std::uint8_t database = 0;
  // If true, the reply does not wait for the write to be synced.
  bool buffered = false;
  // If true, the values of the command's keys are prefetched before it runs (see Evaluator).
  bool looks_up = false;
  // For EXEC, the number of commands after it that belong to its transaction.
  std::uint32_t members = 0;
  std::shared_ptr<Watch> watch = {};  // set only for WATCH and EXEC
  // The next three fields locate the command's arguments and prefetched keys in the arrays of its
  // Pipeline.
  std::uint32_t first_arg = 0;
  std::uint32_t arg_count = 0;
  std::uint32_t first_lookup = 0;
  std::uint32_t first_key = 0;  // KeyIndexes::first
};

class Pipeline {
  // This member comes first, so that the shard outlives the watches and the suspended read.
  std::shared_ptr<Shard> shard_owner_;

 public:
  // A pipeline accepts no more commands once it reaches kCommandsMax or kBytesMax, so that a single
  // connection cannot fill a whole batch of the sequencer.
  static constexpr std::size_t kCommandsMax = 1024;
  // The size limit of a pipeline's requests. A thread also stops running the pipeline, and returns
  // it to its connection, once the replies reach this size.
  static constexpr std::size_t kBytesMax = 256u << 10;

  Pipeline(std::uint64_t connection_id, Budget& budget,
           std::shared_ptr<ConnectionMemory> owner = nullptr,
           Charge::Kind kind = Charge::Kind::kTransient)
      : connection(connection_id), charge_(budget, std::move(owner), kind) {}

  // Reserve allocates the memory that Add needs, and ReserveFor allocates the memory that AddAllOf
  // needs plus space for an EXEC command. Both return TRYAGAIN if the memory budget does not allow
  // it.
  Status Reserve(Arguments args);
  Status ReserveFor(const Pipeline& other);
  // Returns whether Add needs no further memory.
  bool HasSpaceFor(Arguments args) const {
    return commands_.size() < commands_.capacity() &&
           args_.size() + args.size() <= args_.capacity() &&
           bytes_size_ + StoredBytesMax(args) <= bytes_capacity_;
  }
  // Works like Reserve, for command i of `other` with its transaction, and `more_bytes`.
  Status ReserveFor(const Pipeline& other, std::size_t i, std::size_t more_bytes);
  // Appends a command. Copies its arguments, and adds the prefix of the logical database to its
  // keys (see keyspace.h).
  void Add(Command command, Arguments args) { Append(std::move(command), args, KeyForm::kAsSent); }
  // Works like Add, for arguments whose keys already have their prefix.
  void AddStored(Command command, Arguments args) {
    Append(std::move(command), args, KeyForm::kAsStored);
  }
  void AddAllOf(const Pipeline& other);
  // Makes the commands run on `target`, and keeps it alive until the next call.
  void SetShard(std::shared_ptr<Shard> target);
  // Removes all commands and replies. Keeps the buffers for reuse, unless they are large.
  void Clear();
  void Account();  // Reports the pipeline's current memory usage to the memory budget.
  Charge& charge() { return charge_; }
  // A thread that takes many pipelines from another core calls these two functions ahead of their
  // use, so that their cache misses overlap. The second one reads what the first has loaded.
  void Prefetch() const;
  void PrefetchBuffers() const;

  const std::vector<Command>& commands() const { return commands_; }
  Arguments ArgsOf(const Command& command) const {
    return Arguments(args_).subspan(command.first_arg, command.arg_count);
  }
  // Returns the index of the command after command i. If command i is an EXEC, this skips the
  // commands of its transaction.
  std::size_t After(std::size_t i) const { return i + 1 + commands_[i].members; }
  // lookups() returns the number of keys that the commands will look up, and Lookup(i) returns the
  // i-th of those keys.
  std::size_t lookups() const { return lookups_.size(); }
  std::string_view Lookup(std::size_t i) const { return args_[lookups_[i]]; }
  // Returns whether `bytes` points into this pipeline's copy of the arguments.
  bool Holds(std::string_view bytes) const {
    return std::less_equal<const char*>()(bytes_.get(), bytes.data()) &&
           std::less<const char*>()(bytes.data(), bytes_.get() + bytes_size_);
  }
  std::size_t size() const {
    return bytes_size_ + args_.size() * sizeof(std::string_view) +
           commands_.size() * sizeof(Command);
  }
  // Returns the size of the arguments of command i and its transaction.
  std::size_t SizeOf(std::size_t i) const {
    return static_cast<std::size_t>(ArgsOf(commands_[After(i) - 1]).back().end() -
                                    ArgsOf(commands_[i]).front().begin());
  }
  // Returns how long command i may block (see CommandSpec::WaitMs), or nullopt if it never does.
  std::optional<std::uint64_t> WaitMsAt(std::size_t i) const {
    const CommandSpec* const spec = commands_[i].spec;
    if (spec == nullptr || spec->timeout == Timeout::kNone) return std::nullopt;
    return spec->WaitMs(ArgsOf(commands_[i]));
  }
  // Returns whether command i can change anything. EXEC cannot if all its commands are plain reads.
  bool MayWrite(std::size_t i) const;
  bool done() const { return next == commands_.size(); }

  // Marks the pipeline as waiting. The reactor calls this before it submits the pipeline.
  void Send() { state_.store(State::kWaiting); }
  // Marks the pipeline as waiting again, after a worker has claimed it with Take. Returns false if
  // the reactor has abandoned the pipeline in the meantime.
  bool Requeue();
  // Claims a waiting pipeline for the calling worker. Returns false if it was abandoned.
  bool Take();
  // Marks the pipeline as abandoned. Returns true if it was still waiting, which guarantees that
  // its remaining commands will never run.
  bool Abandon() { return state_.exchange(State::kAbandoned) == State::kWaiting; }
  bool abandoned() const { return state_.load(std::memory_order_relaxed) == State::kAbandoned; }

  // Appends the error `why` to `out` as the reply to command i, without running the command. A
  // request that the session has already answered keeps its own reply.
  void Refuse(std::size_t i, const Error& why, std::string& out) const;

  bool is_forwarded() const { return origin.node != 0; }

  // ---- The session sets these fields while it fills the pipeline. ----

  const std::uint64_t connection;
  Route route = Route::kRead;
  bool closed = false;  // If true, no more commands may be added.
  // Describes the client and its modes, which are the same for all commands.
  struct ClientModes {
    protocol::Dialect dialect = protocol::Dialect::kResp2;
    Login login;
    // True if the user's permissions may have changed since the commands were first checked. The
    // thread that runs the commands refreshes this field and `login`.
    bool rights_changed = false;
    std::shared_ptr<FailedLogins> failed_logins;  // set only for Route::kPassword
    std::shared_ptr<OpenScans> scans;
    std::shared_ptr<Tracker> tracker;  // set if the client caches the replies (see tracking.h)
    bool no_loop = false;    // If true, the client wants no invalidations for its own writes.
    bool no_touch = false;   // If true, reads do not count as uses of keys (CLIENT NO-TOUCH).
    bool silent = false;     // If true, the replies are discarded. CLIENT REPLY may set it.
    bool unordered = false;  // If true, the client accepts this pipeline's reply out of order.
    bool on_cluster_port = false;  // true if the client has connected to redis-cluster-port
    bool in_slot_order = false;    // If true, the commands keep their order only within each slot.
    std::uint64_t timeout = 0;     // of each run (see dispatch/run.h), in nanoseconds
  } client;
  // Says what the commands read outside the sequencer.
  struct Reads {
    bool data = false;    // A command reads the database.
    bool latest = false;  // It must see every acknowledged write, which is not so after READONLY.
    bool bodies = false;  // A command has the flag kReadsBodies.
  } reads;

  // ---- The submitter prepares these fields, and the receiving shard may update them. ----

  Shard* shard = nullptr;  // The commands run on this shard. A router may change it.
  // If it is set, it receives the completed pipeline instead of a reactor, on any thread.
  std::function<void(std::shared_ptr<Pipeline>)> on_complete;
  Wait wait;
  std::size_t first_submitted = 0;  // the value of `next` at the latest submission
  // Only a sharded cluster uses these fields.
  struct Routing {
    // For a read on an observer, the node that should answer it, or 0 for any. When the read
    // completes, it names the node that has answered.
    std::uint64_t served_by = 0;
    // The write has bypassed the observer, so a replica that does not lead returns it.
    bool is_direct = false;
    std::shared_ptr<const PolledKeyCounts> key_counts;  // for INFO (see key_count_poll.h), or null
  } routing;

  // ---- A cluster's sequencer sets these fields when it forwards writes. ----

  // On the leader, identifies a pipeline that another node has forwarded.
  struct Origin {
    std::uint64_t node = 0;
    std::uint64_t process = 0;
    std::uint64_t sequence = 0;
    std::uint64_t link = 0;  // the leader's number for the link on which the forward arrived
    // With NOLOOP, this number marks the pipeline's changes. It differs from all connection IDs.
    std::uint64_t writer = 0;
    bool wants_details = false;    // The result is to have the times of the commands.
    bool wants_read_keys = false;  // The client tracks keys (see Outcome::read_keys).
  } origin;
  std::uint64_t forward_sequence = 0;  // on a follower, the number of the latest forward

  // ---- The thread that runs the commands sets these fields. ----

  std::size_t next = 0;  // the index of the first command that has no reply yet
  std::string replies;
  // The state of the command at index `next`, which is valid only on the present shard.
  struct Evaluation {
    WorkClass work_class = WorkClass::kShort;  // how expensive the command is known to be
    // The command's saved state while it is paused between two time slices, and otherwise null.
    std::shared_ptr<Suspension> suspension;
    // In a cluster, only a logged time may hide a key from a linearizable read, or the next leader
    // could bring the key back. A read that finds a key expired since the last entry waits for an
    // entry with this time, unless it is 0. The pipeline then uses the logged time, and so waits
    // once.
    std::uint64_t awaited_time_ms = 0;
    bool has_awaited_time = false;
    // A postponed read runs again at this monotonic time, unless it is 0 (see Call::Postpone).
    std::uint64_t postponed_until = 0;
    bool awaits_time() const { return awaited_time_ms != 0 || postponed_until != 0; }
    std::uint64_t awaited_save = 0;   // SAVE waits for this save, unless it is 0 (see saves.h).
    std::uint64_t awaited_count = 0;  // DBSIZE waits for this scan or a later one, unless it is 0.
    std::shared_ptr<cluster::ClientRound> client_round;  // is set while CLIENT awaits other nodes
    std::shared_ptr<UserRequest> user_request;  // the change of users that the command waits for
    // The read that the command has just missed on the sequencer, and the number of its misses.
    std::unique_ptr<ColdRead> cold_read;
    std::uint8_t cold_tries = 0;
    // The barrier that a batch of reads has requested. The pipeline's first run takes it over.
    std::optional<BatchBarrier> barrier;
    bool has_missed_on_reactor = false;  // A batch of reads has found that it must wait.
  } evaluation;
  struct Selection {
    std::size_t command;
    std::uint8_t database;
  };
  // The results that the session needs besides the replies.
  struct Outcome {
    void Clear() {
      selected.reset();
      first_expiry_ms = 0;
      if (!read_keys.empty()) std::exchange(read_keys, {});
      verified.reset();
      tickets.clear();
    }

    std::optional<Selection> selected;  // the latest SELECT inside a committed transaction
    // The earliest expiry time of the keys that the commands have read on the cluster's leader, or
    // 0. It is set only if the commands were forwarded.
    std::uint64_t first_expiry_ms = 0;
    // For forwarded commands of a tracking client, the stored keys that they have read but do not
    // name. An empty key stands for all keys.
    std::vector<std::string> read_keys = {};
    // For Route::kPassword, the user whose password was verified, or null if verification failed.
    UserRef verified;
    std::vector<ReceiptTicket> tickets;  // for the receipts of the answered commands
  } outcome;
  // The data for the latency metrics and the slow log: the pipeline's timestamps, in monotonic
  // nanoseconds, and its slowest command.
  struct Timing {
    std::uint64_t sent = 0;
    std::uint64_t taken = 0;
    std::uint64_t run = 0;  // when the latest command finished
    std::size_t slowest = 0;
    std::uint64_t slowest_nanos = 0;
    // If the slowest command was slow, a trace of how the engine looks up its key.
    std::string explanation = {};
  } timing;

 private:
  enum class State : std::uint32_t { kWaiting, kTaken, kAbandoned };
  static std::size_t StoredBytesMax(Arguments args) {
    std::size_t bytes = 0;
    for (const std::string_view arg : args) bytes += kDatabasePrefixSize + arg.size();
    return bytes;
  }
  void Append(Command&& added, Arguments args, KeyForm form);
  // Moves bytes_ to a buffer of this capacity, and points args_ at the new buffer.
  void SetByteCapacity(std::size_t capacity);
  // Grows the argument buffer bytes_ if it has no space for another `bytes` bytes.
  void EnsureByteCapacity(std::size_t bytes);
  // Returns the memory that the pipeline uses if its buffers have these capacities.
  std::size_t MemoryWith(std::size_t command_capacity, std::size_t arg_capacity,
                         std::size_t byte_capacity) const;
  // Reserves space for this many more commands, arguments and bytes, by doubling the buffers that
  // are too small. Returns TRYAGAIN if the budget does not allow it.
  Status Reserve(std::size_t commands, std::size_t args, std::size_t bytes);
  // Reserves space for this many more commands, arguments and bytes, with as little spare capacity
  // as the memory budget requires. Reserve calls it if the budget does not allow doubling the
  // buffers.
  Status ReserveTightly(std::size_t commands, std::size_t args, std::size_t bytes);

  std::vector<Command> commands_;
  std::unique_ptr<char[]> bytes_;  // the arguments, back to back
  std::size_t bytes_size_ = 0;
  std::size_t bytes_capacity_ = 0;
  std::vector<std::string_view> args_;
  std::vector<std::uint32_t> lookups_;  // the indexes in args_ of the keys to prefetch
  SharedAtomic<State> state_{State::kTaken};
  Charge charge_;
};
using PipelineRef = std::shared_ptr<Pipeline>;

}  // namespace beachdb::service
