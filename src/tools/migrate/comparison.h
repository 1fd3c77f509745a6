// Finds the keys in which Redis and beachd differ. It scans the keys of Redis and compares each
// with beachd, and then scans the keys of beachd for those that Redis lacks. It uses ordinary
// commands and not the RDB reader, so that it can detect an error of a copy.
//
// Several pages of keys are compared at once, each by a thread with its own connections, so that
// neither server waits for the other. This class is not thread-safe. It returns kIoError or kBusy
// if a server is unavailable.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "tools/beach/commands.h"
#include "tools/beach/remote.h"
#include "tools/migrate/key_probe.h"
#include "tools/migrate/redis_nodes.h"

namespace beachdb::tools {

// Holds the first difference of each key by the key's name.
using KeyDifferences = std::map<std::string, std::string>;

class Comparison {
 public:
  struct Options {
    KeyProber::Likeness likeness = KeyProber::Likeness::kAsReplicated;
    std::int64_t ttl_tolerance_ms = 0;
  };
  // Receives the differences of one page, even if there are none. Returns whether to continue.
  using Visit = std::function<Result<bool>(std::int64_t database, const KeyDifferences&)>;

  // `common` and `redis` must outlive the result.
  static Result<std::unique_ptr<Comparison>> Connect(const Common& common, const RedisSource& redis,
                                                     Options options);
  ~Comparison();

  // Compares all databases. The calling thread runs `visit`, which may call CompareKeys.
  Status CompareAll(const Visit& visit);
  Result<KeyDifferences> CompareKeys(std::int64_t database, std::vector<std::string> keys);

  RedisNodes& redis();
  Remote& beachd();
  // Returns the number of keys that the scans of Redis have listed.
  std::uint64_t keys() const { return keys_; }
  // Returns the number of streams that differ only in details that a replica may lack.
  std::uint64_t differences_in_detail() const { return differences_in_detail_; }

 private:
  class Worker;
  enum class Side : std::uint8_t { kRedis, kBeachd };
  struct Findings {
    KeyDifferences differences;
    std::set<std::string> in_detail;
  };
  struct Page {
    std::int64_t database;
    std::unique_ptr<Worker> worker;
    std::future<Result<Findings>> findings;  // Its destructor waits, so it follows the worker.
  };

  Comparison(const Common& common, const RedisSource& redis, Options options);

  // The next three functions return whether to continue.
  Result<bool> CompareDatabase(std::int64_t database, bool is_listed, const Visit& visit);
  Result<bool> Scan(Side side, std::int64_t database,
                    const std::function<Result<ScanPage>(const std::string&)>& read,
                    const Visit& visit);
  Result<bool> FinishOldestPage(const Visit& visit);
  Status StartPage(Side side, std::int64_t database, std::vector<std::string> keys);

  const Common& common_;
  const RedisSource& source_;
  const Options options_;
  std::unique_ptr<Worker> own_;  // serves the calling thread
  std::vector<std::unique_ptr<Worker>> idle_;
  std::deque<Page> running_;
  std::uint64_t keys_ = 0;
  std::uint64_t differences_in_detail_ = 0;
};

}  // namespace beachdb::tools
