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
  kBackup,  // a backup followed by a restore (see backups.h)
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
  // The keys that the operation writes. A put or delete has one change. A batch, load or ingestion
  // has any number, and other operations have none.
  std::vector<Change> changes;

  bool operator==(const Op&) const = default;
};

struct WorkloadShape {
  std::uint32_t threads = 1;
  std::uint64_t ops = 200;            // the number of operations, for all threads together
  std::uint64_t keys = 100;           // the number of distinct keys per thread
  std::uint64_t value_max = 300;      // the maximum size of a normal value, in bytes
  std::uint64_t large_one_in = 150;   // one in this many values has `large_value` bytes; 0 for none
  std::uint64_t large_value = 40000;  // the size of a large value, in bytes
};

// Returns random operations whose IDs start at `first_id`. Each thread runs the operations that are
// assigned to it in the returned order.
std::vector<Op> MakeOps(const WorkloadShape& shape, std::uint64_t first_id, Random& random);

// Returns the thread that owns a key, or nullopt if no thread writes such a key.
std::optional<std::uint32_t> ThreadOf(std::string_view key);

// Returns the operation as JSON, with keys and values in base64.
nlohmann::json ToJson(const Op& op);
// Parses the output of ToJson. Like the other JSON parsers of the harness, it throws a
// std::exception on invalid input, which the top-level caller converts to an error.
Op OpFromJson(const nlohmann::json& value);

// Convert between arbitrary bytes and a base64 JSON string.
nlohmann::json BytesToJson(std::string_view bytes);
std::string BytesFromJson(const nlohmann::json& value);

std::string_view OpKindName(OpKind kind);
OpKind OpKindFrom(const std::string& name);

}  // namespace beachdb::tools::crash
