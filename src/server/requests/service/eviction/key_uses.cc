#include "service/eviction/key_uses.h"

#include <algorithm>

#include "service/call.h"
#include "service/eviction/access_outbox.h"
#include "service/eviction/access_table.h"

namespace beachdb::service {
namespace {

bool IsTrackedKey(const Service& service, std::string_view key) {
  return IsClientKey(key) && service.accesses->Tracks(DatabaseOf(key));
}

void ReportWarmth(const Shard& shard, const cluster::Warmth& warmth, std::uint64_t now) {
  if (shard.service.cluster != nullptr)
    shard.service.access_outbox->Add({shard.number, now, warmth});
}

void NoteKeyUse(const Shard& shard, std::string_view key, AccessTable::Use use,
                std::uint64_t salt) {
  const Service& service = shard.service;
  if (!IsTrackedKey(service, key)) return;
  const std::uint64_t now = service.clock.MonotonicNanos();
  if (const auto warmth = service.accesses->Note(AccessTable::HashOf(key), use, now, salt))
    ReportWarmth(shard, *warmth, now);
}

}  // namespace

void NoteKeyRead(const Call& call, std::string_view key) {
  const CommandSpec& spec = *call.command.spec;
  if (spec.has(kNoTouch) || (call.pipeline.client.no_touch && spec.name != "touch")) return;
  NoteKeyUse(call.shard(), key, AccessTable::Use::kRead, call.work());
}

void NoteKeyRead(const Shard& shard, std::string_view key) {
  NoteKeyUse(shard, key, AccessTable::Use::kRead, /*salt=*/0);
}

// A write renews the time even after CLIENT NO-TOUCH, because it may have created the key.
void NoteKeyWritten(const Call& call, std::string_view key) {
  using enum AccessTable::Use;
  const CommandSpec& spec = *call.command.spec;
  if (spec.has(kNoTouch)) return;
  const bool has_read = spec.keys.first != 0 && spec.LooksUp(call.args);
  NoteKeyUse(call.shard(), key,
             has_read || call.pipeline.client.no_touch ? kUncountedWrite : kWrite, call.work());
}

void ApplyEvictionHint(const Call& call, std::string_view key, const EvictionHint& hint) {
  constexpr std::uint64_t kTicksPerSecond = kSecond / AccessTable::kTickNanos;
  AccessTable& table = *call.service.accesses;
  const bool applies = table.order() == AccessOrder::kFrequency ? hint.frequency.has_value()
                                                                : hint.idle_seconds.has_value();
  if (!applies || !IsTrackedKey(call.service, key)) return;
  const std::uint64_t seconds =
      std::min(hint.idle_seconds.value_or(0), UINT32_MAX / kTicksPerSecond);
  const cluster::Warmth warmth{.hash = AccessTable::HashOf(key),
                               .idle_ticks = static_cast<std::uint32_t>(seconds * kTicksPerSecond),
                               .frequency = hint.frequency.value_or(AccessTable::kNewKeyFrequency),
                               .is_assigned = true};
  const std::uint64_t now = call.service.clock.MonotonicNanos();
  table.Merge(warmth, now);
  ReportWarmth(call.shard(), warmth, now);
}

}  // namespace beachdb::service
