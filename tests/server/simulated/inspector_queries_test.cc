// Compares the inspector's searches, counts and pages with models, and checks its views of streams,
// clients, commands, the archive and the recent past.
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/json_object.h"
#include "base/random.h"
#include "inspector/routes.h"
#include "inspector/sample_log.h"
#include "protocol/words.h"
#include "service/eviction/access_table.h"
#include "tests/server/simulated/inspector_client.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::server_test::inspector_queries_test {
namespace {

using Json = nlohmann::json;
using Parameters = std::map<std::string, std::string>;
using Words = std::vector<std::string>;

std::string AsEscapedText(const std::string& bytes) {
  return Json::parse(JsonText(bytes)).get<std::string>();
}

std::uint64_t NumberIn(const Json& object, const char* field) {
  return object.at(field).get<std::uint64_t>();
}

std::string TextIn(const Json& object, const char* field) {
  return object.at(field).get<std::string>();
}

// Returns some fields of each object in `items`, as JSON with spaces in between.
Words Columns(const Json& items, const Words& fields) {
  Words lines;
  for (const Json& item : items) {
    std::string& line = lines.emplace_back();
    for (const std::string& field : fields)
      line.append(line.empty() ? "" : " ").append(item.at(field).dump());
  }
  return lines;
}

// Calls the routes without HTTP, so that a test can choose the user, the clock and the mode.
struct Visitor {
  Visitor(SimServer& sim, Clock& clock)
      : subject{sim.fs, clock, 0, "/db", sim.shard().db.Current(), &sim.service()} {
    user.admin = true;
  }
  explicit Visitor(SimServer& sim) : Visitor(sim, sim.world.clock()) {}

  Json Get(const std::string& route, const Parameters& parameters = {}) const {
    const server::HttpResponse response =
        inspector::Respond(subject, user, {"GET", "/inspector/api/" + route, parameters});
    EXPECT_EQ(response.status, 200u) << response.body;
    return Json::parse(response.body);
  }
  std::vector<Json> Pages(const std::string& route, Parameters parameters) const {
    std::vector<Json> pages;
    while (pages.size() < 1000) {
      const Json& next = pages.emplace_back(Get(route, parameters)).at("next");
      if (next.is_null()) return pages;
      parameters["cursor"] = next.get<std::string>();
    }
    ADD_FAILURE() << route << " does not end";
    return pages;
  }
  // Returns the elements of the array `field` of all pages.
  Json All(const std::string& route, const char* field, const Parameters& parameters) const {
    Json all = Json::array();
    for (const Json& page : Pages(route, parameters)) {
      for (const Json& item : page.at(field)) all.push_back(item);
    }
    return all;
  }

  inspector::Subject subject;
  service::User user;
};

// Random keys of all types in one database, and random queries by random users.
class KeyModel {
 public:
  KeyModel(SimServer& sim, std::uint64_t seed)
      : random_(seed), database_(seed % 2 == 0 ? "0" : "3"), visitor_(sim) {
    RespClient client = sim.Connect();
    client.Ask("SELECT 1\nSET a:other 1\nSELECT 4\nSET a:other 1\nSELECT " + database_);
    for (int i = 0; i < 150; ++i) {
      // Every second collection gets a body.
      sim.settings.inline_elements = random_.OneIn(2) ? 0 : 128;
      Write(client, i == 0 ? "" : RandomText(4));
      if (i == 80) client.Ask("BEACH.FLUSH");
    }
    for (auto& [key, stored] : keys_)
      stored.bytes = std::stoull(client.AskWords({"MEMORY", "USAGE", key}));
  }

  void ChooseQuery() {
    visitor_.user.admin = random_.OneIn(2);
    visitor_.user.reads = {RandomText(1) + "a", RandomText(2) + ":"};
    visitor_.user.writes = {Pick({"a", "b", "\xff"})};
    prefix_ = RandomText(1);
    delimiter_ = Pick({":", ":", "", "a:", "\xff"});
  }

