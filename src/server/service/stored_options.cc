#include "service/stored_options.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <set>
#include <string_view>

#include <fmt/format.h>

#include "base/check.h"
#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/eviction/bounded_cache.h"
#include "service/notify/key_events.h"
#include "service/service.h"
#include "service/sharded/shared_state.h"

namespace beachdb::service {
namespace {

constexpr std::string_view kStoredOptionNames[] = {
    kEventsOption, "job-queues",       "job-queues-hold",    "job-queues-trust-close",
    "maxmemory",   "maxmemory-policy", "maxmemory-databases"};
// A follower reads the records again after each batch that has this prefix.
static_assert(kStoredOptionPrefix.starts_with(kEventStatePrefix));

bool NamesStoredOption(std::string_view word) {
  return std::ranges::any_of(kStoredOptionNames,
                             [word](std::string_view name) { return protocol::Is(word, name); });
}

std::string KeyOfStoredOption(std::string_view name) {
  return name == kEventsOption ? std::string(kStoredOptionPrefix)
                               : fmt::format("{}:{}", kStoredOptionPrefix, name);
}

const Setting& SettingNamed(std::string_view name) { return *FindSetting(name).value(); }

}  // namespace

bool IsStoredOption(const Setting& setting) { return NamesStoredOption(setting.name); }

bool ConcernsStoredOptions(const CommandSpec& spec, Arguments args) {
  if (spec.name != "config" || args.size() < 3) return false;
  const bool sets = protocol::Is(args[1], "set") && args.size() % 2 == 0;
  if (!sets && !protocol::Is(args[1], "get")) return false;
  for (std::size_t i = 2; i < args.size(); i += sets ? 2 : 1) {
    if (!NamesStoredOption(args[i])) return false;
  }
  return true;
}

Status WriteStoredOption(Call& call, const Setting& setting, const std::string& value) {
  if (!call.in_turn()) {
    std::size_t other = 2;
    while (other + 2 < call.args.size() && NamesStoredOption(call.args[other])) other += 2;
    return InvalidArgument(
        fmt::format("the cluster stores {} for all nodes, so set {} with a command of its own",
                    setting.name, EscapeBytes(call.args[other])));
  }
  // The status shows the version of the root, which rises a moment before that of a shard.
  if (setting.name != kEventsOption && !call.shard().log.allows_receipts() &&
      !call.service.shard().log.allows_receipts()) {
    return InvalidArgument(fmt::format("{} needs cluster version {}; upgrade all nodes",
                                       setting.name, cluster::kReceiptsVersion));
  }
  if (setting.name == kEventsOption &&
      (ParseEventClasses(value).value_or(0) & kOverwriteEvents) != 0 &&
      !call.service.shard().log.allows_receipts())
    return InvalidArgument("the event classes o and c need cluster version 3; upgrade all nodes");
  RETURN_IF_ERROR(NoteSharedChange(call));
  // Eviction is a remedy for a full disk, so its options can still be stored then.
  using enum Change::Purpose;
  const bool evicts = std::string_view(setting.name).starts_with("maxmemory");
  return call.Write({.key = KeyOfStoredOption(setting.name),
                     .value = value,
                     .purpose = evicts ? kRemoval : kNewData});
}

void ApplyOptionRecord(const Call& call, std::string_view key, std::optional<std::string> value) {
  constexpr auto kSource = StoredOptions::Source::kCluster;
  const auto* const name = std::ranges::find(kStoredOptionNames, key, KeyOfStoredOption);
  if (name == std::end(kStoredOptionNames)) return;
  const Setting& setting = SettingNamed(*name);
  if (value && !OptionValue{setting.name, *value}.is_valid()) return;
  StoredOptions& options = call.shard().stored_options;
  call.OnRollback(
      [&options, &setting, before = options.Exchange(kSource, setting, std::move(value))] {
        options.Exchange(kSource, setting, before);
      });
}

bool OptionValue::is_valid() const {
  Settings tried;
  return NamesStoredOption(name) && SettingNamed(name).Set(tried, value).ok();
}

std::string StoredOptions::Get(const Setting& setting) const {
  MutexLock lock(mu_);
  return InForce(setting);
}

std::string StoredOptions::InForce(const Setting& setting) const {
  for (const Source source : {Source::kCluster, Source::kNode}) {
    const auto found = values_.find({source, &setting});
    if (found != values_.end() && found->second) return *found->second;
  }
  return setting.Get(shard_.service.settings);
}

std::vector<OptionValue> StoredOptions::ValuesFrom(Source source) const {
  MutexLock lock(mu_);
  std::vector<OptionValue> values;
  for (const auto& [key, value] : values_) {
    if (key.first == source && value) values.push_back({key.second->name, *value});
  }
  return values;
}

std::optional<std::string> StoredOptions::Exchange(Source source, const Setting& setting,
                                                   std::optional<std::string> value) {
  MutexLock lock(mu_);
  std::optional<std::string>& held = values_[{source, &setting}];
  held.swap(value);
  if (held != value) Apply(setting);
  return value;
}

void StoredOptions::Merge(Source source, const std::vector<OptionValue>& values) {
  MutexLock lock(mu_);
  // All values change first, so that a policy is never in force without its databases.
  std::vector<const Setting*> changed;
  for (const auto& [name, value] : values) {
    const Setting* const setting = &SettingNamed(name);
    if (std::exchange(values_[{source, setting}], value) != value) changed.push_back(setting);
  }
  for (const Setting* const setting : changed) Apply(*setting);
}

void StoredOptions::Apply(const Setting& changed) {
  Settings in_force;
  for (const std::string_view name : kStoredOptionNames) {
    const Setting& setting = SettingNamed(name);
    const Status parsed = setting.Set(in_force, InForce(setting));
    CHECK(parsed.ok());
  }
  if (changed.name == kEventsOption) {
    shard_.keyspace_events = in_force.keyspace_events;
    return;
  }
  shard_.cache->SetOptions(EvictionOptions::Of(in_force));
  const JobOptions options = JobOptions::Of(in_force);
  shard_.job_options.Set(options);
  if (!shard_.layout) shard_.service.jobs.options.Set(options);
}

Status StoredOptions::Load() {
  const Service& service = shard_.service;
  const std::shared_ptr<Db> db = shard_.db.Current();
  Iterator record =
      db->NewIterator(ScanOptions{.fill_cache = false, .prefix = kStoredOptionPrefix});
  std::set<std::string_view> absent(std::begin(kStoredOptionNames), std::end(kStoredOptionNames));
  for (record.SeekToFirst(); record.Valid(); record.Next()) {
    const auto* const name = std::ranges::find(kStoredOptionNames, record.key(), KeyOfStoredOption);
    if (name == std::end(kStoredOptionNames)) continue;
    absent.erase(*name);
    const std::string value(record.value());
    const Setting& setting = SettingNamed(*name);
    if (service.cluster != nullptr && OptionValue{setting.name, value}.is_valid()) {
      if (const std::string before = Get(setting); before != value) {
        service.logger.Info(fmt::format("{} is '{}' instead of '{}', as stored by CONFIG SET",
                                        *name, EscapeBytes(value), EscapeBytes(before)));
      }
      Exchange(Source::kCluster, setting, value);
    } else if (setting.text == &Settings::maxmemory_databases && Get(setting).empty() &&
               !value.empty() && OptionValue{setting.name, value}.is_valid()) {
      // The default would expose the other databases to a policy in the server's configuration.
      service.logger.Info(fmt::format("{} is '{}', as a cluster has stored it", *name, value));
      Exchange(Source::kNode, setting, value);
    } else if (value != Get(setting)) {
      service.logger.Warning(
          fmt::format("ignoring the value '{}' that a cluster has stored for {}, because {}; set "
                      "the option again if it is still needed",
                      EscapeBytes(value), *name,
                      service.cluster != nullptr ? "it is invalid" : "this server is standalone"));
    }
  }
  // Only the import of a shard deletes a record. The root's values have no records.
  if (!record.status().ok() || !shard_.layout) return record.status();
  for (const std::string_view name : absent)
    Exchange(Source::kCluster, SettingNamed(name), std::nullopt);
  return OkStatus();
}

}  // namespace beachdb::service
