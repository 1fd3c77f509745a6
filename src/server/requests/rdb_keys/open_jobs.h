// Puts the jobs of open receipts back into their queues while keys are written to a file, which
// cannot hold receipts. The result is that of BEACH.RETURN, except that a missing queue gets the
// latest expiry time of its receipts. In both cases, a key of another type receives no jobs, and a
// job of RQ leaves the intermediate list to which its worker has moved it.
//
// The object keeps the numbers of the receipts, and reads one receipt at a time. While it writes a
// set or a sorted set, it also keeps the members of that queue's receipts.
//
// Thread safety: none. Lifetime: the source of the receipts must outlive it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "service/keyspace.h"
#include "types/records.h"
#include "types/transfer/contents.h"

namespace beachdb::rdb_keys {

// Receives a receipt's number, the engine key of its queue, and its size in bytes. Returns whether
// to continue.
using ReceiptVisitor =
    std::function<bool(std::uint64_t number, std::string_view queue, std::size_t bytes)>;
// Visits the receipts whose engine keys are in `range`.
Status VisitReceipts(types::Records& records, const service::KeyRange& range,
                     const ReceiptVisitor& visit);

class OpenJobs {
 public:
  // Returns an encoded receipt, from the snapshot that the keys come from.
  using ReceiptReader =
      std::function<Result<std::string>(std::string_view queue, std::uint64_t number)>;
  using QueueWriter = std::function<Status(std::string_view queue, const types::Contents&)>;

  explicit OpenJobs(ReceiptReader read) : read_(std::move(read)) {}
  // Returns the jobs of all databases, under the engine keys of their queues.
  static Result<OpenJobs> Of(types::Records& records);

  // REQUIRES: the receipts of a queue are added in the order of their numbers.
  void Add(std::string_view queue, std::uint64_t number);
  // Moves the jobs of the queues in `range` to the result.
  OpenJobs Take(const service::KeyRange& range);
  bool empty() const { return numbers_.empty(); }

  // Writes the missing queues that sort before `stored`. If `stored` is a queue with jobs, writes
  // it too and returns true. Call it for each key in ascending order, and then call WriteRest.
  Result<bool> WriteUpTo(types::Records& records, const types::Record& stored,
                         const QueueWriter& write);
  Status WriteRest(const QueueWriter& write);

 private:
  // Writes and forgets the first queue. `stored` is null if its key does not exist.
  Status WriteFirst(const types::Contents* stored, const QueueWriter& write);

  ReceiptReader read_;
  std::map<std::string, std::vector<std::uint64_t>, std::less<>> numbers_;  // by queue
  // The returned jobs of RQ, by the key of the intermediate list that may have them.
  std::map<std::string, std::multiset<std::string, std::less<>>, std::less<>> moved_;
};

}  // namespace beachdb::rdb_keys
