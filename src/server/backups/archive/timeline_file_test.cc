#include "archive/timeline_file.h"

#include <cstdint>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "format/text_line.h"
#include "sim/sim_disk.h"

namespace beachdb::archive::timeline_file_test {
namespace {

class TimelineFileTest : public testing::Test {
 protected:
  TimelineFileTest() {
    EXPECT_TRUE(disk_.CreateDirectory("/db").ok() && disk_.SyncDirectory("/").ok());
  }

  SimDisk disk_;
  const TimelineHome home_{"/db", "5c3e6f0a-1b2c-4d5e-8f90-a1b2c3d4e5f6", 2, 13};
};

TEST_F(TimelineFileTest, TheTimelineSurvivesAPowerCut) {
  EXPECT_EQ(*ReadTimelineFile(disk_, home_), std::nullopt);
  ASSERT_TRUE(WriteTimelineFile(disk_, home_, 0xab).ok());
  disk_.CutPower({}, 1);
  EXPECT_EQ(*ReadTimelineFile(disk_, home_), std::uint64_t{0xab});
  EXPECT_EQ(*disk_.ReadFile("/db/TIMELINE", kTextLineSizeMax),
            EncodeTextLine("beachdb-timeline 1 00000000000000ab " + home_.database + " 2 13"));
}

TEST_F(TimelineFileTest, ACopyHasNoTimeline) {
  ASSERT_TRUE(WriteTimelineFile(disk_, home_, 7).ok());
  for (const TimelineHome& copy :
       {TimelineHome{"/db", home_.database, 3, 13}, TimelineHome{"/db", home_.database, 2, 14},
        TimelineHome{"/db", "another database", 2, 13}}) {
    EXPECT_EQ(*ReadTimelineFile(disk_, copy), std::nullopt);
  }
}

TEST_F(TimelineFileTest, DamageNeverGivesAnotherTimeline) {
  ASSERT_TRUE(WriteTimelineFile(disk_, home_, 7).ok());
  const std::string intact = *disk_.ReadFile("/db/TIMELINE", kTextLineSizeMax);
  for (std::size_t i = 0; i < intact.size(); ++i) {
    std::string flipped = intact;
    flipped[i] ^= 1;
    for (const std::string& damaged : {flipped, intact.substr(0, i)}) {
      ASSERT_TRUE(disk_.WriteFileSynced("/db/TIMELINE", damaged).ok());
      EXPECT_EQ(*ReadTimelineFile(disk_, home_), std::nullopt) << damaged;
    }
  }
}

TEST_F(TimelineFileTest, AnUnrelatedFileIsLeftAlone) {
  ASSERT_TRUE(disk_.WriteFileSynced("/db/TIMELINE", "my notes").ok());
  EXPECT_FALSE(*HasTimelineFile(disk_, "/db"));
  EXPECT_EQ(WriteTimelineFile(disk_, home_, 7).error().code(), Code::kInvalidArgument);
  EXPECT_EQ(*disk_.ReadFile("/db/TIMELINE", 100), "my notes");
}

}  // namespace
}  // namespace beachdb::archive::timeline_file_test
