// The interface that a command handler uses to read its arguments, read and write keys, and write
// its reply. A Call represents one execution of one command.
//
// All keys, including those in `args`, already carry the prefix of their logical database (see
// keyspace.h). Only the two most recently read values remain valid. Copy a value to keep it longer.
//
// A command may be undone and run again. A handler must therefore use AfterCommit or OnRollback for
// any side effect outside the database.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/reply.h"
#include "protocol/words.h"
#include "service/call_records.h"
#include "service/evaluator.h"
#include "service/jobs/taken_jobs.h"
#include "service/notify/key_events.h"
#include "types/collection.h"

namespace beachdb::service {

// Returns an error if a string of this size exceeds the option max-value-size.
Status CheckValueSize(Service& service, std::uint64_t bytes);

class Call {
 public:
  Call(Evaluator& evaluator, Pipeline& source_pipeline, std::size_t index, std::size_t planned,
       protocol::Reply& output_reply, std::size_t reply_mark);

  // Runs the command's handler and returns its status.
  Status Run();
  // Undoes the command's writes and its partial reply, and replies with `error` instead.
  void Fail(const Error& error);
  // Undoes the command's writes and its partial reply.
  void Undo();
  // Runs the i-th queued command of this EXEC. Returns an error only if the whole transaction must
  // fail. Any other error becomes the reply of that queued command.
  Status RunMember(std::size_t i);
  // Runs a command for a script, in `database`, and appends its reply to `nested_reply`. It checks
  // the user's rights, and adds the database's prefix to the keys. If the command fails, its writes
  // and its reply are undone, and the error is returned; see EndsEnclosingCommand.
  // REQUIRES: this command has Route::kWrite, and `nested_args` fits the arity of `spec`.
  Status RunNested(const CommandSpec& spec, Arguments nested_args, std::uint8_t database,
                   protocol::Reply& nested_reply);

  // Returns whether Block can wait. It cannot in a transaction or a script.
  bool may_block() const { return !is_enclosed_ && in_turn(); }
  // Ends a blocking command that has found no data. The handler must return the result at once,
  // without a reply of its own. It runs again from its start when one of its keys is written. When
  // the timeout passes, or at once if the command may not block, the reply is a null array.
  //
  // Earlier writes of the command are kept, so it must not repeat them when it runs again.
  Status Block(WaitFor wanted);
  // Returns WaitFor::memo of this command's previous run, or an empty string in its first run.
  std::string_view wait_memo() const {
    return may_block() && index_ == pipeline.wait.command ? pipeline.wait.wanted.memo
                                                          : std::string_view();
  }

  // Ends a read that cannot be answered yet, without occupying a thread. The handler must return
  // the result at once. It runs again from its start after `nanos`, on a newer state, unless its
  // deadline passes. REQUIRES: the pipeline has Route::kScan, kMaintenance or kSession.
  Status Postpone(std::uint64_t nanos);

  // Adds `units` to the amount of work that the command has done (see work.h). Returns an error if
  // the command would exceed its work limit. Handlers need not report lookups, writes, arguments
  // and replies, which are counted automatically.
  Status Spend(std::uint64_t units) { return evaluator_.Spend(units); }
  // Returns an error if this much further work would exceed the limit, so that a command can end
  // before it does that work in vain.
  Status Expect(std::uint64_t units) {
    return work() + units > work_max() ? Spend(units) : OkStatus();
  }
  std::uint64_t& work() const { return evaluator_.work_; }
  std::uint64_t work_max() const { return evaluator_.command_work_end_; }
  // Runs the task. In a worker pool, the task may be suspended so that other connections can run,
  // and resumed later. The handler is not resumed, so it must return this function's result
  // immediately.
  Status RunInSlices(std::unique_ptr<Task> task);
  // Returns whether the running Task should return now, so that the thread can serve other
  // connections.
  bool ShouldYield();
  // TakeReadPoint ends the command's reads, and returns the state that they have seen. ReadAt lets
  // a later command on the same database continue there. REQUIRES: the command has Route::kScan and
  // the flag kReadsBodies, and runs outside a turn.
  ReadPoint TakeReadPoint();
  void ReadAt(ReadPoint point);
  // Call this before an operation whose cost cannot be limited. Returns OK if the command is
  // already running in the thread pool for such operations (WorkClass::kUnbounded). Otherwise it
  // returns an error that the handler must return, and the server then runs the command again in
  // that pool.
  Status RequireUnboundedPool();
  // Works like RequireUnboundedPool for any worker pool. REQUIRES: the command has the flag
  // kStartsOnEventLoop, and runs outside a turn.
  Status RequireWorker();
  // Returns an empty string in which the handler can build a value of `bytes` bytes, and counts
  // those bytes against the limits on memory and work.
  //
  // On the sequencer's thread, the string stays valid until the current batch of writes is
  // finished, so Put can use the most recent buffer without copying it. On other threads, the
  // string stays valid until the next NewBuffer or the end of the Call.
  Result<std::string*> NewBuffer(std::size_t bytes);

