#include "service/stored_options.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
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

// A follower reads the records again after each batch that has this prefix.
static_assert(kStoredOptionPrefix.starts_with(kEventStatePrefix));

bool IsStoredOptionName(std::string_view name) {
  return std::ranges::count(kStoredOptionNames, name) > 0;
}

// Accepts every spelling that CONFIG SET accepts.
bool NamesStoredOption(std::string_view word) {
  const Result<const Setting*> setting = FindSetting(word);
  return setting.ok() && IsStoredOption(**setting);
}

const Setting& SettingNamed(std::string_view name) { return *FindSetting(name).value(); }

Status CheckClusterVersion(const Call& call, std::string_view name, std::string_view value) {
  if (call.service.cluster == nullptr) return OkStatus();
  const std::uint32_t version = call.service.cluster->status()->version;
  // A node of release 0.5.0 would ignore this value, and keep the previous one.
  if (name == "job-queues" && value == "off" && version < cluster::kElementsVersion) {
    return InvalidArgument(fmt::format(
        "job-queues off needs cluster version {}; upgrade all nodes with the flag --job-queues off",
        cluster::kElementsVersion));
  }
  if (!name.starts_with("stream-idmp") || version >= cluster::kStoredFlagsVersion)
    return OkStatus();
  return InvalidArgument(fmt::format("{} needs cluster version {}; upgrade all nodes", name,
                                     cluster::kStoredFlagsVersion));
}

// A full disk accepts these small records, because eviction is a remedy for it, and because a
// changed flag must not wait for free space.
Status WriteOptionRecord(Call& call, std::string_view name, const std::string& value) {
  RETURN_IF_ERROR(NoteSharedChange(call));
  return call.Write(
      {.key = KeyOfStoredOption(name), .value = value, .purpose = Change::Purpose::kRemoval});
}

}  // namespace

bool IsStoredOption(const Setting& setting) { return IsStoredOptionName(setting.name); }

bool AffectsEviction(std::string_view name) {
  return name.starts_with("maxmemory") || name == "job-queues";
}

std::string KeyOfStoredOption(std::string_view name) {
  return name == kEventsOption ? std::string(kStoredOptionPrefix)
                               : fmt::format("{}{}", kNamedOptionPrefix, name);
}

bool ConcernsStoredOptions(const CommandSpec& spec, Arguments args) {
  if (spec.name != "config" || args.size() < 3) return false;
  const bool sets = protocol::Is(args[1], "set") && args.size() % 2 == 0;
  if (!sets && !protocol::Is(args[1], "get")) return false;
  for (std::size_t i = 2; i < args.size(); i += sets ? 2 : 1) {
    if (!NamesStoredOption(args[i])) return false;
  }
  return true;
}

bool SetsStoredOption(const CommandSpec& spec, Arguments args) {
  if (spec.name != "config" || args.size() < 3 || !protocol::Is(args[1], "set")) return false;
  for (std::size_t i = 2; i < args.size(); i += 2) {
    if (NamesStoredOption(args[i])) return true;
  }
  return false;
}

Status WriteStoredOption(Call& call, const Setting& setting, const std::string& value) {
  if (!call.in_turn()) {
    std::size_t other = 2;
    while (other + 2 < call.args.size() && NamesStoredOption(call.args[other])) other += 2;
    return InvalidArgument(
        fmt::format("the cluster stores {} for all nodes, so set {} with a command of its own",
                    setting.name, EscapeBytes(call.args[other])));
  }
  RETURN_IF_ERROR(CheckClusterVersion(call, setting.name, value));
  return WriteOptionRecord(call, setting.name, value);
}

Result<bool> UpdateStoredOptions(Call& call, const std::vector<OptionUpdate>& updates) {
  const OptionMap stored =
      OptionMapOf(call.shard().stored_options.ValuesFrom(StoredOptions::Source::kRecord));
  for (const auto& [option, expected] : updates) {
    if (!option.is_valid())
      return InvalidArgument("the leader does not know this option or its value; upgrade it");
    const auto found = stored.find(option.name);
    if (found == stored.end() ? expected.has_value() : expected != found->second) return false;
  }
  const BoundedCache::OptionChange change(*call.shard().cache);
  for (const OptionUpdate& update : updates) {
    const auto& [name, value] = update.option;
    RETURN_IF_ERROR(WriteOptionRecord(call, name, value));
    ApplyOptionRecord(call, KeyOfStoredOption(name), value);
  }
  return true;
}

