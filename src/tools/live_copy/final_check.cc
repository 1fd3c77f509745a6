#include "tools/live_copy/final_check.h"

#include <cstddef>
#include <set>
#include <utility>

#include "base/try.h"
#include "io/clock.h"
#include "service/time_units.h"
#include "tools/beach/interruption.h"
#include "tools/cli/progress.h"

namespace beachdb::tools {

std::vector<std::string> KeysToRepair(std::int64_t database, const KeyDifferences& differences) {
  std::vector<std::string> keys;
  for (const auto& [key, difference] : differences) {
    if (database != 0 || key != kCopyMarker) keys.push_back(key);
  }
  return keys;
}

Status FinalCheck::Run(const Console& console, const std::function<bool()>& is_outdated,
                       std::vector<std::string>& gaps) {
  constexpr std::size_t kPendingMax = 8192;
  RETURN_IF_ERROR(MarkTarget());
  Progress progress(console, "comparing", "keys");
  RETURN_IF_ERROR(comparison_.CompareAll(
      [&](std::int64_t database, const KeyDifferences& differences) -> Result<bool> {
        RETURN_IF_ERROR(Interruption::Check());
        for (std::string& key : KeysToRepair(database, differences)) {
          pending_[database].push_back(std::move(key));
          ++pending_count_;
        }
        if (pending_count_ >= kPendingMax) RETURN_IF_ERROR(RepairPending());
        progress.Show(comparison_.keys(), 0, 0);
        return obstacle_.empty() && !is_outdated();
      }));
  RETURN_IF_ERROR(RepairPending());
  // The libraries come last, because BeachDB does not count their changes as writes.
  RETURN_IF_ERROR(WriteToTarget([&] { return copier_.CopyLibraries(gaps); }));
  gaps.insert(gaps.end(), unmarked_.begin(), unmarked_.end());
  return OkStatus();
}

Status FinalCheck::RepairPending() {
  for (auto& [database, keys] : std::exchange(pending_, {})) {
    if (obstacle_.empty()) RETURN_IF_ERROR(Repair(database, std::move(keys)));
  }
  pending_count_ = 0;
  return OkStatus();
}

Status FinalCheck::Repair(std::int64_t database, std::vector<std::string> keys) {
  // The pauses let a key expire on both servers, whose clocks may differ.
  constexpr std::uint64_t kPausesMs[] = {0, 0, 100, 400, 1500};
  KeyDifferences differences;
  for (const std::uint64_t& pause_ms : kPausesMs) {
    SystemClock().SleepNanos(pause_ms * service::kMillisecond);
    std::set<std::string> skipped;
    RETURN_IF_ERROR(WriteToTarget([&]() -> Status {
      ASSIGN_OR_RETURN(skipped, copier_.Copy(database, keys));
      return OkStatus();
    }));
    if (!obstacle_.empty()) return OkStatus();
    std::erase_if(keys, [&](const std::string& key) { return skipped.contains(key); });
    if (&pause_ms == kPausesMs) repaired_ += keys.size();
    ASSIGN_OR_RETURN(differences, comparison_.CompareKeys(database, std::exchange(keys, {})));
    if (differences.empty()) return OkStatus();
    keys = KeysToRepair(database, differences);
  }
  obstacle_ = "even after a new copy, " + AboutKey(database, differences.begin()->first) +
              differences.begin()->second +
              "; `beach compare` lists all differences, and --detach accepts the copy as it is";
  return OkStatus();
}

Status FinalCheck::WriteToTarget(const std::function<Status()>& write) {
  ASSIGN_OR_RETURN(const WriteFinding found, FindOtherWriters());
  // A repair could undo the writes of the other client.
  if (found.kind == WriteFinding::Kind::kWritten) obstacle_ = found.why;
  if (!obstacle_.empty()) return OkStatus();
  RETURN_IF_ERROR(write());
  return MarkTarget();
}

Status FinalCheck::MarkTarget() {
  RedisNodes* const nodes = target_.unguarded_nodes();
  if (nodes == nullptr) return OkStatus();
  unmarked_.clear();
  ASSIGN_OR_RETURN(marks_, MarkSources(*nodes, unmarked_));
  std::string evictions;
  for (std::size_t i = 0; i < nodes->all.size(); ++i)
    evictions.append(InfoField(marks_[i].mark.info, "evicted_keys")).push_back(' ');
  if (!first_evictions_) first_evictions_ = evictions;
  if (evictions != *first_evictions_)
    obstacle_ = "the target is evicting keys; raise its maxmemory and run this command again";
  return OkStatus();
}

Result<WriteFinding> FinalCheck::FindOtherWriters() {
  ASSIGN_OR_RETURN(WriteFinding found, FindWritesSinceMarks(marks_, WriteEvidence::kAll, beachd_));
  if (found.kind > other_writers_.kind) other_writers_ = std::move(found);
  return other_writers_;
}

}  // namespace beachdb::tools
