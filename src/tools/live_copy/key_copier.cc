#include "tools/live_copy/key_copier.h"

#include <algorithm>
#include <functional>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "io/clock.h"
#include "service/time_units.h"
#include "tools/beach/interruption.h"
#include "tools/cli/consent.h"

namespace beachdb::tools {
namespace {

constexpr std::size_t kChangedKeysPerBatch = 2048;

std::size_t HashOfKey(std::int64_t database, const std::string& key) {
  return std::hash<std::string>()(key) + static_cast<std::size_t>(database);
}

}  // namespace

Result<std::vector<DumpedKey>> KeyCopier::DumpSome(std::size_t node, std::int64_t database,
                                                   std::span<const std::string> keys) {
  RedisConnection& connection = source_.all[node].connection;
  const Status selected = connection.Select(database);
  if (selected.ok()) return dumpers_[node].DumpSome(connection, database, keys);
  if (selected.error().code() != Code::kInvalidArgument) return selected.error();
  // The source lacks this database, in which a client has written to the target.
  std::vector<DumpedKey> absent;
  for (const std::string& key : keys) absent.push_back({key});
  return absent;
}

Result<std::set<std::string>> KeyCopier::Copy(std::int64_t database,
                                              std::vector<std::string> keys) {
  constexpr std::size_t kLargeBytes = 64u << 10;
  if (database == 0) std::erase(keys, kCopyMarker);
  const std::vector<std::vector<std::string>> by_node = source_.Distribute(std::move(keys));
  dumpers_.resize(by_node.size());
  std::set<std::string> incomplete;
  for (std::size_t node = 0; node < by_node.size(); ++node) {
    for (std::span<const std::string> rest = by_node[node]; !rest.empty();) {
      RETURN_IF_ERROR(Interruption::Check());
      ASSIGN_OR_RETURN(std::vector<DumpedKey> dumped, DumpSome(node, database, rest));
      rest = rest.subspan(dumped.size());
      for (const DumpedKey& key : dumped) {
        const bool is_large = key.payload && key.payload->size() >= kLargeBytes;
        changed_.SetSize(database, key.name,
                         is_large ? ChangedKeys::Size::kLarge : ChangedKeys::Size::kSmall);
      }
      ASSIGN_OR_RETURN(const Skipped skipped, target_.Write(database, dumped));
      copied_ += dumped.size();
      for (const std::string& key : skipped.keys) skipped_.insert(HashOfKey(database, key));
      incomplete.insert(skipped.keys.begin(), skipped.keys.end());
      RETURN_IF_ERROR(CountSkipped(std::max<std::uint64_t>(skipped.items, skipped_.size())));
    }
  }
  return incomplete;
}

Status KeyCopier::CountSkipped(std::uint64_t items) {
  if (items <= target_.position.skipped) return OkStatus();
  target_.position.skipped = items;
  return target_.StorePosition();
}

Status KeyCopier::CopyChanged(ChangedKeys::Size size, std::size_t count) {
  for (auto& entry : changed_.Take(size, count)) {
    std::erase_if(entry.second, [&](const std::string& key) {
      return skipped_.contains(HashOfKey(entry.first, key));
    });
    RETURN_IF_ERROR(Copy(entry.first, std::move(entry.second)));
  }
  return OkStatus();
}

Result<bool> KeyCopier::CopySomeChanged() {
  using enum ChangedKeys::Size;
  constexpr std::uint64_t kRestPerTimeSpent = 4;
  constexpr std::uint64_t kTurnNanos = 10 * service::kMillisecond;
  const bool is_full = changed_.count(kSmall) >= kChangedKeysPerBatch;
  RETURN_IF_ERROR(CopyChanged(kSmall, kChangedKeysPerBatch));
  const std::uint64_t began = SystemClock().MonotonicNanos();
  if (began < large_due_nanos_) return is_full;
  std::uint64_t ended = began;
  while (changed_.count(kLarge) > 0 && ended - began < kTurnNanos) {
    RETURN_IF_ERROR(CopyChanged(kLarge, 1));
    ended = SystemClock().MonotonicNanos();
  }
  large_due_nanos_ = ended + kRestPerTimeSpent * (ended - began);
  return is_full;
}

Status KeyCopier::CopyAllChanged() {
  using enum ChangedKeys::Size;
  RETURN_IF_ERROR(CopyChanged(kSmall, changed_.count(kSmall)));
  for (std::size_t left = changed_.count(kLarge); left > 0; --left)
    RETURN_IF_ERROR(CopyChanged(kLarge, 1));
  return OkStatus();
}

Status KeyCopier::CopyLibraries(std::vector<std::string>& gaps) {
  ASSIGN_OR_RETURN(const Libraries libraries, ReadLibraries(source_, gaps));
  ASSIGN_OR_RETURN(const bool are_equal, target_.HasLibraries(libraries));
  if (are_equal) return OkStatus();
  ASSIGN_OR_RETURN(const bool has_none, target_.HasLibraries({}));
  if (!has_none) RETURN_IF_ERROR(target_.Run({"FUNCTION", "FLUSH"}));
  Consent consent(if_unsupported_ == IfUnsupported::kSkip, "--skip-unsupported");
  for (const auto& [name, code] : libraries) {
    const Status loaded = target_.Run({"FUNCTION", "LOAD", "REPLACE", code});
    if (loaded.ok()) continue;
    if (loaded.error().code() != Code::kInvalidArgument) return loaded.error();
    RETURN_IF_ERROR(consent.Ask(fmt::format("the function library '{}' is not copied, because {}",
                                            EscapeBytes(name), loaded.error().message()),
                                "delete it in the source"));
  }
  return CountSkipped(skipped_.size() + consent.accepted());
}

}  // namespace beachdb::tools
