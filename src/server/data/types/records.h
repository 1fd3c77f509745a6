// The interface through which collections read and write their records. The server implements it on
// top of the running command (service/call_records.h), the tools on top of a snapshot
// (snapshot_records.h), and the tests on top of a map (memory_records_test_util.h).
//
// Any function can fail because the command has reached a limit, or must first fetch a record from
// the disk. Callers return such an error unchanged. The server then undoes the command's writes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "beachdb/explain.h"
#include "beachdb/result.h"

namespace beachdb::types {

class BodyCache;

struct Record {
  std::string_view key;
  std::string_view value;
  std::uint64_t expires_at_ms = 0;  // Only strings and metadata records can expire.
  bool is_metadata = false;
};

// Receives one record of a scan, and returns whether the scan should continue. The record's views
// are valid only during the call.
using RecordVisitor = std::function<Result<bool>(const Record&)>;

// Says whether a scan needs the values of records that are not collection metadata.
enum class ScanValues : std::uint8_t { kRead, kSkip };

// A hash, list, set or sorted set is packed into its metadata while it is within both limits.
struct InlineLimits {
  std::uint64_t elements = 128;
  std::uint64_t bytes = 4096;

  bool Allow(std::uint64_t element_count, std::uint64_t byte_count) const {
    return element_count <= elements && byte_count <= bytes;
  }
};

class Records {
 public:
  virtual ~Records() = default;

  // Returns whether the record exists, and copies its value into `value` if it does. Reads see all
  // earlier writes.
  virtual Result<bool> Get(std::string_view key, std::string& value) = 0;
  // Visits the records in [from, to). The visitor may use all functions of this class, but it must
  // not write a key that the scan has yet to reach. A scan passes over deleted records that are not
  // yet compacted, so keep the bounds tight. REQUIRES: neither bound is empty.
  virtual Status Scan(std::string_view from, std::string_view to, ScanOrder order,
                      const RecordVisitor& visit) = 0;
  // Works like Scan for a visitor that needs only keys and metadata records. The value of any other
  // record may be empty, so that large values need not be read.
  virtual Status ScanKeys(std::string_view from, std::string_view to, ScanOrder order,
                          const RecordVisitor& visit) {
    return Scan(from, to, order, visit);
  }
  // Works like Scan, but first passes up to `skips` records, and subtracts their number from it.
  virtual Status ScanAfter(std::string_view from, std::string_view to, ScanOrder order,
                           std::uint64_t& skips, const RecordVisitor& visit) {
    return Scan(from, to, order, [&](const Record& record) -> Result<bool> {
      if (skips == 0) return visit(record);
      --skips;
      return true;
    });
  }

  // Hints that Get will soon look up, in this order, the records whose keys start like these keys
  // of one part of a body.
  static constexpr std::size_t kPrefetchMax = 16;
  virtual void Prefetch(std::span<const std::string_view> /*keys*/) {}

  // The writes copy their arguments. Put returns kInvalidArgument if the key or value is too long.
  virtual Status Put(const Record& record) = 0;
  virtual Status Delete(std::string_view key) = 0;
  // Deletes the records in [from, to). It costs as much as 64 single deletes.
  virtual Status DeleteRange(std::string_view from, std::string_view to) = 0;

  // Counts CPU work that the functions above do not see, at roughly one unit per nanosecond.
  virtual Status Spend(std::uint64_t units) = 0;
  // Counts memory that the caller is about to allocate, until the end of the command. Call it for
  // every temporary structure that can grow with the stored data.
  virtual Status Hold(std::size_t bytes) = 0;

  virtual Random& random() = 0;
  virtual InlineLimits inline_limits() const = 0;
  // Returns a list in which a pop can leave members of the body `id` for the next few commands, or
  // null if there is no such place. The list is only a hint, and may be emptied at any time.
  virtual std::vector<std::string>* PopCandidates(std::uint64_t /*id*/) { return nullptr; }
  // Returns the cache that follows the writes of these records, or null if there is none.
  virtual BodyCache* body_cache() { return nullptr; }
  // Returns whether the records never change, so that a read may leave its state in the cache.
  virtual bool is_snapshot() const { return false; }
};

}  // namespace beachdb::types
