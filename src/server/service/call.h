// One command as its command sees it: arguments, keys to read and write, and a reply to give.
//
// Keys are as they are stored (keyspace.h), in the arguments already. Only the two most recently
// read values remain valid.
//
// A command may be undone and run again, so a side effect outside the database goes through
// AfterCommit or OnRollback.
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
#include "service/evaluator.h"

namespace beachdb::service {

class Call {
 public:
  Call(Evaluator& evaluator, Pipeline& its_pipeline, std::size_t index, std::size_t planned,
       protocol::Reply& its_reply, std::size_t reply_mark);

  Status Run();
  // Undoes what it has written, and replies with the error.
  void Fail(const Error& error);
  void Undo();
  // Runs the i-th command of its transaction. Returns only an error that fails the transaction.
  Status RunMember(std::size_t i);

  // Work (work.h). Lookups, writes, arguments and replies are counted without these calls.
  Status Spend(std::uint64_t units) { return evaluator_.Spend(units); }
  std::uint64_t& work() const { return evaluator_.work_; }
  std::uint64_t work_max() const { return evaluator_.command_work_end_; }
  // Runs the task, in slices if this is a pool. The command must return the result at once.
  Status RunInSlices(std::unique_ptr<Task> task);
  // Returns whether a Task should stop now, so that other connections are served.
  bool ShouldYield();
  // Returns an error, which the command must return, until the command runs in the pool for work
  // without a bound.
  Status RequireUnboundedPool();
  // Charges `bytes` of memory and work, and returns an empty string that outlives the command. Put
  // does not copy the newest one.
  Result<std::string*> NewBuffer(std::size_t bytes);

  // Runs `effect` when the command's turn has committed, or at once outside a turn.
  void AfterCommit(std::function<void()> effect) const;
  // Runs `undo` if the command is undone.
  void OnRollback(std::function<void()> undo) const;
  std::size_t index() const { return index_; }  // in its pipeline
  bool in_turn() const { return evaluator_.place_.writes != nullptr; }

  // Arguments.
  bool Is(std::size_t i, std::string_view lower) const {
    return i < args.size() && protocol::Is(args[i], lower);
  }
  Result<std::int64_t> Integer(std::size_t i) const;
  Result<std::uint8_t> Database(std::size_t i) const;
  // Whether argument 1 is this, with so many behind it.
  bool IsSubcommand(std::string_view lower, std::size_t min, std::size_t max) const {
    return Is(1, lower) && args.size() - 2 >= min && args.size() - 2 <= max;
  }
  Error NoSubcommand() const;
  Status CheckAdmin() const;  // for a subcommand

  // Keys. Get: the one that is argument i.
  Result<Found> Get(std::size_t i);
  Result<Found> Find(std::string_view key);
  // Returns whether argument i has a value. Unlike Get it does not count the value's bytes.
  Result<bool> Exists(std::size_t i);
  // Calls `visit` for each argument from 1 on, in slices, and then `finish` with the number of
  // calls that returned true.
  Status ForEachKey(Result<bool> (*visit)(Call&, std::size_t),
                    Status (*finish)(Call&, std::int64_t));
  // Counts a keyspace hit or miss. Get does this for Route::kRead; a command that writes calls it
  // if it also returns the old value.
  void CountRead(const Found& value) {
    ++(value ? evaluator_.key_reads_.hits : evaluator_.key_reads_.misses);
  }
  // REQUIRES, for these: Route::kWrite. A value that has ended deletes.
  Status Put(std::string_view key, Value value);
  Status Delete(std::string_view key) { return Write({Change::What::kDelete, key}); }
  Status DeleteRange(int database, const KeyRange& range);
  Status Write(Change change);
  Status CheckValueSize(std::uint64_t bytes) const;

  // The last words of most commands.
  Status ReplyOk() { return Replied(reply.Ok()); }
  Status ReplyInteger(std::int64_t number) { return Replied(reply.Integer(number)); }
  Status ReplyValue(const Found& value) {
    return Replied(value ? reply.Bytes(value->bytes) : reply.Null());
  }
  static Status Replied(const protocol::Reply& /*reply*/) { return OkStatus(); }
  // Whether a long walk should end: nobody will get its reply.
  bool reply_unwanted() const { return reply.overflowed() || pipeline.abandoned(); }

  const std::shared_ptr<Db>& db() const { return evaluator_.db_; }
  std::int64_t now_ms() const { return static_cast<std::int64_t>(evaluator_.now_ms_); }
  const User& user() const { return *pipeline.login.user; }
  Session& session() const { return *evaluator_.place_.session; }  // REQUIRES: Route::kSession
  WriteSet& writes() const { return *evaluator_.place_.writes; }   // REQUIRES: Route::kWrite

  Service& service;
  Pipeline& pipeline;
  const Command& command;
  const Arguments args;
  protocol::Reply& reply;

 private:
  Result<Found> LookUp(std::size_t i);
  Result<Found> SpendOn(Result<Found> value);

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
  std::unique_ptr<Buffer> buffer_;            // outside a turn
  std::size_t write_set_bytes_at_start_ = 0;  // when it began, or its transaction did
};

}  // namespace beachdb::service
