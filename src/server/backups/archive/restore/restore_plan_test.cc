// Tests the choice of a timeline and a base, and the syntax of times.
#include "archive/restore/restore_plan.h"

#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "archive/restore/time_text.h"
#include "archive/restore/timeline_plan.h"
#include "base/utc_time.h"

namespace beachdb::archive::restore_plan_test {
namespace {

using testing::HasSubstr;
using Spans = std::vector<std::pair<std::uint64_t, std::uint64_t>>;

// Returns a log with one base at the start of each span. A gap follows every span but the last.
LogSurvey LogWith(std::uint64_t timeline, std::uint64_t created_ms, const Spans& spans,
                  SourceKind source = SourceKind::kServer) {
  LogSurvey survey;
  survey.description = {{timeline, 0}, source, "", created_ms};
  for (const auto& span : spans) {
    const std::uint64_t number = survey.bases.size() + 1;
    if (number > 1) survey.ranges.back().gap = number;
    survey.bases.push_back({.number = number, .position = number, .time_ms = span.first});
    survey.ranges.push_back({span.first, span.second, number, number, std::nullopt});
    survey.head = SegmentHeader{.last_time_ms = span.second};
  }
  return survey;
}

// Returns "<timeline>/<base>" and the warnings, or the error.
std::string Choice(const std::vector<LogSurvey>& logs, const RestoreRequest& request,
                   std::uint64_t now_ms = 1000) {
  const Result<RestorePlan> plan = PlanRestore(logs, request, now_ms);
  if (!plan.ok()) return plan.error().ToString();
  std::string text = std::to_string(plan->survey.description.id.timeline) + "/" +
                     std::to_string(plan->base.number);
  for (const std::string& warning : plan->warnings) text += " " + warning;
  return text;
}

TEST(RestorePlanTest, ATimeOutsideTheRangesIsRefusedWithThem) {
  const std::vector<LogSurvey> logs = {LogWith(1, 90, {{100, 200}, {300, 400}})};
  EXPECT_EQ(Choice(logs, {}), "1/2");
  EXPECT_EQ(Choice(logs, {.time_ms = 200}), "1/1");
  EXPECT_EQ(Choice(logs, {.time_ms = 1000}), "1/2");
  EXPECT_THAT(Choice(logs, {.time_ms = 99}), HasSubstr("before the first base"));
  EXPECT_THAT(Choice(logs, {.time_ms = 201}), HasSubstr("inside a gap"));
  EXPECT_THAT(Choice(logs, {.time_ms = 201}), HasSubstr(TimeText(300) + " to " + TimeText(400)));
  EXPECT_THAT(Choice(logs, {.time_ms = 1001}), HasSubstr("in the future"));
  EXPECT_THAT(Choice(logs, {.time_ms = 350, .base = 1}), HasSubstr("beyond a gap"));
  EXPECT_THAT(Choice(logs, {.time_ms = 150, .base = 2}), HasSubstr("before base 2"));
  EXPECT_THAT(Choice(logs, {.base = 3}), HasSubstr("no base or backup 3"));
  EXPECT_THAT(Choice(logs, {.timeline = 2}), HasSubstr("no timeline"));
  EXPECT_THAT(Choice({LogWith(1, 90, {})}, {}), HasSubstr("no base yet"));
  EXPECT_EQ(Choice({LogWith(1, 90, {{100, 2000}})}, {.time_ms = 1500}), "1/1");
  EXPECT_THAT(Choice({LogWith(1, 90, {{100, 9000}, {300, 400}})}, {.time_ms = 500}),
              HasSubstr("more than once"));
}

TEST(RestorePlanTest, AGapThatGoesBackInTimeMakesItsTimesAmbiguous) {
  LogSurvey log = LogWith(1, 90, {{100, 200}, {10, 400}});
  EXPECT_THAT(Choice({log}, {.time_ms = 150}), HasSubstr("more than once"));
  EXPECT_EQ(Choice({log}, {.time_ms = 150, .base = 1}), "1/1");
  EXPECT_EQ(Choice({log}, {.time_ms = 150, .base = 2}), "1/2");
  EXPECT_EQ(Choice({log}, {.time_ms = 201}), "1/2");

  // The time first occurs in the root's log, and again after a gap of one child.
  std::vector<LogSurvey> logs = {LogWith(1, 90, {{100, 200}}), LogWith(1, 200, {{200, 400}}),
                                 LogWith(1, 200, {{200, 300}, {150, 400}})};
  for (const std::uint32_t shard : {2u, 3u}) {
    logs[shard - 1].description.id.log = shard;
    logs[shard - 1].description.layout.emplace();
  }
  for (std::uint64_t ms = 100; ms < 500; ms += 10)
    EXPECT_EQ(PlanTimeline(logs, {.time_ms = ms}, 1000).ok(), ms < 150 || ms > 300) << ms;
}

TEST(RestorePlanTest, TheCurrentTimelineIsTheOneThatWasWrittenLast) {
  const std::vector<LogSurvey> logs = {LogWith(1, 90, {{100, 900'000}}),
                                       LogWith(2, 140, {{150, 160}})};
  EXPECT_THAT(Choice(logs, {}, 900'000), HasSubstr("1/1 this timeline was written last"));
  EXPECT_THAT(Choice(logs, {.time_ms = 155}), HasSubstr("several timelines"));
  EXPECT_EQ(Choice(logs, {.position = ArchivePosition{2, {{1, 1}}}}), "2/1");
}

TEST(RestorePlanTest, AFastClockDoesNotMakeItsTimelineTheCurrentOne) {
  const std::vector<LogSurvey> logs = {LogWith(1, 90, {{100, 200}}),
                                       LogWith(2, 9'000'000, {{9'000'100, 9'000'200}})};
  EXPECT_THAT(Choice(logs, {}), HasSubstr("ends in the future"));
  EXPECT_EQ(Choice(logs, {.timeline = 2}), "2/1");
  EXPECT_EQ(Choice(logs, {}, 8'950'000), "2/1");

  const std::vector<LogSurvey> replaced = {LogWith(1, 90, {{100, 9'000'000}}),
                                           LogWith(2, 300, {{310, 400}})};
  EXPECT_THAT(Choice(replaced, {.time_ms = 1000}), HasSubstr("several timelines"));
  EXPECT_EQ(Choice(replaced, {.time_ms = 200}), "1/1");
}

TEST(RestorePlanTest, OnlyOneTimelineMayFit) {
  const LogSurvey original = LogWith(1, 90, {{100, 200}});
  const std::vector<LogSurvey> handed_over = {original, LogWith(2, 300, {{310, 400}, {500, 600}})};
  EXPECT_EQ(Choice(handed_over, {}), "2/2");
  EXPECT_EQ(Choice(handed_over, {.time_ms = 150}), "1/1");
  EXPECT_EQ(Choice(handed_over, {.time_ms = 200}), "1/1");
  for (std::uint64_t time_ms = 201; time_ms < 300; ++time_ms)
    EXPECT_THAT(Choice(handed_over, {.time_ms = time_ms}), HasSubstr("1/1 this timeline ends at"));
  EXPECT_EQ(Choice(handed_over, {.time_ms = 700}), "2/2");
  EXPECT_THAT(Choice(handed_over, {.time_ms = 450}), HasSubstr("inside a gap"));
  EXPECT_THAT(Choice(handed_over, {.time_ms = 50}), HasSubstr("before the first base"));
  EXPECT_THAT(Choice(handed_over, {.base = 1}), HasSubstr("several timelines"));

  const std::vector<LogSurvey> forked = {original, LogWith(2, 140, {{150, 160}})};
  EXPECT_THAT(Choice(forked, {}), HasSubstr("timeline 0000000000000002 (server) can restore"));
  EXPECT_THAT(Choice(forked, {.time_ms = 155}), HasSubstr("several timelines"));
  EXPECT_THAT(Choice(forked, {.time_ms = 300}), HasSubstr("several timelines"));
  EXPECT_EQ(Choice(forked, {.time_ms = 180}), "1/1");
  EXPECT_EQ(Choice(forked, {.timeline = 2}), "2/1");
  EXPECT_THAT(Choice({original, LogWith(2, 300, {})}, {}), HasSubstr("1/1 the newer timeline"));
}

TEST(RestorePlanTest, APlanSaysWhetherItMayLackWritesOfTheRequestedState) {
  const auto lacks_writes = [](const LogSurvey& other, const RestoreRequest& request) {
    const std::vector<LogSurvey> logs = {LogWith(1, 90, {{100, 900'000}}), other};
    return PlanTimeline(logs, request, 1'000'000).value().lacks_writes;
  };
  const LogSurvey without_base = LogWith(2, 950'000, {});
  EXPECT_TRUE(lacks_writes(without_base, {}));
  EXPECT_FALSE(lacks_writes(without_base, {.timeline = 1}));
  const LogSurvey later = LogWith(2, 950'000, {{950'100, 950'200}});
  EXPECT_TRUE(lacks_writes(later, {.time_ms = 920'000}));
  EXPECT_FALSE(lacks_writes(later, {.time_ms = 900'000}));
  EXPECT_FALSE(lacks_writes(later, {}));
  EXPECT_FALSE(lacks_writes(LogWith(2, 140, {{150, 160}}), {})) << "an abandoned timeline";
  const LogSurvey outliving_copy = LogWith(2, 140, {{150, 990'000}});
  EXPECT_TRUE(lacks_writes(outliving_copy, {}));
  EXPECT_FALSE(lacks_writes(outliving_copy, {.timeline = 2}));
}

TEST(RestorePlanTest, NoTimeChoosesBetweenTwoDatabases) {
  std::vector<LogSurvey> logs = {LogWith(1, 90, {{100, 200}}), LogWith(2, 300, {{310, 400}})};
  logs[0].description.database = "one";
  EXPECT_EQ(Choice(logs, {}), "2/1") << "the second log has lost its description";
  logs[1].description.database = "other";
  EXPECT_THAT(Choice(logs, {}), HasSubstr("several timelines"));
  for (std::uint64_t time_ms = 0; time_ms <= 1000; time_ms += 50)
    EXPECT_THAT(Choice(logs, {.time_ms = time_ms}), HasSubstr("several timelines")) << time_ms;
  EXPECT_EQ(Choice(logs, {.timeline = 1}), "1/1");
}

TEST(RestorePlanTest, BackupsAreTheLastChoice) {
  const LogSurvey backups = LogWith(3, 500, {{500, 500}}, SourceKind::kBackups);
  EXPECT_EQ(Choice({backups}, {}), "3/1");
  EXPECT_EQ(Choice({LogWith(1, 90, {{100, 200}}), backups}, {}), "1/1");
  EXPECT_THAT(Choice({LogWith(4, 90, {{100, 100}}, SourceKind::kBackups), backups}, {}),
              HasSubstr("several timelines"));
}

TEST(RestorePlanTest, ADamagedRecordNeverSilentlyLeadsToAnOlderState) {
  LogSurvey damaged = LogWith(2, 300, {});
  damaged.problems.push_back({BaseName({2, 0}, 1), "it is damaged"});
  EXPECT_THAT(Choice({LogWith(1, 90, {{100, 200}}), damaged}, {}), HasSubstr("corruption"));
  LogSurvey older = LogWith(2, 90, {{100, 200}});
  older.problems.push_back({BaseName({2, 0}, 2), "it is damaged"});
  EXPECT_EQ(Choice({older}, {}), "2/1");
  older.ranges.back().gap = 7;
  EXPECT_THAT(Choice({older}, {}), HasSubstr("corruption"));
  EXPECT_THAT(Choice({older}, {.base = 2}), HasSubstr("corruption"));
}

TEST(RestorePlanTest, ATimelineWithSeveralLogsIsNotSupported) {
  std::vector<LogSurvey> logs = {LogWith(1, 90, {{100, 200}}), LogWith(1, 90, {{100, 200}})};
  logs[1].description.id.log = 1;
  EXPECT_THAT(Choice(logs, {}), HasSubstr("has 2 logs"));
  EXPECT_EQ(PlanRestore(logs, {}, 1000).error().code(), Code::kNotSupported);
}

TEST(TimeTextTest, EachFormNamesTheSameMoment) {
  constexpr std::uint64_t kMs = 1'769'851'800'000;
  EXPECT_EQ(TimeText(kMs + 7), "2026-01-31T09:30:00.007Z");
  const std::pair<const char*, std::uint64_t> kTimes[] = {
      {"2026-01-31T09:30:00Z", kMs},
      {"2026-01-31T10:30:00.25+01:00", kMs + 250},
      {"2026-01-30 23:00:00.0019-10:30", kMs + 1},
      {"2026-01-31T09:30:00+0000", kMs},
      {"2026-01-31 10:30:00 +0100", kMs},
      {"2026-01-31 09:30:00 UTC", kMs},
      {"2026-01-31 04:30:00.000000-05", kMs},
      {"2026-01-31T09:30:00,000000000+00:00", kMs},
      {"2026-01-31 09:30Z", kMs},
      {"2026-01-31T15:00+05:30", kMs},
      {"1969-12-31T23:00:00-01:00", 0},
      {"@1769851800", kMs},
      {"@1769851800.5", kMs + 500},
      {"1970-01-01T00:00:00Z", 0}};
  for (const auto& entry : kTimes) {
    const Result<std::uint64_t> ms = ParseTimeText(entry.first);
    EXPECT_TRUE(ms.ok() && *ms == entry.second) << entry.first;
  }
  for (const char* text : {"",
                           "@",
                           "@-1",
                           "@1769851800000",
                           "1769851800",
                           "2026-01-31",
                           "2026-02-29T00:00:00Z",
                           "2026-01-31T24:00:00Z",
                           "2026-01-31T09:30:00.Z",
                           "2026-01-31T09:30:00+1",
                           "yesterday",
                           "2026-01-31T09:3Z",
                           "2026-01-31T09:30:6Z",
                           "2026-01-31T09:30:60Z",
                           "2026-01-45:30Z",
                           "2026-1-3 09:30Z",
                           "26-01-31T09:30:00Z",
                           "2026-01-31T09:30:00+05:",
                           "2026-01-31T09:30:00+530",
                           "2026-01-31T09:30:00+24:00",
                           "2026-01-31T09:30:00+01:60",
                           "2026-01-31T09:30:00Z+01",
                           "2026-01-31T09:30:00 01:00",
                           "2026-01-31 09:30:00 PM",
                           "2026-01-31 09:30:00 ",
                           "20260131T093000Z",
                           "2026-01-31 10:30:00 +0100 CET m=+0.001",
                           "Sat Jan 31 09:30:00 UTC 2026",
                           "31/Jan/2026:09:30:00 +0000",
                           "01/02/2026 09:30:00",
                           "2026-01-31 09:30:00 CST",
                           "2026-01-31 09:30:00 UTC+01",
                           "Jan 31 09:30:00",
                           "Fri Jan 31 09:30:00 2026",
                           "2026-01-31 13:30 PM",
                           "2026-01-31 09:30 +0100 PM",
                           "2026-01-31 09:30.5",
                           "2026-01-31T09:30:00Z ",
                           "1970-01-01T00:00:00+00:01"}) {
    const Result<std::uint64_t> ms = ParseTimeText(text);
    ASSERT_FALSE(ms.ok()) << text;
    EXPECT_THAT(ms.error().message(), HasSubstr("write 2026-01-31T09:30:00Z"));
  }
  EXPECT_THAT(ParseTimeText("1769851800").error().message(),
              HasSubstr("write @1769851800 if it is the Unix time of 2026-01-31T09:30:00"));
}

// Returns the time in UTC or the error, as a machine in the POSIX zone `zone` sees it.
std::string ParseInZone(const char* zone, const char* text) {
  const char* const variable = std::getenv("TZ");
  const std::optional<std::string> before =
      variable != nullptr ? std::optional<std::string>(variable) : std::nullopt;
  setenv("TZ", zone, 1);
  const Result<std::uint64_t> ms = ParseTimeText(text);
  before ? setenv("TZ", before->c_str(), 1) : unsetenv("TZ");
  tzset();
  return ms.ok() ? TimeText(*ms) : ms.error().message();
}

TEST(TimeTextTest, ATimeWithoutAZoneIsAcceptedOnlyWhereLocalTimeIsUtc) {
  for (const char* text : {"2026-01-31 09:30:00", "2026-01-31 09:30", "2026-01-31T09:30:00.000"}) {
    EXPECT_EQ(ParseInZone("UTC0", text), "2026-01-31T09:30:00.000Z");
    EXPECT_THAT(ParseInZone("CET-1", text), HasSubstr("2026-01-31T09:30:00.000+01:00 for its"));
    EXPECT_THAT(ParseInZone("NST3:30", text), HasSubstr("09:30:00.000-03:30 for its"));
  }
  const char* const london = "GMT0BST,M3.5.0/1,M10.5.0";
  EXPECT_EQ(ParseInZone(london, "2026-01-31 09:30"), "2026-01-31T09:30:00.000Z");
  EXPECT_THAT(ParseInZone(london, "2026-07-31 09:30"), HasSubstr("+01:00 for its local time"));
  for (const char* text : {"2026-01-31 09:30 UTC", "2026-01-31 10:30+01", "@1769851800"})
    EXPECT_EQ(ParseInZone("CET-1", text), "2026-01-31T09:30:00.000Z");
}

}  // namespace
}  // namespace beachdb::archive::restore_plan_test
