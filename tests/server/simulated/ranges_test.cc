// Range reads and open scans: every option, in both directions, within one slice and across slices.
#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::ranges_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)
using Keys = std::vector<std::string>;

Keys AllKeys() { return {"a", "b", "ba", "bb", "b\xff", "c", "ca", "d"}; }

struct Query {
  std::string from, to, prefix;
  bool reverse = false;
  std::size_t limit = 0;  // 0 if there is no limit

  Keys Expected() const {
    Keys keys = AllKeys();
    std::erase_if(keys, [&](const std::string& key) {
      return key < from || (!to.empty() && key >= to) || !key.starts_with(prefix);
    });
    if (reverse) std::reverse(keys.begin(), keys.end());
    if (limit > 0 && keys.size() > limit) keys.resize(limit);
    return keys;
  }
  Answer Run(Client& client, const char* command) const {
    const std::string count = std::to_string(limit);
    Client::Words words = {command, from, to};
    if (!prefix.empty()) words.insert(words.end(), {"PREFIX", prefix});
    if (reverse) words.emplace_back("REV");
    if (limit > 0) words.insert(words.end(), {"LIMIT", count});
    return client.Call(words);
  }
};

Keys KeysIn(const Answer& records) {
  EXPECT_TRUE(records.status.ok()) << records.status.ToString();
  Keys keys;
  for (const Answer& record : records.items) keys.push_back(record.items.at(0).bytes.value_or("?"));
  return keys;
}

// Checks that BEACH.RANGE, BEACH.COUNT and an open scan all agree with Query::Expected.
void CheckQuery(Client& client, const Query& query, const char* page_size) {
  SCOPED_TRACE(fmt::format("from '{}' to '{}' prefix '{}' reverse {} limit {}", query.from,
                           query.to, query.prefix, query.reverse, query.limit));
  const Keys expected = query.Expected();
  EXPECT_EQ(KeysIn(query.Run(client, "BEACH.RANGE")), expected);
  EXPECT_EQ(query.Run(client, "BEACH.COUNT").integer, std::ssize(expected));
  if (query.limit > 0) return;
  const std::string scan = std::to_string(query.Run(client, "BEACH.OPEN").integer.value_or(0));
  Keys paged;
  for (Keys page; paged.size() <= expected.size();
       paged.insert(paged.end(), page.begin(), page.end())) {
    page = KeysIn(client.Call({"BEACH.NEXT", scan, page_size}));
    EXPECT_LE(page.size(), 3u) << "a page has at most n records and about 1 MiB";
    if (page.empty()) break;
  }
  EXPECT_EQ(paged, expected);
  EXPECT_EQ(client.Call({"BEACH.CLOSE", scan}).integer, 0) << "an empty page closes the scan";
}

SIM_TEST(RangesTest, EveryCombinationOfOptionsSelectsTheSameKeysInEveryCommand) {
  Ask("SELECT 1\nSET b neighbour\nSELECT 3\nSET b neighbour");
  for (const int database : {0, 2}) {
    Client client = Native({.database = database});
    for (const std::string& key : AllKeys()) ASSERT_TRUE(client.Put(key, "1").ok());
    for (Query query : std::vector<Query>{{"", "", ""},
                                          {"b", "", ""},
                                          {"", "c", ""},
                                          {"b0", "ca", ""},
                                          {"", "", "b"},
                                          {"bb", "d", "b"},
                                          {"a", "bb", "b"},
                                          {"c", "", "b"},
                                          {"b", "b", ""}}) {
      for (int variant = 0; variant < 4; ++variant) {
        query.reverse = variant % 2 == 1;
        query.limit = variant < 2 ? 0 : 2;
        CheckQuery(client, query, "2");
      }
    }
  }
}

SIM_TEST(RangesTest, NoKeyIsLostOrRepeatedBetweenSlices) {
  Client client = Native({.database = 1});
  for (const std::string& key : AllKeys())
    ASSERT_TRUE(client.Call({"SETRANGE", key, "450000", "x"}).status.ok());
  // A scan ends its slice only if another scan is waiting, so the queries must start together.
  const auto start = [this](const Query& query) {
    return world.scheduler().Spawn("reader", [this, query] {
      Client reader = Native({.database = 1});
      CheckQuery(reader, query, "100");
    });
  };
  log.HoldBarriers();
  const auto readers = {start({"", "", "", false}), start({"", "", "", true}),
                        start({"b", "d", "", false, 6}), start({"b", "d", "", true, 6})};
  Pass(10);
  log.Release();
  for (const auto& reader : readers) world.scheduler().Join(reader);
}

