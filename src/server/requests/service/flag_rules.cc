#include "service/flag_rules.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/strings.h"
#include "service/eviction/eviction_options.h"
#include "service/jobs/job_options.h"
#include "service/keyspace.h"
#include "service/notify/key_events.h"

namespace beachdb::service {
namespace {

constexpr std::string_view kDatabasesFlag = "maxmemory-databases";

std::optional<std::string> ValueIn(const OptionMap& options, std::string_view name) {
  const auto found = options.find(name);
  return found == options.end() ? std::nullopt : std::optional(found->second);
}

std::string DefaultOfFlag(std::string_view name) { return FindSetting(name).value()->Get({}); }

// Returns whether a node without this flag evicts nothing.
bool TurnsEvictionOn(std::string_view name) {
  return name == "maxmemory" || name == "maxmemory-policy";
}

// REQUIRES: the option is numeric, and the value is valid.
std::uint64_t NumberOfFlag(std::string_view name, std::string_view value) {
  const Setting& setting = *FindSetting(name).value();
  Settings parsed;
  const Status set = setting.Set(parsed, value);
  CHECK(set.ok());
  return parsed.*setting.number;
}

// Returns whether the value `a` keeps all data, jobs and events that the value `b` keeps.
bool IsAsSafe(std::string_view name, std::string_view a, std::string_view b) {
  if (a == b) return true;
  if (name == "maxmemory-policy")
    return a == "noeviction" || (a.starts_with("volatile") && b.starts_with("allkeys"));
  if (name == kDatabasesFlag) {
    // An empty list covers more databases than any other, but fewer kinds of keys in them.
    return !a.empty() && !b.empty() &&
           (ParseEvictedDatabases(a).value() & ~ParseEvictedDatabases(b).value()) == 0;
  }
  if (name == "job-queues") {
    const JobQueues first = JobQueues::Parse(a).value(), second = JobQueues::Parse(b).value();
    if (first.is_off()) return false;
    return std::ranges::all_of(second.patterns(), [&first](const std::string& pattern) {
      return std::ranges::count(first.patterns(), pattern) > 0;
    });
  }
  const std::uint64_t first = NumberOfFlag(name, a), second = NumberOfFlag(name, b);
  if (name == "maxmemory") return first == 0 || (second != 0 && first >= second);
  if (name == kEventsOption) return (first & second) == second;
  return name == "job-queues-trust-close" ? first <= second : first >= second;
}

// Returns whether the values differ at most in their spelling, or are both missing.
bool IsSameFlag(std::string_view name, const std::optional<std::string>& a,
                const std::optional<std::string>& b) {
  return a && b ? IsAsSafe(name, *a, *b) && IsAsSafe(name, *b, *a) : a == b;
}

// Returns nullopt if two lists of databases have none in common.
std::optional<std::string> SaferValue(std::string_view name, const std::string& a,
                                      const std::string& b) {
  if (IsAsSafe(name, a, b)) return a;
  if (IsAsSafe(name, b, a)) return b;
  if (name == kEventsOption)
    return FormatEventClasses(NumberOfFlag(name, a) | NumberOfFlag(name, b));
  if (name == "job-queues" && JobQueues::Parse(a + "," + b).ok()) return a + "," + b;
  if (name != kDatabasesFlag) return a;
  // Only a list says which databases hold a cache.
  if (a.empty() || b.empty()) return a + b;
  const unsigned common = ParseEvictedDatabases(a).value() & ParseEvictedDatabases(b).value();
  std::string list;
  for (int database = 0; database < kDatabases; ++database) {
    if ((common >> database & 1) != 0) list += (list.empty() ? "" : ",") + std::to_string(database);
  }
  return list.empty() ? std::nullopt : std::optional(list);
}

// Returns the values that hold before any changed flag acts.
OptionMap CompletedOptions(const FlagSituation& situation) {
  OptionMap options = situation.stored;
  if (!situation.voters.empty()) {
    options.merge(SafestOptions(situation.voters));
    return options;
  }
  const OptionMap own = SafestOptions({situation.flags});
  // Release 0.5.0 never writes this record. Its standalone servers ignore the records of a former
  // cluster, so those must not delete more after the upgrade than the flags did before it.
  const bool was_ignored = !options.contains("stream-idmp-duration");
  options.merge(OptionMap(situation.flags));
  if (was_ignored) options = SafestOptions({options, situation.flags});
  options.merge(OptionMap(own));
  return options;
}

bool VotersAgreeOn(const FlagSituation& situation, std::string_view name) {
  return std::ranges::all_of(situation.voters, [&](const OptionMap& voter) {
    return IsSameFlag(name, ValueIn(voter, name), ValueIn(situation.flags, name));
  });
}

// Returns whether a change of this option may be waiting on one of the voters.
bool IsDisputed(const FlagSituation& situation, const OptionMap& current, std::string_view name) {
  return !VotersAgreeOn(situation, name) &&
         std::ranges::any_of(situation.voters, [&](const OptionMap& voter) {
           return voter.contains(name) &&
                  !IsSameFlag(name, ValueIn(voter, name), ValueIn(current, name));
         });
}

// A new limit must not apply before the list of databases that was given with it.
bool MayDeleteMore(const FlagSituation& situation, const OptionMap& current,
                   std::string_view name) {
  return !situation.has_silent_voter && VotersAgreeOn(situation, name) &&
         std::ranges::none_of(kStoredOptionNames, [&](std::string_view other) {
           return AffectsEviction(name) && AffectsEviction(other) &&
                  IsDisputed(situation, current, other);
         });
}

// Returns the value that an option gets when its flag `old` is removed, or nullopt if it stays.
std::optional<std::string> ValueAfterRemoval(std::string_view name, const std::string& old,
                                             const std::string& stored) {
  if ((!TurnsEvictionOn(name) && name != kEventsOption) || !IsSameFlag(name, old, stored))
    return std::nullopt;
  return DefaultOfFlag(name);
}

}  // namespace

OptionMap FlagsOf(const Settings& settings) {
  OptionMap flags;
  for (const std::string_view name : kStoredOptionNames) {
    std::string value = FindSetting(name).value()->Get(settings);
    if (settings.given.contains(name) || value != DefaultOfFlag(name))
      flags.emplace(name, std::move(value));
  }
  return flags;
}

OptionMap SafestOptions(const std::vector<OptionMap>& nodes) {
  OptionMap safest;
  for (const std::string_view name : kStoredOptionNames) {
    std::vector<std::string> values;
    for (const OptionMap& node : nodes) {
      if (const auto flag = ValueIn(node, name); flag || TurnsEvictionOn(name))
        values.push_back(flag ? *flag : DefaultOfFlag(name));
    }
    std::optional<std::string> result = values.empty() ? DefaultOfFlag(name) : values.front();
    for (const std::string& value : values) {
      if (result) result = SaferValue(name, *result, value);
    }
    if (result) safest.emplace(name, *std::move(result));
  }
  return safest;
}

FlagPlan PlanFlags(const FlagSituation& situation) {
  const OptionMap completed = CompletedOptions(situation);
  const OptionMap& remembered = situation.remembered ? *situation.remembered : situation.flags;
  FlagPlan plan;
  for (const std::string_view name : kStoredOptionNames) {
    const std::optional<std::string> stored = ValueIn(situation.stored, name);
    const std::optional<std::string> flag = ValueIn(situation.flags, name);
    const std::optional<std::string> old = ValueIn(remembered, name);
    const std::optional<std::string> current = ValueIn(completed, name);
    std::optional<std::string> wanted;
    if (current && !IsSameFlag(name, old, flag))
      wanted = flag ? flag : ValueAfterRemoval(name, *old, *current);
    const bool waits = !current || (wanted && !IsAsSafe(name, *wanted, *current) &&
                                    !MayDeleteMore(situation, completed, name));
    if (waits) plan.waiting.emplace_back(name);
    if (const auto& kept = waits ? old : flag) plan.remembered.emplace(name, *kept);
    // A changed flag is stored even if it seems to change nothing, because `stored` may be stale.
    if (wanted && !waits) {
      plan.updates.push_back({{std::string(name), *wanted}, stored});
    } else if (current && current != stored) {
      plan.updates.push_back({{std::string(name), *current}, stored});
    }
  }
  return plan;
}

bool FlagDiffers(const OptionMap& flags, std::string_view name, std::string_view stored) {
  const std::optional<std::string> flag = ValueIn(flags, name);
  return !IsSameFlag(name, flag ? *flag : DefaultOfFlag(name), std::string(stored));
}

std::string DescribeFlag(const OptionMap& flags, std::string_view name) {
  const std::optional<std::string> flag = ValueIn(flags, name);
  return flag ? fmt::format("'{}'", EscapeBytes(*flag)) : "not set";
}

std::optional<std::string> DescribeOverriddenFlags(const OptionMap& stored,
                                                   const OptionMap& flags) {
  std::vector<std::string> differences;
  for (const auto& [name, value] : stored) {
    if (!FlagDiffers(flags, name, value)) continue;
    differences.push_back(fmt::format("{} is '{}' (the flag is {})", name, EscapeBytes(value),
                                      DescribeFlag(flags, name)));
  }
  if (differences.empty()) return std::nullopt;
  return fmt::format(
      "these stored options differ from the flags: {}; they stay in force until CONFIG SET or a "
      "changed flag replaces them",
      fmt::join(differences, ", "));
}

}  // namespace beachdb::service