  void CheckSearch() {
    std::string pattern;
    for (std::uint64_t left = random_.Uniform(4); left > 0; --left)
      pattern += Pick({"*", "*", "?", "a", ":", "[^a]", "\\*", "\xff"});
    const std::string type = Pick({"", "", "", "string", "hash", "list", "set", "zset", "stream"});
    Words expected, found;
    for (const auto& [key, stored] : Visible()) {
      if ((pattern.empty() || protocol::GlobMatches(pattern, key)) &&
          (type.empty() || type == stored.type))
        expected.push_back(AsEscapedText(key) + " " + stored.type);
    }
    const std::uint64_t examine = 1 + random_.Uniform(30);
    const Parameters query = With({{"pattern", AsEscapedText(pattern)},
                                   {"type", type},
                                   {"examine", std::to_string(examine)}});
    for (const Json& page : visitor_.Pages("search", query)) {
      EXPECT_LE(NumberIn(page, "examined"), examine);
      EXPECT_EQ(page.at("stopped").is_null(), page.at("next").is_null());
      if (!page.at("next").is_null()) ExpectVisible(TextIn(page, "next"));
      for (const Json& item : page.at("items"))
        found.push_back(TextIn(item, "key") + " " + TextIn(item, "type"));
    }
    EXPECT_EQ(found, expected) << testing::PrintToString(query);
  }

  void CheckListing() {
    Words expected, found;
    for (const auto& [key, stored] : Visible()) {
      const std::string group = GroupOf(key);
      const std::string name = AsEscapedText(group.empty() ? key : group);
      if (expected.empty() || expected.back() != name) expected.push_back(name);
    }
    const Parameters query = With({{"delimiter", AsEscapedText(delimiter_)}});
    for (const Json& item : visitor_.All("keys", "items", query))
      found.push_back(TextIn(item, item.contains("key") ? "key" : "prefix"));
    EXPECT_EQ(found, expected) << testing::PrintToString(query);
  }

  void CheckUsage() {
    // The empty name stands for the keys that are in no group.
    std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> expected, found;
    expected[""] = {0, 0};
    for (const auto& [key, stored] : Visible()) {
      auto& tally = expected[AsEscapedText(GroupOf(key))];
      tally = {tally.first + 1, tally.second + stored.bytes};
    }
    const auto add = [&](const std::string& name, const Json& item) {
      EXPECT_TRUE(item.at("keys_exact").get<bool>());
      found[name].first += NumberIn(item, "keys");
      found[name].second += NumberIn(item, "bytes");
    };
    const Parameters query = With({{"delimiter", AsEscapedText(delimiter_)},
                                   {"sample", "0"},
                                   {"examine", std::to_string(1 + random_.Uniform(30))}});
    for (const Json& page : visitor_.Pages("usage", query)) {
      EXPECT_EQ(page.at("rest").is_null(), page.at("next").is_null());
      add("", page.at("ungrouped"));
      for (const Json& item : page.at("items")) add(TextIn(item, "prefix"), item);
    }
    EXPECT_EQ(found, expected) << testing::PrintToString(query);
  }

  void CheckCount() {
    prefix_.clear();
    const Json count = visitor_.Get("databases").at("databases").at(std::stoul(database_));
    EXPECT_EQ(NumberIn(count, "keys"), Visible().size());
    EXPECT_TRUE(count.at("exact").get<bool>());
  }

 private:
  struct Stored {
    std::string type;
    std::uint64_t bytes = 0;
  };

  std::string Pick(const Words& choices) { return choices[random_.Uniform(choices.size())]; }
  std::string RandomText(std::uint64_t size_max) {
    std::string text;
    for (std::uint64_t left = random_.Uniform(size_max + 1); left > 0; --left)
      text += Pick({"a", "a", "b", ":", ":", "*", "\xff", std::string(1, '\0')});
    return text;
  }

  // Replaces the key by a value of a random type, or deletes it.
  void Write(RespClient& client, const std::string& key) {
    if (database_ == "0" && key.starts_with("\xff\xff")) return;
    const std::map<std::string, Words> commands = {
        {"string", {"SET", key, RandomText(3)}}, {"hash", {"HSET", key, "f", "v"}},
        {"list", {"RPUSH", key, "e"}},           {"set", {"SADD", key, "m"}},
        {"zset", {"ZADD", key, "1", "m"}},       {"stream", {"XADD", key, "*", "f", "v"}}};
    client.AskWords({"DEL", key});
    keys_.erase(key);
    if (random_.OneIn(8)) return;
    const std::string type = Pick({"string", "hash", "list", "set", "zset", "stream"});
    EXPECT_FALSE(client.AskWords(commands.at(type)).starts_with("-"));
    keys_[key].type = type;
  }

