// The contents of the inspector's replies: keys, values, the tree, tables, events and health.
#include <string>

#include "file_views/json_page.h"
#include "tests/server/simulated/inspector_client.h"

namespace beachdb::server_test::inspector_views_test {
namespace {

using testing::Not;

// Writes `count` records of about 100 bytes and flushes them. Returns the newest table's number.
std::string FlushRecords(Db& db, int count) {
  WriteBatch batch;
  for (int i = 0; i < count; ++i)
    EXPECT_TRUE(batch.Put("key" + std::to_string(10000 + i), std::string(100, 'v')).ok());
  EXPECT_TRUE(db.Write(batch).ok());
  EXPECT_TRUE(db.Flush().ok());
  return std::to_string(db.GetStats().tables.at(0).number);
}

void Overwrite(SimServer& sim, const std::string& name, std::uint64_t offset,
               std::string_view bytes) {
  EXPECT_TRUE((*sim.fs.Open("/db/" + name, OpenMode::kReadWrite, IoMode::kBuffered))
                  ->WriteAt(offset, bytes)
                  .ok());
}

SIM_TEST(InspectorViewsTest, KeysAreEscapedTextAndPrefixesAreSkippedWithoutReadingThem) {
  FlushRecords(db(), 2000);
  Connect().AskWords({"MSET", "a\\\xff", "<script>\n", "", "empty", "z", "1"});
  InspectorClient get(*this);
  const auto blocks_used = [&] {
    const Stats stats = db().GetStats();
    return stats.block_cache_hits + stats.block_cache_misses;
  };
  const std::uint64_t before = blocks_used();
  const std::string listed = get("keys?delimiter=y");
  EXPECT_LT(blocks_used() - before, 5u);
  EXPECT_THAT(listed, HasSubstr(R"([{"key":"","type":"string","size":5,"preview":"empty")"));
  EXPECT_THAT(
      listed,
      HasSubstr(R"({"key":"a\\\\\\xff","type":"string","size":9,"preview":"<script>\\x0a",)"));
  EXPECT_THAT(listed, HasSubstr(R"({"prefix":"key"},{"key":"z")"));
  EXPECT_EQ(JsonField(get(R"(value?key=a\\\xff)"), "size"), "9");
  EXPECT_EQ(Occurrences(get.AllPages("keys?prefix=key100&limit=30"), "\"key\":"), 100);
  for (const char* route : {R"(value?key=\q)", R"(value?key=\xf)", "keys?limit=0",
                            "keys?limit=1001", "keys?db=16", "table", "events?cursor=x"})
    EXPECT_THAT(get(route), StartsWith("400 ")) << route;
  EXPECT_THAT(get("value?key=absent"), StartsWith("404 "));
}

SIM_TEST(InspectorViewsTest, EveryTypeIsPagedCompletely) {
  std::string members, pairs, scores;
  for (int i = 0; i < 150; ++i) {
    const std::string member = " member" + std::to_string(i);
    members += member;
    pairs += member + " v";
    scores += " " + std::to_string(i) + member;
  }
  Ask("RPUSH list" + members + "\nSADD set" + members + "\nHSET hash" + pairs + "\nZADD zset" +
      scores + "\nXADD stream 1-1 a b\nXADD stream 2-1 c d\nSETRANGE string 70000 !\nRPUSH long " +
      std::string(5000, 'x'));
  InspectorClient get(*this);
  for (const std::string type : {"list", "set", "hash", "zset"}) {
    SCOPED_TRACE(type);
    const std::string pages = get.AllPages("value?limit=40&key=" + type);
    EXPECT_EQ(JsonField(pages, "type"), type);
    EXPECT_EQ(Occurrences(pages, "\"member"), 150);
    EXPECT_EQ(Occurrences(pages, "\"member149\""), 1);
    EXPECT_GE(Occurrences(pages, "\"next\""), 3);
    EXPECT_EQ(JsonField(get("keys?prefix=" + type), "size"), "150");
  }
  EXPECT_THAT(get("value?key=list&cursor=149"), HasSubstr(R"([["149","member149"]])"));
  EXPECT_THAT(get("value?key=stream&limit=1"),
              HasSubstr(R"([["1-1","a","b"]],"cut":[],"next":"2-1")"));
  EXPECT_THAT(get("value?key=stream&cursor=2-1"),
              HasSubstr(R"([["2-1","c","d"]],"cut":[],"next":null)"));
  EXPECT_EQ(JsonField(get("value?key=string"), "next"), "65536");
  EXPECT_THAT(get("value?key=string&cursor=70000"), HasSubstr(R"("value":"!","next":null)"));
  EXPECT_THAT(get("value?key=long"),
              HasSubstr('"' + std::string(4096, 'x') + R"("]],"cut":[[0,1,5000]])"));
}

TEST(InspectorPageTest, APageIsFullAtOneMebibyte) {
  JsonPage page(1000);
  page.Add(std::string((1u << 20) - 2, '1'));
  EXPECT_FALSE(page.full());
  page.Add("2");
  EXPECT_TRUE(page.full());
}

SIM_TEST(InspectorViewsTest, AReplyCoversOnlyTheEndOfTheEventLog) {
  InspectorClient get(*this);
  const std::string start = JsonField(get("events"), "next");
  Overwrite(*this, "EVENTS.log", std::stoul(start),
            "{\"event\":\"older\"}\n" + std::string(130u << 10, '#') + "\n{\"event\":\"newer\"}\n");
  const std::string behind = get("events?cursor=" + start);
  EXPECT_EQ(JsonField(behind, "reset"), "true");
  for (const std::string& reply : {behind, get("events")}) {
    EXPECT_THAT(reply, HasSubstr("newer"));
    EXPECT_THAT(reply, Not(HasSubstr("older")));
  }
}

SIM_TEST(InspectorViewsTest, AReadIsExplainedWithAllItsVersions) {
  const std::string table = FlushRecords(db(), 2);
  Ask("DEL key10001");
  InspectorClient get(*this);
  const std::string read = get("explain?key=key10000");
  EXPECT_EQ(JsonField(read, "answer"), "value");
  EXPECT_THAT(read, HasSubstr(R"({"place":"table","level":0,"table":)" + table));
  EXPECT_EQ(JsonField(get("explain?key=key10001"), "answer"), "tombstone");
  EXPECT_THAT(
      get("history?key=key10001"),
      testing::ContainsRegex(R"("kind":"delete".*"table":null.*"kind":"put".*"table":)" + table));
}

SIM_TEST(InspectorViewsTest, TheTreeIsSentOnlyWhenItHasChangedAndEventsOnlyOnce) {
  InspectorClient get(*this);
  const std::string empty = JsonField(get("tree"), "version");
  const std::string start = JsonField(get("events"), "next");
  const std::string table = FlushRecords(db(), 2);
  Ask("MSET b 1 a 2");
  const std::string tree = get("tree?version=" + empty);
  // The first table also has the nine stored options.
  EXPECT_THAT(tree, HasSubstr(R"(,11,0,"key10000",")"));
  EXPECT_THAT(tree, HasSubstr(R"(stream-idmp-maxsize","table"]])"));
  EXPECT_THAT(tree, HasSubstr(R"("smallest_key":"a","largest_key":"b")"));
  EXPECT_THAT(get("tree?version=" + JsonField(tree, "version")), HasSubstr(R"("tables":null)"));

  const std::string events = get("events?cursor=" + start);
  EXPECT_EQ(JsonField(events, "reset"), "false");
  EXPECT_THAT(events, Not(HasSubstr(R"("event":"open")")));
  EXPECT_EQ(JsonField(events, "reason"), "manual");
  EXPECT_THAT(JsonField(events, "explanation"), HasSubstr("asked for it"));
  const std::string end = "events?cursor=" + JsonField(events, "next");
  EXPECT_THAT(get(end), HasSubstr(R"("events":[])"));

  FlushRecords(db(), 2);
  Ask("BEACH.COMPACT");
  const std::string gone = get("table?number=" + table);
  EXPECT_EQ(JsonField(gone, "alive"), "false");
  EXPECT_THAT(gone, testing::ContainsRegex(R"("event":"flush".*"event":"compaction")"));
  EXPECT_THAT(get("blocks?number=" + table), StartsWith("404 "));
  // Trimming the log changes the bytes before a cursor, as this does.
  Overwrite(*this, "EVENTS.log", std::stoul(JsonField(events, "next")) - 9, "#");
  EXPECT_EQ(JsonField(get(end), "reset"), "true");
}

SIM_TEST(InspectorViewsTest, AValueTableIsListedAndEndsThePathOfItsRead) {
  ASSERT_TRUE(db().Put("large", std::string(1'100'000, 'v')).ok());
  ASSERT_TRUE(db().Flush().ok());
  InspectorClient get(*this);
  const std::string number = std::to_string(db().GetValueStats().tables.at(0).number);
  EXPECT_THAT(get("tree"),
              testing::ContainsRegex(number + R"(,-1,[0-9]+,1,0,"large","large","values")"));
  EXPECT_EQ(JsonField(get("table?number=" + number), "alive"), "true");
  EXPECT_THAT(get("explain?key=large"), HasSubstr(R"("level":-1,"table":)" + number));
  const std::string keys = std::to_string(db().GetStats().tables.at(0).number);
  const std::string entries = get("entries?block=0&number=" + keys);
  EXPECT_EQ(JsonField(entries, "kind"), "reference");
  EXPECT_EQ(JsonField(entries, "value_bytes"), "1100000");
  EXPECT_THAT(get("keys"), HasSubstr(R"("size":1100000,"preview":")" + std::string(64, 'v') + '"'));
}

SIM_TEST(InspectorViewsTest, TheKeyListReadsOnlyTheLargeValuesThatItShows) {
  ASSERT_TRUE(db().Put("a", "").ok());
  ASSERT_TRUE(db().Put("video:1", std::string(1'100'000, 'v')).ok());
  ASSERT_TRUE(db().Flush().ok());
  InspectorClient get(*this);
  const std::string number = std::to_string(db().GetValueStats().tables.at(0).number);
  // The damage makes every request fail that reads the value.
  Overwrite(*this, JsonField(get("table?number=" + number), "file"), 100, "damage");
  EXPECT_THAT(get("keys?delimiter=:"), HasSubstr(R"({"prefix":"video:"})"));
  EXPECT_EQ(JsonField(get("keys?limit=1"), "next"), "video:1");
  EXPECT_THAT(get("keys"), StartsWith("500 "));
}

SIM_TEST(InspectorViewsTest, AJobIsListedWhileItWritesItsTable) {
  const std::string first = FlushRecords(db(), 2), second = FlushRecords(db(), 2);
  InspectorClient get(*this);
  std::string tree;
  const auto look_at_next_job = [&] {
    fs.Inject({.ops = {FileOp::kWrite}, .name = ".sst", .times = 1, .then = [&](const FileCall&) {
                 tree = get("tree");
               }});
  };
  look_at_next_job();
  EXPECT_FALSE(db().CompactRange().ok());
  EXPECT_THAT(tree, HasSubstr(R"("kind":"compaction","reason":"manual")"));
  EXPECT_THAT(tree, HasSubstr(R"("inputs":[)" + second + "," + first + "]"));
  EXPECT_THAT(get("tree"), HasSubstr(R"("jobs":[])"));

  look_at_next_job();
  Ask("SET a 1\nBEACH.FLUSH");
  EXPECT_THAT(tree, HasSubstr(R"("kind":"flush")"));
  EXPECT_THAT(tree, HasSubstr(R"({"active":false,"entries":1,)"));
}

SIM_TEST(InspectorViewsTest, ADamagedBlockIsShownBesideTheOthers) {
  const std::string number = "?number=" + FlushRecords(db(), 200);
  InspectorClient get(*this);
  const std::string table = get("table" + number);
  EXPECT_THAT(JsonField(table, "origin"), StartsWith("written by flush"));
  EXPECT_THAT(table, HasSubstr(R"("problems":[])"));
  const int blocks = std::stoi(JsonField(table, "data_blocks"));
  EXPECT_EQ(Occurrences(get.AllPages("blocks" + number + "&limit=2"), R"("state":"ok")"), blocks);
  const std::string second = get("blocks" + number + "&cursor=1&limit=1");
  EXPECT_EQ(Occurrences(get.AllPages("entries" + number + "&block=1&limit=10"), R"("kind":"put")"),
            std::stoi(JsonField(second, "entries")));
  for (const std::string part : {"header", "0", "filter", "index", "properties", "footer"})
    EXPECT_THAT(get("bytes" + number + "&part=" + part), HasSubstr(R"({"problem":null)")) << part;
  EXPECT_THAT(get("bytes" + number + "&part=999"), StartsWith("400 "));

  Overwrite(*this, JsonField(table, "file"), std::stoul(JsonField(second, "offset")) + 100,
            "damage");
  const std::string damaged = get("blocks" + number);
  EXPECT_EQ(Occurrences(damaged, R"("state":"ok")"), blocks - 1);
  EXPECT_THAT(JsonField(damaged, "problem"), HasSubstr("checksum"));
  EXPECT_THAT(JsonField(get("entries" + number + "&block=1"), "problem"), HasSubstr("checksum"));
  const std::string bytes = get.AllPages("bytes" + number + "&part=1");
  EXPECT_THAT(JsonField(bytes, "problem"), HasSubstr("checksum"));
  EXPECT_THAT(bytes, HasSubstr(R"("section":"stored")"));

  // Without its footer, the table's blocks are found by their checksums.
  const std::string footer = table.substr(table.find(R"("part":"footer")"));
  Overwrite(*this, JsonField(table, "file"), std::stoul(JsonField(footer, "offset")), "damage");
  EXPECT_EQ(JsonField(get("table" + number), "where"), "footer");
  const std::string searched = get("blocks" + number);
  EXPECT_EQ(JsonField(searched, "total"), "null");
  EXPECT_EQ(JsonField(searched, "state"), "ok");
}

SIM_TEST(InspectorViewsTest, TheOverviewCountsCommandsAndNamesTheProblem) {
  InspectorClient get(*this);
  Ask("SET a 1\nGET a\nGET b");
  EXPECT_THAT(get("overview"), HasSubstr(R"("commands":3,"reads":2,"writes":1)"));
  EXPECT_EQ(JsonField(get("overview"), "summary"), "All is well.");
  shard().health.Halt(Error(Code::kIoError, "sync failed"));
  EXPECT_THAT(
      get("overview"),
      HasSubstr(
          R"("verdict":{"level":"error","summary":"beachd needs a restart to accept writes again.",)"
          R"("remedy":"Check its disk first: sync failed."})"));
}

SIM_TEST(InspectorViewsTest, TheSlowLogIsIncremental) {
  InspectorClient get(*this);
  Ask("CONFIG SET slow-request 0");
  Ask("SET first 1");
  const std::string newest = JsonField(get("slowlog"), "id");
  Ask("SET second 2");
  const std::string later = get("slowlog?after=" + newest);
  EXPECT_THAT(later, HasSubstr(R"("args":["SET","second","2"])"));
  EXPECT_THAT(later, Not(HasSubstr("first")));
}

}  // namespace
}  // namespace beachdb::server_test::inspector_views_test