  // Runs `effect` after the batch that contains the command has committed. If the command is not
  // running on the sequencer's thread, there is no batch, and `effect` runs immediately.
  void AfterCommit(std::function<void()> effect) const;
  // Registers `undo` to run if the command is rolled back. Does nothing unless the command is
  // running on the sequencer's thread.
  void OnRollback(std::function<void()> undo) const;
  // Sets a flag of the shard, and restores its old value if the command is rolled back.
  void SetFlag(RelaxedAtomic& flag, std::uint64_t value) const {
    OnRollback([&flag, before = std::uint64_t{flag}] { flag = before; });
    flag = value;
  }
  std::size_t index() const { return index_; }  // the command's position in its pipeline
  // Returns the index in writes() of the first change of this command, or of the transaction or
  // script that contains it.
  std::size_t first_change() const { return evaluator_.first_change_; }
  bool in_turn() const { return evaluator_.place_.writes != nullptr; }

  // Returns whether this client sees the server as a node of Redis Cluster.
  bool in_redis_cluster_mode() const {
    return pipeline.client.on_cluster_port || service.in_redis_cluster_mode();
  }
  // Returns the mode that INFO and HELLO report.
  std::string_view redis_mode() const { return in_redis_cluster_mode() ? "cluster" : "standalone"; }

  // Returns whether argument i exists and equals `lower`, ignoring case.
  bool Is(std::size_t i, std::string_view lower) const {
    return i < args.size() && protocol::Is(args[i], lower);
  }
  Result<std::int64_t> Integer(std::size_t i) const;
  Result<std::uint8_t> Database(std::size_t i) const;
  // Returns whether argument 1 is the subcommand `lower`, and is followed by `min` to `max` further
  // arguments.
  bool IsSubcommand(std::string_view lower, std::size_t min, std::size_t max) const {
    return Is(1, lower) && args.size() - 2 >= min && args.size() - 2 <= max;
  }
  Error NoSubcommand() const;
  // Returns OK if the user is an admin. Otherwise it returns a NOPERM error that names the
  // subcommand in argument 1.
  Status CheckAdmin() const;

  // Returns the record of the string under the key in argument i, or nullopt if the key does not
  // exist. Returns WRONGTYPE if the key holds another type. The record may be the metadata of a
  // string in chunks, and its size is not counted as work; see commands/strings/string_reader.h.
  Result<Found> Get(std::size_t i);
  // Works like Get, but accepts every type, and counts the size of the record as work.
  Result<Found> GetAny(std::size_t i);
  // Works like GetAny, for a key that is not one of the command's arguments. The key must include
  // its database prefix.
  Result<Found> Find(std::string_view key);
  // These two functions work like GetAny and Find for a caller that does not need the bytes of a
  // plain string. They count no work for such a string, and may leave it unread (see Value::size).
  Result<Found> Inspect(std::size_t i);
  Result<Found> InspectKey(std::string_view key);
  // Returns whether the key in argument i exists. Unlike Inspect, it does not count the size of
  // metadata against the command's work limit.
  Result<bool> Exists(std::size_t i);
  // Returns the collection under the key in argument i, or a new empty one if the key does not
  // exist. Returns WRONGTYPE if the key holds anything but `type`.
  Result<types::Collection> Open(std::size_t i, types::Type type);
  // Works like Open, for a `value` that was already read from `key`. The key must outlive the
  // result.
  Result<types::Collection> Open(std::string_view key, const Found& value, types::Type type);
  // Deletes `key`, which holds `value`, together with its body if it has one.
  Status Remove(std::string_view key, const Value& value);
  // Deletes whatever the key in argument i holds. Returns whether the key existed.
  Result<bool> Remove(std::size_t i);
  // Returns the records that collections use. A command that uses them outside the sequencer needs
  // the flag kReadsBodies.
  types::Records& records() { return records_ ? *records_ : records_.emplace(*this, evaluator_); }
  // Counts the coming lookups of members that are already prefetched (see commands/collections.h).
  std::size_t& prefetched_members() const { return evaluator_.prefetched_members_; }
  // A handler calls this before it removes elements that its client may get. Unless the result is
  // null, it must add those elements to the result, for their receipt.
  TakenJobs* TakeJobs(const types::Collection& from, types::ListEnd end = types::ListEnd::kLeft) {
    return taken_jobs_ != nullptr && taken_jobs_->Begin(from, end) ? taken_jobs_ : nullptr;
  }
  // Publishes a keyspace notification with the commit, if its class is switched on. `key` includes
  // its database prefix.
  Status Notify(EventClass event_class, std::string_view event, std::string_view key) {
    return (shard().keyspace_events & event_class) == 0 ? OkStatus()
                                                        : PublishKeyEvent(*this, event, key);
  }
  // Calls `visit` with the index of each argument after the command name, and may pause between
  // calls to let other connections run. It then calls `finish` with the number of visits that
  // returned true.
  Status ForEachKey(Result<bool> (*visit)(Call&, std::size_t),
                    Status (*finish)(Call&, std::int64_t));
  // Counts a keyspace hit or miss. Get does this automatically for commands of Route::kRead. A
  // write command calls it if it returns the old value to the client.
  void CountRead(const Found& value) {
    ++(value ? evaluator_.key_reads_.hits : evaluator_.key_reads_.misses);
  }
  // Put, Delete, DeleteRange and Write add a change to the batch that the sequencer is building. A
  // Put whose expiry time has already passed deletes the key. REQUIRES: the command has
  // Route::kWrite.
  Status Put(std::string_view key, Value value);
  Status Delete(std::string_view key) { return Write({Change::What::kDelete, key}); }
  Status DeleteRange(int database, const KeyRange& range);
  Status Write(Change change);
  // Gives the later writes of this call the effect of the flag kRemoves, for a subcommand.
  void CountAsRemoval() { is_removal_ = true; }
  // Returns `status`. If it is an error, it comes from a limit that Redis lacks, and so it also
  // undoes the enclosing transaction or script. Unlike LimitExceeded, this keeps the error's code
  // for a command that runs alone.
  Status AsLimit(Status status) const {
    met_limit_ = met_limit_ || !status.ok();
    return status;
  }
  // These two functions work like Charge::Grow and WriteSet::Reserve, but consider all memory of
  // the command to decide whether a retry can succeed. The charge must not outlive the call.
  Status Grow(Charge& charge, std::size_t more);
  Status Reserve(std::size_t bytes);
  Status CheckValueSize(std::uint64_t bytes) const;

