// Tests that no power cut makes recovery refuse a database because of what the MANIFEST records
// about the WAL (RequiredLogs in src/storage/manifest/version_edit.h).
#include <string>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/sim_world.h"
#include "tests/support/cut_enumeration.h"
#include "tests/support/cut_story.h"

namespace beachdb::wal_record_test {
namespace {

constexpr WriteOptions kBuffered = {.durability = Durability::kBuffered};

// Lets the database record its durable writes, once with and once without later unsynced ones.
void WriteAndRest(CutStory& story, SimWorld& world, Db& db, const std::string& prefix) {
  story.Put(db, prefix + "synced");
  story.Expect(db.Put(prefix + "buffered", "value", kBuffered), "put");
  world.Pause();
  story.Expect(db.SyncWal(), "sync");
  story.Synced({prefix + "buffered"});
  world.Pause();
}

TEST(WalRecordTest, NoCutCausesARefusalInNewPreparedOrRecycledLogs) {
  for (const bool has_feed : {false, true}) {
    SCOPED_TRACE(has_feed ? "with a change feed" : "without a change feed");
    CutStory story;
    {
      SimWorld world(story.faults(), 1, SimWorld::Threads::kInline);
      Db db = Db::Open(kSimDirectory, StoryOptions(world)).value();
      if (has_feed) story.Expect(db.SetChangeRetention(1u << 20), "retention");
      for (const char* prefix : {"first ", "second ", "third ", "fourth "}) {
        WriteAndRest(story, world, db, prefix);
        story.Expect(db.Flush(), "flush");
      }
      story.Put(db, "last");
    }
    EXPECT_EQ(story.CutEverywhere(), "");
  }
}

// The second process reads buffered writes that are not durable, and must not record them as such.
TEST(WalRecordTest, NoCutCausesARefusalAfterAKill) {
  CutStory story;
  {
    SimWorld world(story.faults(), 1, SimWorld::Threads::kInline);
    {
      Db db = Db::Open(kSimDirectory, StoryOptions(world)).value();
      WriteAndRest(story, world, db, "first ");
      story.Expect(db.Put("unsynced", "value", kBuffered), "put");
      story.faults().Inject({.ops = {FileOp::kWrite}, .name = "MANIFEST"});
      EXPECT_FALSE(db.Close().ok());
    }
    story.faults().Heal();
    Db db = Db::Open(kSimDirectory, StoryOptions(world)).value();
    world.Pause();
    WriteAndRest(story, world, db, "second ");
  }
  EXPECT_EQ(story.CutEverywhere(), "");
}

}  // namespace
}  // namespace beachdb::wal_record_test