  std::map<std::string, Stored> Visible() const {
    std::map<std::string, Stored> visible;
    for (const auto& [key, stored] : keys_) {
      if (key.starts_with(prefix_) && visitor_.user.May(service::Right::kRead, key))
        visible[key] = stored;
    }
    return visible;
  }
  void ExpectVisible(const std::string& cursor) const {
    const std::map<std::string, Stored> visible = Visible();
    const std::string quoted = JsonQuote(cursor);
    EXPECT_TRUE(std::any_of(visible.begin(), visible.end(),
                            [&](const auto& entry) { return JsonText(entry.first) == quoted; }))
        << "a cursor must not reveal another key: " << cursor;
  }
  std::string GroupOf(const std::string& key) const {
    const std::size_t at = key.find(delimiter_, prefix_.size());
    return delimiter_.empty() || at == std::string::npos ? "" : key.substr(0, at) + delimiter_;
  }
  Parameters With(Parameters parameters) {
    parameters["db"] = database_;
    parameters["prefix"] = AsEscapedText(prefix_);
    parameters["limit"] = std::to_string(1 + random_.Uniform(12));
    return parameters;
  }

  Random random_;
  const std::string database_;
  Visitor visitor_;
  std::map<std::string, Stored> keys_;
  std::string prefix_;
  std::string delimiter_;
};

TEST(InspectorQueriesTest, SearchesListsAndCountsEqualAFilterOverAllKeys) {
  CampaignSeeds seeds(2);
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    SimServer sim(*seed);
    sim.Run([&] {
      KeyModel model(sim, *seed);
      for (int i = 0; i < 30 && !testing::Test::HasFailure(); ++i) {
        model.ChooseQuery();
        model.CheckSearch();
        model.CheckListing();
        model.CheckUsage();
        model.CheckCount();
      }
    });
  }
}

// Stores `count` strings, each of which has 10 bytes together with its key.
void PutNumberedKeys(Db& db, const std::string& prefix, int count) {
  WriteBatch batch;
  for (int i = 0; i < count; ++i)
    EXPECT_TRUE(batch.Put(prefix + std::to_string(10000 + i), "abc").ok());
  EXPECT_TRUE(db.Write(batch).ok());
}

// A clock on which each reading takes 200 ms.
class SlowClock final : public Clock {
 public:
  std::uint64_t MonotonicNanos() override { return now_ += 200 * service::kMillisecond; }
  std::uint64_t WallMicros() override { return now_ / 1000; }
  void SleepNanos(std::uint64_t nanos) override { now_ += nanos; }

 private:
  std::uint64_t now_ = 0;
};

SIM_TEST(InspectorQueriesTest, AScanSaysWhyItHasStoppedAndReadsOnlyTheRangeOfItsPattern) {
  PutNumberedKeys(db(), "a:", 50);
  PutNumberedKeys(db(), "b:", 5);
  const auto progress = [](const Visitor& visitor, const Parameters& parameters) {
    return Columns(Json::array({visitor.Get("search", parameters)}),
                   {"stopped", "examined", "next"})
        .at(0);
  };
  const Visitor admin(*this);
  EXPECT_EQ(progress(admin, {{"pattern", "b*"}}), "null 5 null");
  EXPECT_EQ(progress(admin, {{"limit", "2"}}), R"("limit" 2 "a:10002")");
  EXPECT_EQ(progress(admin, {{"type", "hash"}, {"examine", "7"}}), R"("examine" 7 "a:10007")");
  SlowClock slow;
  const Visitor delayed(*this, slow);
  EXPECT_EQ(progress(delayed, {{"type", "hash"}}), R"("time" 3 "a:10003")");
  EXPECT_EQ(TextIn(delayed.Get("usage"), "stopped"), "time");
  EXPECT_EQ(TextIn(delayed.Get("keys"), "next"), "a:10003");
  EXPECT_FALSE(delayed.Get("databases").at("databases").at(0).at("exact").get<bool>());
}