void ApplyOptionRecord(const Call& call, std::string_view key, std::optional<std::string> value) {
  constexpr auto kSource = StoredOptions::Source::kRecord;
  const auto* const name = std::ranges::find(kStoredOptionNames, key, KeyOfStoredOption);
  if (name == std::end(kStoredOptionNames)) return;
  const Setting& setting = SettingNamed(*name);
  if (value && !OptionValue{setting.name, *value}.is_valid()) return;
  Shard& shard = call.shard();
  const bool had_expiry_events = WantsExpiryEvents(shard.keyspace_events);
  StoredOptions& options = shard.stored_options;
  call.OnRollback(
      [&options, &setting, before = options.Exchange(kSource, setting, std::move(value))] {
        options.Exchange(kSource, setting, before);
      });
  if (!had_expiry_events && WantsExpiryEvents(shard.keyspace_events))
    call.AfterCommit(
        [&shard] { shard.indexing_pass.Begin(shard.db.Current(), shard.log.NowMs()); });
}

bool OptionValue::is_valid() const {
  Settings tried;
  return IsStoredOptionName(name) && SettingNamed(name).Set(tried, value).ok();
}

std::string StoredOptions::Get(const Setting& setting) const {
  MutexLock lock(mu_);
  return InForce(setting);
}

const std::string* StoredOptions::Find(const Setting& setting) const {
  for (const Source source : {Source::kRecord, Source::kNode}) {
    const auto found = values_.find({source, &setting});
    if (found != values_.end() && found->second) return &*found->second;
  }
  return nullptr;
}

std::string StoredOptions::InForce(const Setting& setting) const {
  const std::string* const value = Find(setting);
  return value != nullptr ? *value : setting.Get(shard_.service.settings);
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
  if (held != value) Apply();
  return value;
}

void StoredOptions::Merge(Source source, const std::vector<OptionValue>& values) {
  MutexLock lock(mu_);
  // All values change first, so that a policy is never in force without its databases.
  bool has_changed = false;
  for (const auto& [name, value] : values)
    has_changed |= std::exchange(values_[{source, &SettingNamed(name)}], value) != value;
  if (has_changed) Apply();
}

OptionMap StoredOptions::flags() const {
  MutexLock lock(mu_);
  return flags_;
}

void StoredOptions::SetFlags(OptionMap flags) {
  MutexLock lock(mu_);
  flags_ = std::move(flags);
}

void StoredOptions::Apply() {
  has_applied_ = true;
  Settings in_force;
  bool has_only_own_flag = false;
  for (const std::string_view name : kStoredOptionNames) {
    const Setting& setting = SettingNamed(name);
    const Status parsed = setting.Set(in_force, InForce(setting));
    CHECK(parsed.ok());
    has_only_own_flag |= AffectsEviction(name) && Find(setting) == nullptr;
  }
  if (has_only_own_flag && shard_.service.cluster != nullptr) in_force.maxmemory = 0;
  shard_.keyspace_events = in_force.keyspace_events;
  shard_.stream_idmp_duration = in_force.stream_idmp_duration;
  shard_.stream_idmp_maxsize = in_force.stream_idmp_maxsize;
  shard_.cache->SetOptions(EvictionOptions::Of(in_force));
  const JobOptions options = JobOptions::Of(in_force);
  shard_.job_options.Set(options);
  if (!shard_.layout) shard_.service.jobs.options.Set(options);
}

Status StoredOptions::Load() {
  const std::shared_ptr<Db> db = shard_.db.Current();
  Iterator record =
      db->NewIterator(ScanOptions{.fill_cache = false, .prefix = kStoredOptionPrefix});
  OptionMap stored;
  for (record.SeekToFirst(); record.Valid(); record.Next()) {
    const auto* const name = std::ranges::find(kStoredOptionNames, record.key(), KeyOfStoredOption);
    if (name == std::end(kStoredOptionNames)) continue;
    if (OptionValue{std::string(*name), std::string(record.value())}.is_valid()) {
      stored.emplace(*name, record.value());
    } else {
      shard_.service.logger.Warning(
          fmt::format("ignoring the stored value '{}' of {}, because it is invalid",
                      EscapeBytes(record.value()), *name));
    }
  }
  RETURN_IF_ERROR(record.status());

  MutexLock lock(mu_);
  bool has_changed = !has_applied_;
  for (const std::string_view name : kStoredOptionNames) {
    const auto found = stored.find(name);
    // Only the import of a shard deletes a record. A sharded root's values have no records.
    if (found == stored.end() && !shard_.layout) continue;
    const auto value = found == stored.end() ? std::nullopt : std::optional(found->second);
    const auto before = std::exchange(values_[{Source::kRecord, &SettingNamed(name)}], value);
    has_changed |= before != value;
    if (before && value && before != value) {
      shard_.service.logger.Info(fmt::format("the cluster has changed {} from '{}' to '{}'", name,
                                             EscapeBytes(*before), EscapeBytes(*value)));
    }
  }
  if (has_changed) Apply();
  return OkStatus();
}

}  // namespace beachdb::service
