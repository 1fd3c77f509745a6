// One command as its verb sees it: arguments, keys to read and write, and a reply to give.
//
// Keys are as they are stored (keyspace.h), in the arguments already. Of the values that it has
// read, the latest two are good.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "protocol/reply.h"
#include "protocol/words.h"
#include "service/evaluator.h"

namespace beachdb::service {

class Call {
 public:
  Call(Evaluator& evaluator, Parcel& its_parcel, std::size_t index, std::size_t planned,
       protocol::Reply& its_reply);

  Status Run();
  // Undoes what it has written, and replies with the error.
  void Fail(const Error& error);
  // The i-th command of its transaction.
  Call Member(std::size_t i);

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
  Result<Found> Find(std::string_view key) { return evaluator_.Read(key, Evaluator::kUnplanned); }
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

  // The last words of most verbs.
  Status ReplyOk() { return Replied(reply.Ok()); }
  Status ReplyInteger(std::int64_t number) { return Replied(reply.Integer(number)); }
  Status ReplyValue(const Found& value) {
    return Replied(value ? reply.Bytes(value->bytes) : reply.Null());
  }
  static Status Replied(const protocol::Reply& /*reply*/) { return OkStatus(); }
  // Whether a long walk should end: nobody will get its reply.
  bool in_vain() const { return reply.overflowed() || parcel.abandoned(); }

  const std::shared_ptr<Db>& db() const { return evaluator_.db_; }
  std::int64_t now_ms() const { return static_cast<std::int64_t>(evaluator_.now_ms_); }
  std::size_t bytes_read() const { return evaluator_.bytes_read(); }  // by those before it, too
  const User& user() const { return *parcel.user; }
  Session& session() const { return *evaluator_.place_.session; }  // REQUIRES: Route::kSession
  Turn& turn() const { return *evaluator_.place_.turn; }           // REQUIRES: Route::kWrite

  Service& service;
  Parcel& parcel;
  const Command& command;
  const Arguments args;
  protocol::Reply& reply;

 private:
  Evaluator& evaluator_;
  const std::size_t index_;
  const std::size_t planned_;
  const std::size_t reply_mark_;
  const Turn::Mark turn_mark_;
  std::size_t turn_bytes_ = 0;  // when it began, or its transaction did
};

}  // namespace beachdb::service