SIM_TEST(InspectorQueriesTest, AnEstimateIsLabelledAndLeavesOutOverwrittenAndForbiddenKeys) {
  for (int version = 0; version < 2; ++version) {
    PutNumberedKeys(db(), "a:", 600);
    PutNumberedKeys(db(), "b:", 30);
    if (version == 0) Ask("BEACH.FLUSH");
  }
  Visitor visitor(*this);
  const Words tally = {"keys", "bytes", "keys_exact", "bytes_exact"};
  const Json sampled = visitor.Get("usage", {{"delimiter", ":"}, {"sample", "200"}});
  EXPECT_EQ(NumberIn(sampled, "examined"), 230u);
  EXPECT_EQ(Columns(sampled.at("items"), tally),
            (Words{"600 6000 false false", "30 300 true true"}));

  const Json cut = visitor.Get("usage", {{"delimiter", ":"}, {"examine", "200"}});
  EXPECT_EQ(Columns(cut.at("items"), {"keys", "continues"}), Words{"200 true"});
  EXPECT_EQ(Columns(Json::array({cut.at("rest")}), tally), Words{"430 4300 false false"});

  visitor.user.admin = false;
  visitor.user.reads = {"a:"};
  const Json counts = visitor.Get("databases", {{"examine", "200"}}).at("databases");
  EXPECT_EQ(Columns(counts, {"db", "keys", "exact"}).at(0), R"("0" 600 false)");
  EXPECT_EQ(Columns(counts, {"db", "keys", "exact"}).at(15), R"("15" 0 true)");
}

SIM_TEST(InspectorQueriesTest, AnEstimateSamplesAllPartsOfAPrefix) {
  PutNumberedKeys(db(), "a:a", 1200);
  PutNumberedKeys(db(), "a:z", 1200);
  WriteBatch batch;
  for (int i = 1000; i < 1200; ++i)
    ASSERT_TRUE(batch.Put("a:page" + std::to_string(i), std::string(1000, 'v')).ok());
  ASSERT_TRUE(db().Write(batch).ok());
  constexpr double kBytes = 2400 * 11 + 200 * 1010;
  for (const char* place : {"in the memtable", "in a table"}) {
    const Visitor visitor(*this);
    const Json group = visitor.Get("usage", {{"delimiter", ":"}, {"sample", "100"}}).at("items");
    EXPECT_NEAR(group.at(0).at("bytes").get<double>(), kBytes, kBytes / 4) << place;
    const Json rest = visitor.Get("usage", {{"examine", "100"}}).at("rest");
    EXPECT_NEAR(rest.at("bytes").get<double>(), kBytes, kBytes / 4) << place;
    Ask("BEACH.FLUSH");
  }
}

SIM_TEST(InspectorQueriesTest, SizesCoverOnlyTheKeysOfAPatternAndAType) {
  PutNumberedKeys(db(), "a:", 300);
  Ask("SET b:1 x\nHSET b:2 f v\nHSET c:1 f v");
  const auto groups = [&](Parameters filter) {
    filter["delimiter"] = ":";
    return Columns(Visitor(*this).Get("usage", filter).at("items"), {"prefix", "keys"});
  };
  EXPECT_EQ(groups({{"type", "hash"}}), (Words{R"("b:" 1)", R"("c:" 1)"}));
  EXPECT_EQ(groups({{"type", "string"}, {"pattern", "?:1"}}), Words{R"("b:" 1)"});
  EXPECT_EQ(groups({{"pattern", "c*"}, {"or_pattern", "b:2"}}), (Words{R"("b:" 1)", R"("c:" 1)"}));
  EXPECT_EQ(groups({{"type", "list"}, {"sample", "100"}}), Words{R"("a:" 0)"}) << "an estimate";
}

SIM_TEST(InspectorQueriesTest, TheSizeOfAPrefixIncludesLargeValuesAndTheElementsOfCollections) {
  ASSERT_TRUE(db().Put("a:large", std::string(1'100'000, 'v')).ok());
  settings.inline_elements = 0;
  Ask("RPUSH b:list " + std::string(5000, 'e') + "\nBEACH.FLUSH");
  const Json items = Visitor(*this).Get("usage", {{"delimiter", ":"}}).at("items");
  EXPECT_EQ(Columns(items, {"bytes", "keys_exact", "bytes_exact"}),
            (Words{"1100007 true true", Ask("MEMORY USAGE b:list") + " true false"}));
  EXPECT_GT(NumberIn(items.at(1), "bytes"), 5000u);
}

using Rows = std::vector<Words>;

// Checks that the pages from both ends hold exactly `expected`. A hash or set has its own order.
void ExpectPagesFromBothEnds(const Visitor& visitor, const std::string& type, Rows expected,
                             int limit) {
  SCOPED_TRACE(type + " in pages of " + std::to_string(limit));
  Parameters query;
  query["key"] = type;
  query["limit"] = std::to_string(limit);
  Rows forward = visitor.All("value", "rows", query).get<Rows>();
  query["reverse"] = "1";
  const Rows backward = visitor.All("value", "rows", query).get<Rows>();
  EXPECT_EQ(Rows(backward.rbegin(), backward.rend()), forward);
  if (type == "hash" || type == "set") {
    std::sort(forward.begin(), forward.end());
    std::sort(expected.begin(), expected.end());
  }
  EXPECT_EQ(forward, expected);
}

