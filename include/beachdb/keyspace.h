// A Keyspace is a named part of a database, with its own keys. Get one with Db::GetKeyspace.
//
//   auto users = db.GetKeyspace("users");
//   if (!users.ok()) return users.error();
//   Status put = users->Put("ada", "Lovelace");  // stored under the key "!users!ada"
//
// A keyspace is only a view of the keys that start with its prefix, `!name!`. Nothing is stored for
// the keyspace itself, so it need not be created, and any number of keyspaces cost nothing. The
// keys are the same, byte for byte, as those of a sublevel of the npm package abstract-level.
//
// Keyspaces can be nested. The prefix of "2025" inside "orders" is `!orders!!2025!`. The outer
// keyspace contains the keys of the inner one, in the same way as the database contains them all.
// Its iterators return them, EstimateRange counts them, and Clear deletes them.
//
// Batches and transactions can span keyspaces. Pass them the result of Key:
//
//   Status moved = BatchBuilder()
//                      .RequireAbsent(archive.Key("ada"))
//                      .Put(archive.Key("ada"), "Lovelace")
//                      .Delete(users.Key("ada"))
//                      .WriteTo(db);
//
// Thread safety: a Keyspace is as thread-safe as its Db.
//
// Lifetime: a Keyspace is cheap to copy, and does not keep its database from closing. It stays
// valid if the Db is moved. After the Db is closed or destroyed, its methods return kShutDown.
//
// Limits: a key may be empty. Together with the prefix, it may have at most kMaxKeySize bytes.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/iterator.h"
#include "beachdb/options.h"
#include "beachdb/result.h"

namespace beachdb {

// db.h defines these types, and includes this header.
class Db;
class PinnedValue;
class Transaction;
struct RangeEstimate;

class Keyspace {
 public:
  // Returns the keyspace `name` inside this one. See Db::GetKeyspace for the valid names.
  Result<Keyspace> GetKeyspace(std::string_view name) const;

  // Returns the key under which the database stores `key`, which is prefix() followed by `key`. Use
  // it with a WriteBatch, a Transaction, a BulkLoad, or any method of Db.
  std::string Key(std::string_view key) const;

  // These methods return the bounds of the keyspace. It holds the database's keys in the range
  // [prefix(), limit()). Pass both to DeleteRange to clear the keyspace in a batch or transaction.
  const std::string& prefix() const { return prefix_; }
  std::string limit() const;

  // These methods work like the methods of Db with the same names.
  Status Put(std::string_view key, std::string_view value, const WriteOptions& options = {}) const;
  Status PutExpiring(std::string_view key, std::string_view value, std::uint64_t expires_at,
                     const WriteOptions& options = {}) const;
  Status PutExpiringMs(std::string_view key, std::string_view value, std::uint64_t expires_at_ms,
                       const WriteOptions& options = {}) const;
  Status Delete(std::string_view key, const WriteOptions& options = {}) const;
  Result<std::int64_t> Add(std::string_view key, std::int64_t delta,
                           const WriteOptions& options = {}) const;
  Result<std::uint64_t> Append(std::string_view key, std::string_view suffix,
                               const WriteOptions& options = {}) const;

  // Deletes every key in [begin, end). An empty bound means that the range is unbounded on that
  // side, within the keyspace. Returns kInvalidArgument if `end` is not empty and is not greater
  // than `begin`.
  Status DeleteRange(std::string_view begin, std::string_view end,
                     const WriteOptions& options = {}) const;

  // Deletes every key of the keyspace, including those of nested keyspaces. This writes a single
  // record, so it takes constant time. Later compactions reclaim the disk space.
  Status Clear(const WriteOptions& options = {}) const;

  // These methods work like the methods of Db with the same names. One snapshot of the database
  // serves all of its keyspaces.
  Result<std::optional<std::string>> Get(std::string_view key,
                                         const ReadOptions& options = {}) const;
  Result<bool> Get(std::string_view key, std::string* value, const ReadOptions& options = {}) const;
  Result<std::optional<PinnedValue>> GetPinned(std::string_view key,
                                               const ReadOptions& options = {}) const;
  Result<std::vector<std::optional<std::string>>> MultiGet(std::span<const std::string_view> keys,
                                                           const ReadOptions& options = {}) const;
  Result<std::vector<std::optional<std::string>>> MultiGet(
      std::initializer_list<std::string_view> keys, const ReadOptions& options = {}) const {
    return MultiGet(std::span(keys.begin(), keys.size()), options);
  }

  // Returns an iterator over the keys of the keyspace that are within the bounds in `options`. The
  // bounds, the targets of seeks and Iterator::key() are all without the keyspace's prefix.
  Iterator NewIterator(const ScanOptions& options = {}) const;

  // Works like NewIterator, but scans the view of `transaction` (see Transaction::NewIterator).
  Iterator NewIteratorIn(Transaction& transaction, const ScanOptions& options = {}) const;

  // Estimates the size and the number of keys of the range [begin, end), which by default is the
  // whole keyspace. See Db::EstimateRange.
  Result<RangeEstimate> EstimateRange(std::string_view begin = {}, std::string_view end = {}) const;

 private:
  friend class Db;
  Keyspace(std::shared_ptr<Db*> db, std::string prefix);
  // Returns the database's handle, or a closed handle if the database has been closed.
  Db& db() const;
  // Returns the database's key for the exclusive upper bound `end`, which may be empty.
  std::string UpperKey(std::string_view end) const;
  // Returns an iterator over `source`, which is a Db or a Transaction.
  template <typename Source>
  Iterator Scan(Source& source, const ScanOptions& options) const;

  std::shared_ptr<Db*> db_;  // Db updates the pointer when it is moved, and clears it on Close.
  std::string prefix_;
};

}  // namespace beachdb
