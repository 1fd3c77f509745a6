#include "archive/batch_events.h"

#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "beachdb/write_batch.h"

namespace beachdb::archive::batch_events_test {
namespace {

using Ranges = std::vector<std::pair<std::string, std::string>>;

std::string Reserved(const std::string& rest) { return "\xff\xff" + rest; }
std::string InDatabase(int database, const std::string& key = {}) {
  return Reserved("d") + static_cast<char>(database) + key;
}

// Returns the ranges that FLUSHDB deletes in each of the databases from `first` to `last`.
Ranges Flush(int first, int last) {
  Ranges ranges;
  for (int database = first; database <= last; ++database) {
    ranges.emplace_back(InDatabase(database), InDatabase(database + 1));
    if (database == 0) ranges.emplace_back(std::string(1, '\0'), Reserved(""));
  }
  return ranges;
}

TEST(BatchEventsTest, OnlyRangesOfTheClientsKeysAreEvents) {
  const std::vector<std::pair<Ranges, std::string>> cases = {
      {{}, ""},
      {Flush(0, 15), "flushall "},
      {Flush(0, 0), "flushdb-0 "},
      {Flush(14, 15), "flushdb-14 flushdb-15 "},
      {Ranges{std::pair("a", "b"), std::pair("c", "d")}, "range-delete "},
      {Ranges{std::pair("a", Reserved(""))}, "range-delete "},
      {Ranges{std::pair(InDatabase(0), InDatabase(1)), std::pair(std::string(1, '\0'), "m")},
       "range-delete "},
      {Ranges{std::pair(InDatabase(3), InDatabase(3, "m"))}, "range-delete "},
      {Ranges{std::pair(InDatabase(3, "m"), InDatabase(4))}, "range-delete "},
      {Ranges{std::pair(InDatabase(3), InDatabase(4)), std::pair("a", "b")},
       "flushdb-3 range-delete "},
      {Ranges{std::pair(Reserved("e1"), Reserved("e2")), std::pair(Reserved("s"), Reserved("t"))},
       ""},
  };
  for (const auto& one : cases) {
    WriteBatch batch;
    ASSERT_TRUE(batch.Put("key", "value").ok());
    for (const auto& range : one.first)
      ASSERT_TRUE(batch.DeleteRange(range.first, range.second).ok());
    const std::vector<LogEvent> events = *EventsOfBatch(batch.bytes());
    std::string text;
    for (const LogEvent& event : events) text += EventKindText(event) + " ";
    EXPECT_EQ(text, one.second);
  }
}

TEST(BatchEventsTest, MalformedBatchIsCorruption) {
  EXPECT_EQ(EventsOfBatch("no batch").error().code(), Code::kCorruption);
}

}  // namespace
}  // namespace beachdb::archive::batch_events_test
