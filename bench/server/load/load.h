// Generates load for any RESP server or for etcd. It uses one thread, with one write and one read
// per round trip.
//
// In closed-loop mode, each connection sends its next pipeline when the previous one has been
// answered. In open-loop mode, pipelines are scheduled at a fixed rate. Their latency is measured
// from the scheduled time, even if they had to wait for a connection. A stall therefore counts
// against every request that it delayed, which avoids coordinated omission.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/histogram.h"
#include "base/random.h"
#include "beachdb/result.h"
#include "bench/server/load/codec.h"

namespace beachdb::bench {

// The names of the commands, in the order of LoadCommand.
inline constexpr std::array<const char*, 4> kLoadCommands = {"get", "set", "incr", "ping"};
enum class KeyOrder : std::uint8_t { kUniform, kZipf, kEachOnce };

struct LoadPlan {
  std::string address = "localhost:6379";
  LoadProtocol protocol = LoadProtocol::kResp;
  std::uint64_t connections = 50;
  std::uint64_t idle = 0;  // additional connections, which send only one PING
  std::uint64_t pipeline = 1;
  std::uint64_t rate = 0;  // requests per second; 0 for closed-loop mode
  std::uint64_t ms = 3000;
  std::array<std::uint64_t, kLoadCommands.size()> weights{};
  std::uint64_t keys = 100'000;
  std::uint64_t first_key = 0;
  // If this is not empty, a server gets only the keys whose hash slots are in one of these ranges.
  // Each range includes both of its ends.
  std::vector<std::pair<int, int>> slots;
  KeyOrder order = KeyOrder::kUniform;
  std::uint64_t value_bytes = 100;
  std::uint64_t seed = 1;
};

struct LoadResult {
  std::array<Histogram, kLoadCommands.size()> nanos;
  std::uint64_t absent = 0;  // number of GETs that found no value
  std::uint64_t elapsed_nanos = 0;
};

// Runs the load against a server, until the plan is complete or `stop` becomes true. Returns an
// error if a reply is an error or a value has the wrong size.
Result<LoadResult> LoadServer(const LoadPlan& plan, const std::atomic<bool>& stop);
// Runs the GETs of the plan directly against the library, with one thread instead of each
// connection.
Result<LoadResult> LoadLibrary(const LoadPlan& plan, const std::string& directory,
                               std::uint64_t memory);

}  // namespace beachdb::bench