SIM_TEST(RangesTest, DeleteRangeRemovesExactlyTheKeysThatARangeReadReturns) {
  Client client = Native({.database = 1});
  Ask("SET z 0\nSELECT 2\nSET a 2");
  for (const Query& query : std::vector<Query>{
           {"b", "c", ""}, {"c", "", ""}, {"", "ba", ""}, {"", "", "b"}, {"bb", "d", "b"}}) {
    Keys rest = AllKeys();
    for (const std::string& key : rest) ASSERT_TRUE(client.Put(key, "1").ok());
    EXPECT_TRUE(query.Run(client, "BEACH.DELRANGE").status.ok());
    for (const std::string& key : query.Expected()) std::erase(rest, key);
    EXPECT_EQ(KeysIn(Query().Run(client, "BEACH.RANGE")), rest);
  }
  EXPECT_FALSE(Query().Run(client, "BEACH.DELRANGE").status.ok()) << "the range has no bounds";
  EXPECT_EQ(Ask("GET z\nSELECT 2\nGET a"), R"("0", OK, "2")");
}

SIM_TEST(RangesTest, AnOpenScanKeepsItsSnapshotAndDatabaseButSkipsExpiredKeys) {
  RespClient client = ConnectAfter(*this, "MSET a 1 c 3\nSET b 2 PX 500\nBEACH.OPEN '' ''");
  RespClient other = Connect();
  EXPECT_EQ(AskBrief(other, "BEACH.NEXT 1 1\nBEACH.CLOSE 1"), "-ERR, 0");
  client.Ask("SET a new\nDEL c\nSET d 4\nSELECT 1");
  Pass(1000);
  EXPECT_EQ(AskBrief(client, "BEACH.NEXT 1 0\nBEACH.NEXT 1 x"), "-ERR, -ERR");
  EXPECT_EQ(client.Ask("BEACH.NEXT 1 9"), R"([["a" "1" 0] ["c" "3" 0]])");
}

SIM_TEST(RangesTest, AReusedScanReadsAnotherDatabaseAtTheSameSnapshot) {
  RespClient client = ConnectAfter(*this, "MSET a 1 b 2\nMOVE b 1\nBEACH.OPEN '' ''\nMOVE a 1");
  EXPECT_EQ(client.Ask("BEACH.NEXT 1 9 KEEP\nBEACH.NEXT 1 9 KEEP"), R"([["a" "1" 0]], [])");
  EXPECT_EQ(client.Ask("BEACH.OPEN x y REUSE 1\nBEACH.NEXT 1 9 KEEP"), "1, []");
  EXPECT_EQ(client.Ask("SELECT 1\nBEACH.OPEN '' '' REUSE 1\nBEACH.NEXT 1 9"),
            R"(OK, 1, [["b" "2" 0]])");
  EXPECT_EQ(AskBrief(client, "BEACH.NEXT 1 9 STAY\nBEACH.NEXT 1 9\nBEACH.OPEN a b REUSE 1"),
            "-ERR, [], -ERR");
}

SIM_TEST(RangesTest, FetchingAPageRenewsOnlyItsOwnScan) {
  settings.scan_timeout = 3 * service::kSecond;
  RespClient client =
      ConnectAfter(*this, "MSET a 1 b 1 c 1 d 1 e 1\nBEACH.OPEN a z\nBEACH.OPEN a z");
  for (const std::string key : {"a", "b", "c", "d"}) {
    Pass(2000);
    EXPECT_EQ(client.Ask("BEACH.NEXT 1 1"), "[[\"" + key + "\" \"1\" 0]]");
  }
  EXPECT_EQ(client.Ask("BEACH.CLOSE 2\nBEACH.CLOSE 1"), "0, 1");
}

}  // namespace
}  // namespace beachdb::server_test::ranges_test