  // These functions write a reply and return OK, so that a handler can end with `return
  // call.ReplyOk();`.
  Status ReplyOk() { return Replied(reply.Ok()); }
  Status ReplyInteger(std::int64_t number) { return Replied(reply.Integer(number)); }
  Status ReplyValue(const Found& value) {
    return Replied(value ? reply.Bytes(value->bytes) : reply.Null());
  }
  static Status Replied(const protocol::Reply& /*reply*/) { return OkStatus(); }
  // Returns whether the client will never get the reply, because the reply is too large or the
  // pipeline was abandoned. A long scan should then stop. In a turn, a script may need the reply
  // even if the client is gone.
  bool reply_unwanted() const { return reply.overflowed() || (!in_turn() && pipeline.abandoned()); }

  Shard& shard() const { return evaluator_.shard_; }
  const std::shared_ptr<Db>& db() const { return evaluator_.db_; }
  std::int64_t now_ms() const { return static_cast<std::int64_t>(evaluator_.now_ms_); }
  bool HasExpired(std::uint64_t expires_at_ms) {
    return !evaluator_.UnlessExpired({{}, expires_at_ms});
  }
  // Returns whether the reply will be discarded, because the command has found an expired key and
  // must run again (see Pipeline::evaluation.awaited_time_ms).
  bool must_await_time() const { return evaluator_.MustAwaitTime(); }
  const User& user() const { return *pipeline.client.login.user; }
  Session& session() const { return *evaluator_.place_.session; }  // REQUIRES: Route::kSession
  WriteSet& writes() const { return *evaluator_.place_.writes; }   // REQUIRES: Route::kWrite

  Service& service;
  Pipeline& pipeline;
  const Command& command;
  const Arguments args;
  protocol::Reply& reply;

 private:
  // Creates the call of a command that a script runs within `outer`.
  Call(Call& outer, const Command& nested_command, Arguments nested_args,
       protocol::Reply& nested_reply);

  Status RunHandler(std::uint64_t arg_bytes);
  Status RunWithReceipt();
  // Runs a command within this one, and returns its status.
  Status RunEnclosed(Call& enclosed, std::uint64_t arg_bytes);
  Status EndWait();
  // In a sharded cluster, returns CROSSSLOT if the command must not use the key (see slot_guard.h).
  Status CheckSlot(std::string_view key) const {
    return evaluator_.slot_guard_.is_on() ? evaluator_.slot_guard_.CheckKey(key) : OkStatus();
  }
  Result<Found> LookUp(std::size_t i, types::ScanValues values);
  Result<Found> LookUpKey(std::string_view key, types::ScanValues values);
  Result<Found> SpendOn(Result<Found> value, types::ScanValues values);

  Evaluator& evaluator_;
  const std::size_t index_;
  const std::size_t planned_;
  const std::size_t reply_mark_;
  const WriteSet::Mark write_set_mark_;
  struct Buffer {
    explicit Buffer(Budget& budget) : charge(budget) {}
    Charge charge;
    std::string bytes;
  };
  // Owns the string that NewBuffer returned, if the command is not running on the sequencer's
  // thread.
  std::unique_ptr<Buffer> buffer_;
  // The value of WriteSet::bytes() when this command, or its transaction, started.
  std::size_t write_set_bytes_at_start_ = 0;
  bool is_enclosed_ = false;         // true in a transaction or a script
  bool is_removal_ = false;          // see CountAsRemoval
  mutable bool met_limit_ = false;   // see AsLimit
  std::uint32_t used_argument_ = 0;  // Repeated lookups of this key count as one use.
  TakenJobs* taken_jobs_ = nullptr;  // A script shares it with its commands.
  std::optional<CallRecords> records_;
};

}  // namespace beachdb::service
