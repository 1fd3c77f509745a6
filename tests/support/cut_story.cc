#include "tests/support/cut_story.h"

#include <set>

#include "format/file_names.h"
#include "tests/support/cut_enumeration.h"
#include "tests/support/value_work.h"

namespace beachdb {
namespace {

constexpr std::uint64_t kSeed = 1;

}  // namespace

Options StoryOptions(SimWorld& world) {
  Options options;
  options.environment = &world;
  options.memory_budget = 4u << 20;
  options.write_buffer = 64u << 10;
  options.log = [](LogLevel, std::string_view) {};
  return options;
}

CutStory::CutStory() : faults_(disk_) {
  faults_.ByDefault([this](const FileCall& failed) {
    if (failed.op == FileOp::kSync) disk_.DropDirty(failed.path, SimDisk::Dropped::kStays);
  });
}

void CutStory::Put(Db& db, const std::string& key) {
  Expect(db.Put(key, "value of " + key), "put");
  acknowledged_[key] = disk_.Mark();
}

void CutStory::Synced(const std::vector<std::string>& keys) {
  const std::uint64_t now = disk_.Mark();
  for (const std::string& key : keys) acknowledged_[key] = now;
}

void CutStory::Wrote(const std::vector<std::string>& keys) {
  Synced(keys);
  together_.push_back(keys);
}

std::string CutStory::CutEverywhere() {
  if (!failure_.empty()) return failure_;
  const DiskJournal journal = disk_.TakeJournal();
  DiskHistory history(journal);
  for (std::uint64_t event = 0; event <= journal.events.size(); ++event) {
    history.AdvanceTo(event);
    for (const CutPolicy& policy : kCutPolicies) {
      const std::string wrong = Judge(history.Cut(policy, kSeed + event), event, policy);
      if (wrong.empty()) continue;
      return "cut at event " + std::to_string(event) + " (" + policy.ToString() + "): " + wrong;
    }
  }
  return {};
}

namespace {

// Returns an error message if recovery left a table file that the MANIFEST does not list. The check
// is skipped if the cut may have filled a file header with random bytes, because recovery does not
// delete a file that it cannot identify as its own.
std::string FindOrphan(SimDisk& disk, const Db& db, const CutPolicy& policy) {
  if (policy.data == DataFate::kTornNoise) return {};
  const std::set<std::uint64_t> live = LiveTables(db);
  const auto names = disk.List(kSimDirectory);
  if (!names.ok()) return "list: " + names.error().ToString();
  for (const std::string& name : *names) {
    if (name.ends_with(".wal.set-aside")) return "a leftover was set aside: " + name;
    const auto file = ParseFileName(name);
    if (file && file->type == FileType::kTable && !live.contains(file->number)) {
      return "an orphan was not removed: " + name;
    }
  }
  return {};
}

}  // namespace

std::string CutStory::Judge(const DiskImage& image, std::uint64_t event,
                            const CutPolicy& policy) const {
  SimDisk disk(image);
  for (const auto& [path, time] : made_) {
    const auto size = disk.FileSize(path);
    if (time < event && !size.ok()) return "a finished file is missing: " + size.error().ToString();
  }
  SimWorld world(disk, kSeed, SimWorld::Threads::kInline);
  auto db = Db::Open(kSimDirectory, StoryOptions(world));
  if (!db.ok()) return "recovery: " + db.error().ToString();
  for (const auto& [key, time] : acknowledged_) {
    if (time >= event) continue;
    const auto value = db->Get(key);
    if (!value.ok()) return "get: " + value.error().ToString();
    if (!value->has_value()) return "acknowledged write is missing: " + key;
  }
  for (const std::vector<std::string>& keys : together_) {
    std::size_t there = 0;
    for (const std::string& key : keys) {
      const auto value = db->Get(key);
      if (!value.ok()) return "get: " + value.error().ToString();
      there += value->has_value() ? 1 : 0;
    }
    if (there != 0 && there != keys.size()) return "a part of one write is there: " + keys.front();
  }
  const auto report = db->Verify();
  if (!report.ok()) return "verify: " + report.error().ToString();
  if (!report->problems.empty()) return "verify: " + report->problems.front();
  world.RunTasks();  // deletes the files that have just become obsolete
  return FindOrphan(disk, *db, policy);
}

}  // namespace beachdb
