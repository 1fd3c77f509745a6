// The options on which all nodes of a cluster must agree: notify-keyspace-events, and those that
// begin with job-queues or maxmemory. A cluster runs their CONFIG SET on the leader, which
// stores the value with the data, and shards share it (see sharded/shared_state.h). A stored value
// overrides the node's own.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "service/command_spec.h"
#include "service/settings.h"

namespace beachdb::service {

struct Shard;

inline constexpr std::string_view kStoredOptionPrefix = "\xff\xffno";

bool IsStoredOption(const Setting& setting);
// Returns whether the request is a CONFIG SET or GET that names only stored options.
bool ConcernsStoredOptions(const CommandSpec& spec, Arguments args);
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

// Holds one shard's values of these options, and keeps Shard::keyspace_events, Shard::job_options
// and Shard::cache equal to them. The root's values also hold for the node (NodeJobs::options).
//
// Thread safety: thread-safe.
class StoredOptions {
 public:
  enum class Source : std::uint8_t {
    kNode,     // SIGHUP, or CONFIG SET on a standalone server
    kCluster,  // a record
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
  // Reads the records. A standalone server ignores them, and logs those that differ from its
  // values.
  Status Load() EXCLUDES(mu_);

 private:
  std::string InForce(const Setting& setting) const REQUIRES(mu_);
  void Apply(const Setting& changed) REQUIRES(mu_);

  Shard& shard_;
  mutable Mutex mu_;
  std::map<std::pair<Source, const Setting*>, std::optional<std::string>> values_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
