#include "tests/engine/skipped_syncs/full_disk.h"

#include "beachdb/db.h"
#include "tests/support/cut_story.h"
#include "tests/support/sim_workload.h"

namespace beachdb {
namespace {

constexpr std::uint64_t kSeed = 1;

}  // namespace

std::string CutAroundTakenBackEdit() {
  CutStory story;
  SimWorld world(story.faults(), kSeed, SimWorld::Threads::kInline);
  {
    auto db = Db::Open(kSimDirectory, StoryOptions(world));
    if (!db.ok()) return "the story itself: " + db.error().ToString();
    story.Put(*db, "conch");
    // The write stores the whole record, and then reports that the disk is full.
    story.faults().Inject({.ops = {FileOp::kWrite},
                           .name = "MANIFEST-",
                           .times = 1,
                           .code = Code::kNoSpace,
                           .partial_bytes = 4096});
    // The engine retries the flush, so this call may succeed.
    static_cast<void>(db->Flush());
    if (story.faults().FaultCount() == 0) story.Fail("the disk was never full");
    story.Put(*db, "whelk");
    if (!db->Flush().ok()) story.Fail("no flush when there is space again");
    story.Put(*db, "limpet");
    if (!db->Close().ok()) story.Fail("close");
  }
  return story.CutEverywhere();
}

namespace {

// Runs a flush whose MANIFEST edit is written but not synced. Unexpected results are recorded in
// `story`.
void FlushWithoutSync(CutStory& story, SimWorld& world) {
  auto db = Db::Open(kSimDirectory, StoryOptions(world));
  if (!db.ok()) return story.Fail(db.error().ToString());
  story.Put(*db, "conch");
  story.faults().Inject({.ops = {FileOp::kSync}, .name = "MANIFEST-", .code = Code::kNoSpace});
  if (db->Flush().ok()) story.Fail("the flush does not notice the failed sync");
  static_cast<void>(db->Close());
  story.faults().Heal();
}

// Opens the database and checks that it is readable. Returns true if it also accepts a write.
bool OpenAndPut(CutStory& story, SimWorld& world) {
  auto db = Db::Open(kSimDirectory, StoryOptions(world));
  if (!db.ok()) {
    story.Fail(db.error().ToString());
    return false;
  }
  const auto value = db->Get("conch");
  if (!value.ok() || !value->has_value()) story.Fail("a full disk hides what is there");
  const bool written = db->Put("whelk", "grey").ok();
  if (written) story.Synced({"whelk"});
  story.Expect(db->Close(), "close");
  return written;
}

}  // namespace

std::string CutAfterOpeningOnFullDisk() {
  CutStory story;
  SimWorld world(story.faults(), kSeed, SimWorld::Threads::kInline);
  FlushWithoutSync(story, world);
  story.faults().Inject(
      {.ops = {FileOp::kWrite}, .name = "MANIFEST-", .times = 1, .code = Code::kNoSpace});
  if (!OpenAndPut(story, world)) story.Fail("the old MANIFEST could be used");
  return story.CutEverywhere();
}

std::string CutAfterOpeningOnFullVolume() {
  CutStory story;
  SimWorld world(story.faults(), kSeed, SimWorld::Threads::kInline);
  FlushWithoutSync(story, world);
  story.faults().Inject({.ops = {FileOp::kSync}, .code = Code::kNoSpace});
  for (int opening = 0; opening < 2; ++opening) {
    if (OpenAndPut(story, world)) story.Fail("a write is accepted on top of what may be lost");
  }
  story.faults().Heal();
  if (!OpenAndPut(story, world)) story.Fail("there is space again");
  return story.CutEverywhere();
}

std::string CutAfterHalfASwitchOnFullDisk() {
  CutStory story;
  SimWorld world(story.faults(), kSeed, SimWorld::Threads::kInline);
  {
    auto db = Db::Open(kSimDirectory, StoryOptions(world));
    if (!db.ok()) return "the story itself: " + db.error().ToString();
    story.Put(*db, "conch");
    story.Expect(db->Close(), "close");
  }
  // Skip the first directory sync, which belongs to the creation of the new MANIFEST.
  story.faults().Inject({.ops = {FileOp::kSyncDirectory}, .skip = 1, .times = 1});
  if (Db::Open(kSimDirectory, StoryOptions(world)).ok()) story.Fail("the switch did not fail");
  story.faults().Heal();
  story.faults().Inject(
      {.ops = {FileOp::kWrite}, .name = "MANIFEST-", .times = 1, .code = Code::kNoSpace});
  if (!OpenAndPut(story, world)) story.Fail("the old MANIFEST could be used");
  return story.CutEverywhere();
}

}  // namespace beachdb
