// What the server knows about queue libraries: how their jobs look, and which write records a job.
// libraries.cc has one table with a row for each library. See docs/internals/receipts.md.
//
// Thread safety: all functions are thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "service/command_spec.h"
#include "types/metadata.h"

namespace beachdb::service {

class JobQueues;

// The kinds are ordered by the number of failures after which an element returns to its queue.
enum class ElementKind : std::uint8_t { kOpaque, kMessage, kJob };

// Says whether a worker names the job in a write, its record, before it runs the job.
enum class Recording : std::uint8_t {
  kUnexpected,  // A record ends the receipt, but its absence shows nothing.
  kUsual,       // The library has a setting that turns its records off.
  kAlways,
};

struct ElementTraits {
  ElementKind kind = ElementKind::kOpaque;
  std::uint64_t identity = 0;  // a hash that the job's record has too, or 0 if it has none
  Recording recording = Recording::kUnexpected;
};

// Recognize reads at most this many bytes at each end of an element.
inline constexpr std::size_t kExaminedBytes = 4096;

// Returns what an element of the collection `client_key` is, whatever job-queues says.
ElementTraits Recognize(std::string_view client_key, types::Type type, std::string_view element);

// Returns whether the key is [prefix:]rq:queue:NAME, all of whose elements are jobs.
bool IsQueueOfRq(std::string_view client_key);
// A worker of RQ that has one queue moves its job to the list with this suffix.
inline constexpr std::string_view kRqIntermediateSuffix = ":intermediate";

// The keys in the arguments of the next three functions may have the prefix of their database.
// REQUIRES: `args` fits the command's arity.

// Returns the identity of the recorded job, or nullopt if the request is no record.
std::optional<std::uint64_t> FindJobRecord(const CommandSpec& spec, Arguments args);
inline bool IsJobRecord(const CommandSpec& spec, Arguments args) {
  return FindJobRecord(spec, args).has_value();
}
// Returns whether the request adds a new job to a list, or anything to a list that `named` selects.
// Sidekiq uses RPUSH only to hand its unfinished jobs back when it stops, so those are not new.
bool PushesJob(const JobQueues& named, const CommandSpec& spec, Arguments args);

// Returns the key patterns for which the name of a library stands in job-queues. The result is
// empty for any other word.
std::vector<std::string_view> UsualKeysOf(std::string_view library);

}  // namespace beachdb::service
