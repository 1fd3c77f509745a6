#include "archive/base_ages.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <fmt/format.h>

#include "archive/shard_logs.h"
#include "archive/text_object.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

constexpr std::string_view kAgeListLabel = "beachdb-archive-ages";
constexpr std::size_t kAgeListBytesMax = 64u << 20;
constexpr std::uint64_t kAgeMsMax = std::uint64_t{1} << 48;  // about 9,000 years
// A writer creates no list while this many exist, such as in a store that refuses deletions.
constexpr std::size_t kAgeListsMax = 4;
// The pauses between two lists double, so a restart loses at most half of a writer's time, or one
// minute if that is more.
constexpr std::uint64_t kAgePauseMinNanos = 10 * kOneSecondNanos;
constexpr std::uint64_t kIdleAgePauseMinNanos = 60 * kOneSecondNanos;
constexpr std::uint64_t kAgePauseMaxNanos = 3600 * kOneSecondNanos;

}  // namespace

std::string EncodeAgeList(const AgeList& list) {
  std::string text = BeginTextObject(kAgeListLabel, list.log);
  for (const BaseAge& base : list.ages)
    text += fmt::format("base {} {} {}\n", base.number, base.position, base.age_ms);
  return EndTextObject(std::move(text));
}

Result<AgeList> DecodeAgeList(std::string_view text) {
  ASSIGN_OR_RETURN(TextObjectReader lines, TextObjectReader::Open(text, kAgeListLabel));
  AgeList list{lines.log(), {}};
  while (!lines.at_end()) {
    ASSIGN_OR_RETURN(std::string_view fields, lines.Take("base"));
    const std::optional<std::uint64_t> number = ParsePlainNumber(TakeField(fields, ' '));
    const std::optional<std::uint64_t> position = ParsePlainNumber(TakeField(fields, ' '));
    const std::optional<std::uint64_t> age_ms = ParsePlainNumber(fields);
    if (!number || !position || !age_ms || *age_ms > kAgeMsMax)
      return lines.Malformed("the number, the position and the age of a base");
    list.ages.push_back({*number, *position, *age_ms});
  }
  return list;
}

std::uint64_t StoredAges::AgeMsOf(std::uint64_t number, std::uint64_t position) const {
  std::uint64_t age_ms = 0;
  for (auto base = std::ranges::lower_bound(ages, number, {}, &BaseAge::number);
       base != ages.end() && base->number == number; ++base) {
    if (base->position == position) age_ms = std::max(age_ms, base->age_ms);
  }
  return age_ms;
}

Result<StoredAges> ReadStoredAges(const LogCatalog& catalog) {
  StoredAges stored;
  ObjectLister lister(catalog.store(), AgesFolder(catalog.log()));
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) break;
    if (!ParseAgeListName(catalog.log(), object->name)) continue;
    ASSIGN_OR_RETURN(const std::optional<std::string> text,
                     catalog.store().Read(object->name, kAgeListBytesMax));
    if (!text) continue;
    const Result<AgeList> list = DecodeAgeList(*text);
    // The list of a newer release is left to that release.
    if (!list.ok() && list.error().code() == Code::kNotSupported) continue;
    stored.objects.push_back(object->name);
    if (list.ok() && list->log == catalog.log())
      stored.ages.insert(stored.ages.end(), list->ages.begin(), list->ages.end());
  }
  std::ranges::sort(stored.ages, {}, &BaseAge::number);
  return stored;
}

BaseAges::BaseAges(const WriterContext& context, LogId log)
    : context_(context),
      catalog_(context.store, log),
      backoff_(kAgePauseMinNanos, kAgePauseMaxNanos) {}

void BaseAges::Add(std::uint64_t number, std::uint64_t position) {
  const auto known = bases_.find(number);
  if (known == bases_.end() || known->second.position != position)
    bases_[number] = {.position = position, .at_nanos = context_.Nanos()};
}