SIM_TEST(InspectorQueriesTest, PagesFromEitherEndEqualTheCollection) {
  const Visitor visitor(*this);
  RespClient client = Connect();
  std::map<std::string, Rows> model;
  // The collections are packed at the first two sizes, and have a body at the third.
  for (int size = 1; size <= 140; ++size) {
    const std::string number = std::to_string(size), name = "m" + number;
    client.AskWords({"RPUSH", "list", name});
    client.AskWords({"SADD", "set", name});
    client.AskWords({"HSET", "hash", name, number});
    client.AskWords({"ZADD", "zset", number, name});
    client.AskWords({"XADD", "stream", number + "-1", "f", name});
    model["list"].push_back({std::to_string(size - 1), name});
    model["set"].push_back({name});
    model["hash"].push_back({name, number});
    model["zset"].push_back({name, number});
    model["stream"].push_back({number + "-1", "f", name});
    if (size != 1 && size != 9 && size != 140) continue;
    for (const auto& [type, rows] : model) {
      for (const int limit : {4, size}) ExpectPagesFromBothEnds(visitor, type, rows, limit);
    }
  }
  // The list may have become shorter since the cursor was sent.
  const Json beyond =
      visitor.Get("value", {{"key", "list"}, {"reverse", "1"}, {"cursor", "999"}, {"limit", "1"}});
  EXPECT_EQ(beyond.at("rows").dump(), R"([["139","m140"]])");
  EXPECT_EQ(TextIn(beyond, "next"), "138");
}

SIM_TEST(InspectorQueriesTest, AFieldOfAHashHasItsOwnExpiry) {
  Ask("HSET h kept 1 brief 2\nHPEXPIREAT h 9000000000123 FIELDS 1 brief");
  for (const char* reverse : {"0", "1"}) {
    const Json value = Visitor(*this).Get("value", {{"key", "h"}, {"reverse", reverse}});
    const int row = value.at("rows").at(0).at(0) == "brief" ? 0 : 1;
    EXPECT_EQ(value.at("field_ttls").dump(), "[[" + std::to_string(row) + ",9000000000123]]");
  }
}

SIM_TEST(InspectorQueriesTest, APageThatIsFullEarlyContinuesAtItsNextRow) {
  Words push = {"RPUSH", "list"};
  Rows rows;
  for (int i = 0; i < 270; ++i) {
    push.emplace_back(4000, 'e');
    rows.push_back({std::to_string(i), push.back()});
  }
  Connect().AskWords(push);
  const Visitor visitor(*this);
  ExpectPagesFromBothEnds(visitor, "list", rows, 1000);
}

SIM_TEST(InspectorQueriesTest, ASetIsPagedFromEitherEndWhileItsMembersMoveToANewGeneration) {
  Words add = {"SADD", "set"}, remove = {"SREM", "set"};
  Rows rows;
  for (int i = 0; i < 1000; ++i) {
    add.push_back("m" + std::to_string(i));
    if (i < 190) rows.push_back({add.back()});
    if (i >= 190) remove.push_back(add.back());
  }
  RespClient client = Connect();
  client.AskWords(add);
  client.AskWords(remove);
  const Visitor visitor(*this);
  // The move starts at 187 members, and each further removal moves 32 of them.
  for (int i = 0; i < 10; ++i) {
    client.AskWords({"SREM", "set", rows.back().front()});
    rows.pop_back();
    ExpectPagesFromBothEnds(visitor, "set", rows, 25);
  }
}

