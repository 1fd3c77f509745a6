// The options that decide which data is deleted, and which features the applications rely on: those
// of eviction, job queues, keyspace notifications and idempotent streams. Every server stores them
// in its database, so a restart or a new leader cannot forget them. A cluster runs their CONFIG SET
// on the leader, and shards share the records (see sharded/shared_state.h).
//
// flag_rules.h says how the flags of a node change the stored values.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "server_base/option_keys.h"
#include "service/command_spec.h"
#include "service/settings.h"

namespace beachdb::service {

struct Shard;

inline constexpr std::string_view kStoredOptionNames[] = {"maxmemory",
                                                          "maxmemory-policy",
                                                          "maxmemory-databases",
                                                          "job-queues",
                                                          "job-queues-hold",
                                                          "job-queues-trust-close",
                                                          "notify-keyspace-events",
                                                          "stream-idmp-duration",
                                                          "stream-idmp-maxsize"};

// Maps the names of stored options to valid values, in the form that Setting::Get returns.
using OptionMap = std::map<std::string, std::string, std::less<>>;

bool IsStoredOption(const Setting& setting);
// Returns whether the stored option helps to decide which keys are evicted.
bool AffectsEviction(std::string_view name);
std::string KeyOfStoredOption(std::string_view name);
// Returns whether the request is a CONFIG SET or GET that names only stored options.
bool ConcernsStoredOptions(const CommandSpec& spec, Arguments args);
// Returns whether the request is a CONFIG SET that names at least one stored option.
bool SetsStoredOption(const CommandSpec& spec, Arguments args);
// Writes the option's record. Returns an error if the cluster version is too low for the option, or
// if the call is not part of a turn.
Status WriteStoredOption(Call& call, const Setting& setting, const std::string& value);
// Puts a record that the call has written or deleted into force, until the call is rolled back. It
// ignores a record that is no valid option.
void ApplyOptionRecord(const Call& call, std::string_view key, std::optional<std::string> value);

struct OptionValue {
  std::string name;
  std::string value;

  // Returns whether `name` is a stored option that accepts `value`.
  bool is_valid() const;

  friend bool operator==(const OptionValue&, const OptionValue&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.name, self.value); }
};

// Returns the valid ones among a list of names and values.
OptionMap OptionMapOf(const auto& options) {
  OptionMap map;
  for (const auto& [name, value] : options) {
    if (OptionValue{name, value}.is_valid()) map.emplace(name, value);
  }
  return map;
}

// A compare-and-set of one stored option.
struct OptionUpdate {
  OptionValue option;
  std::optional<std::string> expected;  // nullopt if the option must have no record

  static void Fields(auto& self, auto& visit) { visit(self.option, self.expected); }
};

// Stores all updates and returns true, or changes nothing and returns false if one of them expects
// another value.
Result<bool> UpdateStoredOptions(Call& call, const std::vector<OptionUpdate>& updates);

// Holds one shard's values of these options, and keeps the fields of Shard that depend on them up
// to date. The root's values also hold for the node (NodeJobs::options).
//
// A database lacks records only while it is new, or until its upgrade from release 0.5.0 is
// complete. A node of a cluster evicts nothing until each option of eviction has a source.
//
// Thread safety: thread-safe.
class StoredOptions {
 public:
  enum class Source : std::uint8_t {
    kNode,    // the safest value among the flags of a cluster's nodes
    kRecord,  // overrides kNode
  };

  explicit StoredOptions(Shard& shard) : shard_(shard) {}

  // Returns the value in force, which is that of Service::settings until a source has set one.
  std::string Get(const Setting& setting) const EXCLUDES(mu_);
  std::vector<OptionValue> ValuesFrom(Source source) const EXCLUDES(mu_);

  // Sets or removes the value of one source, and returns the previous one. REQUIRES: it is valid.
  std::optional<std::string> Exchange(Source source, const Setting& setting,
                                      std::optional<std::string> value) EXCLUDES(mu_);
  // Sets these values, and keeps the others. REQUIRES: they are valid.
  void Merge(Source source, const std::vector<OptionValue>& values) EXCLUDES(mu_);
  // Reads the records.
  Status Load() EXCLUDES(mu_);

  // The root holds the node's present flags for the status. They do not affect the values in force.
  OptionMap flags() const EXCLUDES(mu_);
  void SetFlags(OptionMap flags) EXCLUDES(mu_);

 private:
  // Returns null if no source has a value.
  const std::string* Find(const Setting& setting) const REQUIRES(mu_);
  std::string InForce(const Setting& setting) const REQUIRES(mu_);
  void Apply() REQUIRES(mu_);

  Shard& shard_;
  mutable Mutex mu_;
  std::map<std::pair<Source, const Setting*>, std::optional<std::string>> values_ GUARDED_BY(mu_);
  bool has_applied_ GUARDED_BY(mu_) = false;
  OptionMap flags_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
