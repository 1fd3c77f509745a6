// Simulates power cuts during the commits of transactions, Adds and Appends.
#include <string>

#include <gtest/gtest.h>

#include "base/try.h"
#include "tests/support/cut_enumeration.h"
#include "tests/support/cut_story.h"

namespace beachdb::transaction_cut_test {
namespace {

TEST(TransactionCutTest, APowerCutKeepsAllOfATransactionOrNothing) {
  CutStory story;
  SimWorld world(story.disk(), 1, SimWorld::Threads::kInline);
  auto db = Db::Open(kSimDirectory, StoryOptions(world));
  ASSERT_TRUE(db.ok()) << db.error().ToString();
  for (const std::string round : {"a", "b", "c"}) {
    const auto write = [&](Transaction& txn) -> Status {
      Iterator it = txn.NewIterator();
      it.SeekToLast();
      // The batch spans several pages, of which a power cut may keep any.
      RETURN_IF_ERROR(txn.Put(round + "1", std::string(9000, 'v')));
      RETURN_IF_ERROR(txn.Add(round + "2", 1));
      return txn.Put(round + "3", "v");
    };
    story.Expect(db->Transact(write), "transaction");
    story.Wrote({round + "1", round + "2", round + "3"});
    ASSERT_TRUE(db->Add(round + "4", 1).ok() && db->Append(round + "5", "v").ok());
    story.Synced({round + "4", round + "5"});
    if (round == "b") story.Expect(db->Flush(), "flush");
  }
  EXPECT_EQ(story.CutEverywhere(), "");
}

}  // namespace
}  // namespace beachdb::transaction_cut_test