SIM_TEST(InspectorQueriesTest, AStreamShowsItsGroupsConsumersAndPendingEntries) {
  RespClient client = Connect();
  for (int i = 1; i <= 5; ++i) client.AskWords({"XADD", "s", std::to_string(i) + "-1", "f", "v"});
  for (const char* group : {"", "busy", "new\xff"})
    client.AskWords({"XGROUP", "CREATE", "s", group, "0"});
  client.Ask(
      "XREADGROUP GROUP busy ann COUNT 3 STREAMS s >\nXREADGROUP GROUP busy bob COUNT 1 STREAMS s "
      ">\nXACK s busy 2-1\nXGROUP CREATECONSUMER s busy cy");
  Pass(5000);
  client.Ask("XCLAIM s busy bob 0 3-1");
  Visitor visitor(*this);
  Parameters query = {{"key", "s"}, {"limit", "1"}};
  const auto groups = [&] {
    return Columns(visitor.All("groups", "groups", query),
                   {"name", "consumers", "pending", "last_delivered_id", "lag"});
  };
  const Words expected = {R"("" 0 0 "0-0" 5)", R"("busy" 3 3 "4-1" 1)",
                          R"("new\\xff" 0 0 "0-0" 5)"};
  EXPECT_EQ(groups(), expected);

  Parameters busy = query;
  busy["group"] = "busy";
  const Json consumers = visitor.All("consumers", "consumers", busy);
  EXPECT_EQ(Columns(consumers, {"name", "pending"}),
            (Words{R"("ann" 1)", R"("bob" 2)", R"("cy" 0)"}));
  EXPECT_GE(NumberIn(consumers.at(0), "idle_ms"), 4000u);
  EXPECT_TRUE(consumers.at(2).at("inactive_ms").is_null());

  const Json pending = visitor.All("pending", "entries", busy);
  EXPECT_EQ(Columns(pending, {"id", "consumer", "deliveries"}),
            (Words{R"("1-1" "ann" 1)", R"("3-1" "bob" 2)", R"("4-1" "bob" 1)"}));
  EXPECT_GE(NumberIn(pending.at(0), "idle_ms"), 4000u);
  EXPECT_LT(NumberIn(pending.at(1), "idle_ms"), 4000u);
  busy["reverse"] = "1";
  EXPECT_EQ(Columns(visitor.All("pending", "entries", busy), {"id"}),
            (Words{R"("4-1")", R"("3-1")", R"("1-1")"}));

  visitor.subject.service = nullptr;
  EXPECT_EQ(groups(), expected) << "beach inspect shows the same groups";
  client.Ask("XDEL s 5-1");
  EXPECT_EQ(groups().at(1), R"("busy" 3 3 "4-1" null)") << "a deletion makes the lag unknown";
}

SIM_TEST(InspectorQueriesTest, BadParametersAndAbsentStreamsAreNamed) {
  Ask("SET text 1\nRPUSH list 1\nXGROUP CREATE s g 0 MKSTREAM");
  InspectorClient get(*this);
  const std::map<std::string, std::string> cases = {
      {"search?type=tree", "400 {\"error\":\"type: "},
      {"search?pattern=" + std::string(1025, 'a'), "400 {\"error\":\"pattern: "},
      {"search?examine=0", "400 {\"error\":\"examine: "},
      {"usage?examine=250001", "400 {\"error\":\"examine: "},
      {"usage?sample=many", "400 {\"error\":\"sample: "},
      {"value?key=list&reverse=yes", "400 {\"error\":\"reverse: "},
      {"clients?state=asleep", "400 {\"error\":\"state: "},
      {"clients?order=age", "400 {\"error\":\"order: "},
      {"pending?key=s&group=g&cursor=7", "400 {\"error\":\"cursor: "},
      {"groups?key=absent", "404 {\"error\":\"no such stream"},
      {"groups?key=text", "404 {\"error\":\"no such stream"},
      {"groups?key=list", "404 {\"error\":\"no such stream"},
      {"consumers?key=s&group=other", "404 {\"error\":\"no such consumer group"}};
  for (const auto& [route, reply] : cases) EXPECT_THAT(get(route), StartsWith(reply)) << route;
}

SIM_TEST(InspectorQueriesTest, ClientsAreListedByStateAndText) {
  RespClient worker = Connect(), listener = Connect(), queuing = Connect(), plain = Connect();
  worker.Ask("CLIENT SETNAME <worker>\nSELECT 2");
  worker.Send("BLPOP jobs 0");
  listener.Ask("SUBSCRIBE news");
  queuing.Ask("MULTI");
  Pass(3000);
  const Visitor visitor(*this);
  const Words fields = {"name", "db", "state", "command"};
  const Words all = {R"("<worker>" 2 "blocked" "blpop")", R"("" 0 "subscribed" "subscribe")",
                     R"("" 0 "transaction" "multi")", R"("" 0 "normal" null)"};
  const Json listed = visitor.All("clients", "clients", {{"limit", "3"}});
  EXPECT_EQ(Columns(listed, fields), all);
  EXPECT_GE(NumberIn(listed.at(0), "idle_ms"), 2000u);
  for (const Parameters& filter : {Parameters{{"state", "blocked"}, {"examine", "1"}},
                                   Parameters{{"text", "<work"}, {"limit", "1"}}})
    EXPECT_EQ(Columns(visitor.All("clients", "clients", filter), fields), Words{all.at(0)});
  EXPECT_EQ(NumberIn(visitor.Get("overview"), "blocked"), 1u);
  InspectorClient get(*this);
  EXPECT_EQ(Occurrences(get("clients"), "\"id\":"), 4) << "an HTTP request is not a client";

  plain.Ask("RPUSH other 1\nSELECT 2\nRPUSH jobs 1");
  EXPECT_THAT(worker.Read(), HasSubstr("jobs"));
  EXPECT_TRUE(visitor.All("clients", "clients", {{"state", "blocked"}}).empty());
}