void BaseAges::Replace(std::span<const BaseSummary> bases) {
  std::map<std::uint64_t, Entry> earlier = std::exchange(bases_, {});
  for (const BaseSummary& base : bases) {
    if (base.is_inherited) continue;
    bases_.insert(earlier.extract(base.number));
    Add(base.number, base.position);
  }
}

std::uint64_t BaseAges::AgeMsOf(const Entry& entry) const {
  return entry.age_ms + (context_.Nanos() - entry.at_nanos) / 1'000'000;
}

std::uint64_t BaseAges::NewestOldBase(std::uint64_t keep_ms) const {
  std::uint64_t newest = 0;
  for (const auto& [number, entry] : bases_) {
    if (AgeMsOf(entry) >= keep_ms) newest = number;
  }
  return newest;
}

bool BaseAges::NeedsStoring() const {
  // The first base replaces nothing, except in a shard, where it replaces the parent's log.
  const std::uint64_t first = IsLogOfChild(catalog_.log()) ? 1 : 2;
  const std::uint64_t keep_ms = KeepMs();
  return std::any_of(bases_.lower_bound(first), bases_.end(),
                     [keep_ms](const auto& base) { return base.second.stored_ms < keep_ms; });
}

std::uint64_t BaseAges::DueNanos(std::uint64_t position) const {
  const bool is_idle = loaded_nanos_ && position == exchanged_position_;
  // The last list is not delayed, because an idle server is silent after it.
  const bool is_last = NewestOldBase(KeepMs()) == bases_.rbegin()->first;
  return is_idle && !is_last ? std::max(due_nanos_, idle_due_nanos_) : due_nanos_;
}

void BaseAges::Step(const LogFacts& facts) {
  if (facts.id != catalog_.log() || !facts.makes_bases()) {
    loaded_nanos_.reset();
    due_nanos_ = 0;
    backoff_.Reset();
    return;
  }
  const std::uint64_t position = facts.head->last.position;
  if (!NeedsStoring() || context_.Nanos() < DueNanos(position)) return;
  const Status exchanged = Exchange();
  const std::uint64_t now = context_.Nanos();
  if (!exchanged.ok()) {
    if (!std::exchange(has_failed_, true) && !context_.state.exits()) {
      context_.logger.Warning(
          "the archive cannot update the ages of its bases, so it may delete old data late: " +
          exchanged.error().message());
    }
    due_nanos_ = now + backoff_.Next();
    return;
  }
  has_failed_ = false;
  backoff_.Reset();
  exchanged_position_ = position;
  if (!loaded_nanos_) loaded_nanos_ = now;
  const std::uint64_t pause =
      std::clamp(now - *loaded_nanos_, kAgePauseMinNanos, kAgePauseMaxNanos);
  idle_due_nanos_ = now + std::max(pause, kIdleAgePauseMinNanos);
  due_nanos_ = now + std::min(pause, context_.options.schedule().base_interval_nanos);
}

Status BaseAges::Exchange() {
  ASSIGN_OR_RETURN(StoredAges stored, ReadStoredAges(catalog_));
  AgeList list{catalog_.log(), {}};
  for (auto& [number, entry] : bases_) {
    entry.stored_ms = stored.AgeMsOf(number, entry.position);
    if (entry.stored_ms > AgeMsOf(entry)) {
      entry.age_ms = entry.stored_ms;
      entry.at_nanos = context_.Nanos();
    }
    list.ages.push_back({number, entry.position, AgeMsOf(entry)});
  }
  // A new writer has nothing to add yet.
  if (!loaded_nanos_) return OkStatus();
  for (; stored.objects.size() >= kAgeListsMax; stored.objects.pop_back())
    RETURN_IF_ERROR(context_.store.Delete(stored.objects.back()));
  const std::string name = AgeListName(catalog_.log(), context_.environment.Seed());
  RETURN_IF_ERROR(context_.store.Create(name, EncodeAgeList(list)));
  for (const std::string& old : stored.objects) RETURN_IF_ERROR(context_.store.Delete(old));
  for (const BaseAge& base : list.ages) bases_.at(base.number).stored_ms = base.age_ms;
  return OkStatus();
}

}  // namespace beachdb::archive
