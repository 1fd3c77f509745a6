// Generates the operations that crash workers execute. They are derived from a seed in advance, so
// that a run can be repeated with exactly the same workload.
//
// Each thread writes its own keys ("t<thread>/..."). The order of the operations on a key is
// therefore known, and so is the expected state after a crash. Each value starts with the ID of its
// operation, so different operations never write the same value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/random.h"

namespace beachdb::tools::crash {

enum class OpKind : std::uint8_t {
  kPut,
  kDelete,
  kBatch,
  kSyncWal,
  kFlush,
  kCompact,
  kCheckpoint,
  kLoad,    // a bulk load of puts in key order
  kIngest,  // the ingestion of an external table file
  kBackup,  // a backup followed by a restore (see worker.cc)
};

struct Change {
  std::string key;
  std::optional<std::string> value;  // nullopt for a deletion

  bool operator==(const Change&) const = default;
};

struct Op {
  std::uint64_t id = 0;  // starts at 1 and is unique within a scenario
  std::uint32_t thread = 0;
  OpKind kind = OpKind::kPut;
  bool sync = false;
  // The keys and values that the operation writes. A put or a delete has exactly one entry here. A
  // batch, a bulk load or an ingestion can have any number of entries. For other operations, the
  // list is empty.
  std::vector<Change> changes;

  bool operator==(const Op&) const = default;
};

struct WorkloadShape {
  std::uint32_t threads = 1;
  std::uint64_t ops = 200;   // the number of operations, for all threads together
  std::uint64_t keys = 100;  // the number of distinct keys per thread
  // The maximum size of a value in bytes, except for the occasional values of size `large_value`.
  std::uint64_t value_max = 300;
  // On average, one in this many values has the size `large_value`. 0 disables these large values.
  std::uint64_t large_one_in = 150;
  std::uint64_t large_value = 40000;  // the size of a large value, in bytes
};

// Returns a list of random operations whose IDs start at `first_id`. Each operation is assigned to
// one thread, and a thread runs its operations in list order.
std::vector<Op> MakeOps(const WorkloadShape& shape, std::uint64_t first_id, Random& random);

// Returns the number of the thread that writes `key`, or nullopt if no thread of the workload
// writes such a key.
std::optional<std::uint32_t> ThreadOf(std::string_view key);

// Returns the operation as JSON, with keys and values in base64.
nlohmann::json ToJson(const Op& op);
// Parses the output of ToJson. Like the other JSON parsers of the harness, it throws a
// std::exception on invalid input, which the top-level caller converts to an error.
Op OpFromJson(const nlohmann::json& value);

// These two functions convert arbitrary bytes to a base64 JSON string and back.
nlohmann::json BytesToJson(std::string_view bytes);
std::string BytesFromJson(const nlohmann::json& value);

std::string_view OpKindName(OpKind kind);
OpKind OpKindFrom(const std::string& name);

}  // namespace beachdb::tools::crash