SIM_TEST(InspectorQueriesTest, ClientsAreRankedByTheirCommandsOrBytes) {
  RespClient writer = Connect(), reader = Connect(), poller = Connect();
  writer.Ask("CLIENT SETNAME writer\nSET a " + std::string(1000, 'v'));
  reader.Ask("CLIENT SETNAME reader\nGET a\nGET a");
  poller.Ask("CLIENT SETNAME poller\nPING\nPING\nPING\nPING\nPING");
  const auto ranked = [&](const Parameters& parameters) {
    return Columns(Visitor(*this).All("clients", "clients", parameters), {"name", "commands"});
  };
  EXPECT_EQ(ranked({{"order", "commands"}, {"limit", "2"}}),
            (Words{R"("poller" 6)", R"("reader" 3)", R"("writer" 2)"}));
  EXPECT_EQ(ranked({{"order", "bytes_received"}}).at(0), R"("writer" 2)");
  EXPECT_EQ(ranked({{"order", "bytes_sent"}}).at(0), R"("reader" 3)");
  EXPECT_EQ(ranked({{"order", "commands"}, {"text", "writ"}}), Words{R"("writer" 2)"});
}

SIM_TEST(InspectorQueriesTest, TheServersOwnCommandsAreMarked) {
  Ask("GET a");
  service().metrics.Of(*service().commands.Find("get")).nanos = 1000;
  service().metrics.Of(*service().commands.Find("beach.sweep")).nanos = 2000;
  EXPECT_EQ(Columns(Visitor(*this).Get("commands").at("commands"), {"name", "internal"}),
            (Words{R"("beach.sweep" true)", R"("get" false)"}));
}

SIM_TEST(InspectorQueriesTest, CommandsAreListedByTheirTotalTime) {
  Ask("SET a text\nGET a\nGET a\nINCR a\nINCR");
  const auto set_micros = [&](const char* name, std::uint64_t micros) {
    service().metrics.Of(*service().commands.Find(name)).nanos = micros * 1000;
  };
  set_micros("get", 20);
  set_micros("set", 300);
  set_micros("incr", 1);
  EXPECT_EQ(Columns(Visitor(*this).Get("commands").at("commands"),
                    {"name", "calls", "micros", "failed", "rejected"}),
            (Words{R"("set" 1 300 0 0)", R"("get" 2 20 0 0)", R"("incr" 1 1 1 1)"}));
}

struct FixedArchive final : ArchiveView {
  ArchiveStatus status() const override { return fixed; }
  bool RequestCompleteBase() override { return false; }
  ArchiveStatus fixed;
};

