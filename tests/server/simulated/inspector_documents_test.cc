// The inspector's replies about JSON documents, Bloom filters and search indexes.
#include <string>

#include <fmt/format.h>

#include "search/index_keys.h"
#include "tests/server/simulated/inspector_client.h"

namespace beachdb::server_test::inspector_documents_test {
namespace {

using testing::Not;

SIM_TEST(InspectorDocumentsTest, TheStepsOfTheChildrenFormPathsThatTheCommandsAccept) {
  Connect().AskWords(
      {"JSON.SET", "doc", "$", R"({"ab":0,"a":[1.50,{"x\"y":12345678901234567890}],"e":{}})"});
  InspectorClient get(*this);
  const std::string root = get("document?key=doc");
  EXPECT_THAT(root,
              HasSubstr(R"({"name":"\"a\"","step":".a","kind":"array","bytes":36,"count":2,)"));
  EXPECT_THAT(root, HasSubstr(R"("step":".e","kind":"object","bytes":2,"count":0,)"));
  EXPECT_THAT(get("document?key=doc&path=$.a"),
              HasSubstr(R"("step":"[0]","kind":"number","bytes":4,"count":null,"text":"1.50")"));
  EXPECT_THAT(get("document?key=doc&path=$.a[1]"), HasSubstr(R"("step":"[\"x\\\"y\"]")"));
  EXPECT_EQ(JsonField(get("document?key=doc&path=$.a[1][%22x%5C%22y%22]"), "text"),
            "12345678901234567890");
  EXPECT_THAT(Connect().AskWords({"JSON.GET", "doc", R"($.a[1]["x\"y"])"}),
              HasSubstr("[12345678901234567890]"));
  EXPECT_EQ(JsonField(get("document?key=doc&path=$.ab"), "text"), "0");
  EXPECT_THAT(get("document?key=doc&path=$.e"), HasSubstr(R"("next":null,"children":[])"));
  EXPECT_THAT(get("document?key=doc&cursor=3"), HasSubstr(R"("next":null,"children":[])"));

  for (const std::string path : {"$.b", "$.a[2]", "$.ab.c", "$.e.f", "$a"})
    EXPECT_THAT(get("document?key=doc&path=" + path), StartsWith("404 ")) << path;
  EXPECT_THAT(get("document?key=doc&path=a"), StartsWith("400 "));
  Ask("SET plain []\nRPUSH list a");
  for (const std::string key : {"plain", "list", "absent"})
    EXPECT_THAT(get("document?key=" + key), StartsWith("404 ")) << key;
}

SIM_TEST(InspectorDocumentsTest, ThePagesOfALargeDocumentAreSmallAndComplete) {
  std::string text = R"({"small":[1],")" + std::string(2000, 'N') + R"(":1,"long":")" +
                     std::string(200'000, 'Z') + R"(","array":[0)";
  for (int i = 1; i < 2500; ++i) text += ',' + std::to_string(i);
  Connect().AskWords({"JSON.SET", "doc", "$", text + "]}"});
  InspectorClient get(*this);
  const std::string root = get("document?key=doc");
  EXPECT_LT(root.size(), 2000u);
  EXPECT_THAT(root, HasSubstr(R"(NNN","step":null,)"));
  EXPECT_THAT(root, HasSubstr(R"(ZZZ","cut":true)"));
  EXPECT_LT(get("document?key=doc&path=$.long").size(), 66'000u);
  EXPECT_EQ(Occurrences(get.AllPages("document?key=doc&path=$.long"), "Z"), 200'000);
  const std::string elements = get.AllPages("document?key=doc&path=$.array&limit=1000");
  EXPECT_EQ(Occurrences(elements, "\"children\":"), 3);
  EXPECT_EQ(Occurrences(elements, "\"step\":"), 2500);
  EXPECT_THAT(elements,
              HasSubstr(R"("[1000]","kind":"number","bytes":4,"count":null,"text":"1000")"));
}

SIM_TEST(InspectorDocumentsTest, BothTypesAreListedFilteredAndMeasured) {
  Connect().AskWords({"JSON.SET", "doc:1", "$", '"' + std::string(99'998, 'a') + '"'});
  Ask("BF.RESERVE seen:1 0.001 4\nBF.MADD seen:1 a b c d e f\nBF.RESERVE z 0.01 9 NONSCALING");
  InspectorClient get(*this);
  const std::string documents = get("search?type=ReJSON-RL"),
                    filters = get("search?type=MBbloom--");
  EXPECT_THAT(documents, HasSubstr(R"("key":"doc:1","type":"ReJSON-RL","size":100000,)"));
  EXPECT_THAT(filters, HasSubstr(R"("key":"seen:1","type":"MBbloom--","size":6,)"));
  EXPECT_EQ(Occurrences(documents + filters, "\"key\":"), 3);
  EXPECT_EQ(JsonField(get("value?key=doc:1"), "size"), "100000");
  const std::string filter = get("value?key=seen:1");
  EXPECT_THAT(filter, HasSubstr(R"("error_rate":0.001,"expansion":2,)"));
  EXPECT_THAT(filter,
              testing::ContainsRegex(R"("capacity":4,"items":4,.*"capacity":8,"items":2,)"));
  EXPECT_EQ(JsonField(get("value?key=z"), "expansion"), "null");
  for (const std::string prefix : {"doc:", "seen:"})
    EXPECT_EQ(JsonField(get("usage?prefix=" + prefix), "bytes"),
              Ask("MEMORY USAGE " + prefix + "1"));
}

SIM_TEST(InspectorDocumentsTest, IndexesAreListedWithTheirFiguresAndWithinTheUsersRights) {
  Ask("FT.CREATE shells PREFIX 1 shell: SCHEMA size AS length NUMERIC SORTABLE\n"
      "FT.ALIASADD beach shells\nFT.CREATE wide PREFIX 2 shell: secret: SCHEMA a TAG\n"
      "HSET shell:1 size 30\nHSET shell:2 size large\nSELECT 3\n"
      "FT.CREATE logs ON JSON PREFIX 1 shell:log: SCHEMA $.a AS a TEXT NOSTEM");
  InspectorClient get(*this);
  const std::string first = get("indexes?limit=1");
  EXPECT_THAT(first, HasSubstr(R"("aliases":["beach"],"on":"hash","prefixes":["shell:"],"fields":[)"
                               R"({"name":"length","identifier":"size","type":"NUMERIC",)"
                               R"("options":["SORTABLE","UNF"]}],"documents":1,"postings":1,)"));
  EXPECT_THAT(first, HasSubstr(R"("failures":1,"last_failure":{"key":"shell:2",)"));
  EXPECT_NE(JsonField(first, "bytes"), "0");
  EXPECT_EQ(JsonField(first, "backfill"), "null");
  const std::string all = get.AllPages("indexes?limit=1");
  EXPECT_EQ(Occurrences(all, "\"db\":"), 3);
  EXPECT_THAT(all, HasSubstr(R"({"db":3,"name":"logs","id":3,"aliases":[],"on":"json",)"));

  access.users = {{"diver", *service::HashPassword("pw", 2), {"shell:"}, {}}};
  server->ReplaceAccess(access);
  const std::string allowed = get.AllPages("indexes?limit=1", "diver:pw");
  EXPECT_EQ(Occurrences(allowed, "\"db\":"), 2);
  EXPECT_THAT(allowed, Not(HasSubstr("wide")));
}

SIM_TEST(InspectorDocumentsTest, TheFailuresAreTheDocumentsThatTheIndexLacksNow) {
  Ask("FT.CREATE shells PREFIX 2 shell: conch: SCHEMA size NUMERIC\nHSET conch:1 size wide\n"
      "HSET shell:1 size 30\nHSET shell:2 size large\nHSET shell:3 size small\nSET shell:4 text\n"
      "HSET other size large");
  InspectorClient get(*this);
  EXPECT_EQ(JsonField(get("failures?index=shells"), "key"), "shell:3") << "the latest comes first";
  for (const char* paging : {"limit=1", "examine=1"})
    EXPECT_EQ(Occurrences(get.AllPages(fmt::format("failures?index=shells&{}", paging)), "\"key\""),
              3);

  Ask("HSET shell:3 size 1\nDEL conch:1");
  EXPECT_THAT(get("failures?index=shells"),
              HasSubstr(R"("items":[{"key":"shell:2",)"
                        R"("reason":"field `size`: Invalid numeric value: 'large'"}])"));
  Ask("HSET shell:2 size 2");
  EXPECT_THAT(get("failures?index=shells"), HasSubstr(R"("items":[])"));
  EXPECT_THAT(get("failures?index=shells&db=1"), StartsWith("404 "));
}

SIM_TEST(InspectorDocumentsTest, ABackfillIsMeasuredAgainstTheKeysThatRemain) {
  Ask("FT.CREATE shells PREFIX 2 s: s:1 SCHEMA a TAG");
  WriteBatch batch;
  for (int i = 1000; i < 2000; ++i) ASSERT_TRUE(batch.Put("s:" + std::to_string(i), "v").ok());
  const std::string backfill = search::IndexKeys(0, 1).Of(search::IndexKeys::Kind::kBackfill);
  ASSERT_TRUE(batch.Put(backfill, "\x64\x06s:1700").ok());
  ASSERT_TRUE(db().Write(batch).ok());
  const std::string reply = InspectorClient(*this)("indexes");
  ASSERT_EQ(JsonField(reply, "keys_seen"), "100");
  EXPECT_NEAR(std::stod(JsonField(reply, "fraction")), 0.25, 0.08);
}

SIM_TEST(InspectorDocumentsTest, EveryRawRecordOfAnIndexIsExplained) {
  Ask("FT.CREATE shells SCHEMA note TEXT size NUMERIC sea TAG INDEXMISSING at GEO\n"
      "FT.ALIASADD beach shells\nHSET conch note spirals size 3 at 1,2\nEXPIRE conch 100\n"
      "HSET bad size x");
  InspectorClient get(*this);
  std::string all;
  Iterator at = db().NewIterator(ScanOptions{.prefix = "\xff\xffk"});
  for (at.SeekToFirst(); at.Valid(); at.Next()) {
    std::string key;
    for (const char c : at.key()) key += fmt::format("%{:02x}", static_cast<unsigned char>(c));
    const std::string reply = get("value?db=raw&key=" + key);
    EXPECT_THAT(reply, testing::ContainsRegex(R"("description":"the .*"type":"string")"));
    EXPECT_THAT(reply, Not(HasSubstr("damaged")));
    all += reply;
  }
  for (const char* part :
       {"counter of search indexes", "alias 'beach' of the index 'shells'", "definition of",
        "the counters in the index with the ID 1 in database 0", "indexing failures",
        "entry list of the key 'conch'", "word or tag 'spirals' in field 0 of document 1",
        "stem 'spiral'", "a number in field 1", "a missing value in field 2", "a place in field 3",
        "which is the key 'conch'", "expiry of document 1"})
    EXPECT_THAT(all, HasSubstr(part));
  EXPECT_EQ(JsonField(get(R"(keys?db=raw&prefix=\xff\xffk&limit=1)"), "type"), "string");
  EXPECT_THAT(get(R"(document?db=raw&key=\xff\xffk)"), StartsWith("404 "));
}

}  // namespace
}  // namespace beachdb::server_test::inspector_documents_test
