// Simulates power cuts during ingestion. tests/engine/skipped_syncs checks that each sync involved
// is necessary.
#include <gtest/gtest.h>

#include "tests/support/ingest_story.h"

namespace beachdb::ingest_test {
namespace {

TEST(IngestCutTest, APowerCutLeavesEachIngestWholeOrNotThere) { EXPECT_EQ(CutAroundIngest(), ""); }

}  // namespace
}  // namespace beachdb::ingest_test