SIM_TEST(InspectorQueriesTest, TheOverviewHasTheRangeAndTheProblemOfTheArchive) {
  const Visitor visitor(*this);
  EXPECT_TRUE(visitor.Get("overview").at("archive").is_null());
  FixedArchive archive;
  archive.fixed.url = "s3://bucket/shop";
  archive.fixed.timeline = 0xab;
  archive.fixed.restorable_from_ms = 1000;
  archive.fixed.restorable_to_ms = 9000;
  shard().archive = &archive;
  const auto shown = [&] {
    return Columns(Json::array({visitor.Get("overview").at("archive")}),
                   {"url", "timeline", "restorable_from_ms", "restorable_to_ms", "last_base_ms",
                    "problem"})
        .at(0);
  };
  EXPECT_EQ(shown(), R"("s3://bucket/shop" "00000000000000ab" 1000 9000 null null)");
  archive.fixed.timeline = 0;
  archive.fixed.problem = "the store does not answer";
  EXPECT_EQ(shown(), R"("s3://bucket/shop" null 1000 9000 null "the store does not answer")");
  shard().archive = nullptr;
}

SIM_TEST(InspectorQueriesTest, TheServerKeepsTheSamplesOfTheLastTenMinutes) {
  inspector::SampleLog samples;
  Visitor visitor(*this);
  visitor.subject.samples = &samples;
  EXPECT_TRUE(visitor.Get("samples").at("samples").empty());
  for (int tick = 0; tick < 320; ++tick) {
    if (tick == 310) Ask("SET a 1");
    samples.Record(service());
    Pass(2000);
  }
  const Json kept = visitor.Get("samples").at("samples");
  ASSERT_EQ(kept.size(), 150u);
  EXPECT_EQ((NumberIn(kept.back(), "uptime_ms") - NumberIn(kept.front(), "uptime_ms")) / 1000,
            596u);
  EXPECT_EQ(NumberIn(kept.front().at("counters"), "writes"), 0u);
  EXPECT_EQ(NumberIn(kept.back().at("counters"), "writes"), 1u);
}

void ReadKeyOften(SimServer& sim, const std::string& key, int times) {
  std::string request = "GET " + key;
  for (int i = 1; i < times; ++i) request += "\nGET " + key;
  sim.Ask(request);
}

SIM_TEST(InspectorHottestTest, CountingBeginsOnlyOnRequest) {
  Ask("SET a 1\nGET a");
  const Visitor visitor(*this);
  EXPECT_EQ(TextIn(visitor.Get("hottest"), "counting"), "off");
  EXPECT_FALSE(service().accesses->is_on());
  const Json started = visitor.Get("hottest", {{"start", "1"}});
  EXPECT_EQ(TextIn(started, "counting"), "on");
  EXPECT_TRUE(started.at("items").empty());
  EXPECT_EQ(TextIn(visitor.Get("hottest", {{"db", "1"}}), "counting"), "off");
  Ask("GET a");
  EXPECT_EQ(Columns(visitor.Get("hottest").at("items"), {"key", "frequency"}),
            Words{"\"a\" " + Ask("OBJECT FREQ a")});
}

SIM_TEST(InspectorHottestTest, APolicyWithoutFrequenciesIsNotMistakenForCounting) {
  const Visitor visitor(*this);
  ASSERT_EQ(Ask("CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru"), "OK");
  EXPECT_EQ(TextIn(visitor.Get("hottest"), "counting"), "off");
  ASSERT_EQ(Ask("CONFIG SET maxmemory-policy allkeys-lrm"), "OK");
  EXPECT_EQ(TextIn(visitor.Get("hottest", {{"start", "1"}}), "counting"), "unavailable");
}

SIM_TEST(InspectorHottestTest, RanksTheSelectedKeysThatTheUserMayRead) {
  Ask("MSET a:cold 1 a:hot 1 a:warm 1 b:hottest 1\nHSET a:hash f v");
  Visitor visitor(*this);
  visitor.Get("hottest", {{"start", "1"}});
  Ask("HGET a:hash f");
  ReadKeyOften(*this, "a:warm", 100);
  ReadKeyOften(*this, "a:hot", 1000);
  ReadKeyOften(*this, "b:hottest", 5000);
  const auto ranked = [&](const Parameters& parameters) {
    return Columns(visitor.All("hottest", "items", parameters), {"key"});
  };
  EXPECT_EQ(ranked({}), (Words{R"("b:hottest")", R"("a:hot")", R"("a:warm")", R"("a:hash")"}));
  EXPECT_EQ(ranked({{"limit", "2"}}), (Words{R"("b:hottest")", R"("a:hot")"}));
  EXPECT_EQ(ranked({{"pattern", "*m"}}), Words{R"("a:warm")"});
  EXPECT_EQ(ranked({{"type", "hash"}}), Words{R"("a:hash")"});
  // Each page ranks only the keys that it has examined.
  EXPECT_EQ(ranked({{"examine", "2"}, {"limit", "1"}}),
            (Words{R"("a:hash")", R"("a:hot")", R"("b:hottest")"}));
  visitor.user = {.name = "shop", .reads = {"a:"}};
  EXPECT_EQ(ranked({{"limit", "1"}}), Words{R"("a:hot")"});
  EXPECT_EQ(NumberIn(visitor.Get("hottest"), "examined"), 4u);
}

}  // namespace
}  // namespace beachdb::server_test::inspector_queries_test
