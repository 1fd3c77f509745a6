// Lets a real Redis write an RDB file with every encoding that it has, and checks that the reader
// returns exactly the data that was stored. BEACHDB_MODEL_PEER selects another server.
#include <algorithm>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/try.h"
#include "rdb/reader.h"
#include "tests/server/model/peer.h"

namespace beachdb::server_model::rdb_file_test {
namespace {

// Maps "database/key@expiry" to the rows of the value.
using Contents = std::map<std::string, std::vector<Words>>;

// Returns elements at the limits of each integer and string encoding.
Words EdgeElements() {
  Words elements = {"", "007", "-0", "1.0", "9223372036854775808", "-9223372036854775808"};
  for (const int bits : {0, 4, 7, 12, 15, 23, 31, 62}) {
    const std::int64_t limit = std::int64_t{1} << bits;
    for (const std::int64_t number : {limit - 1, limit, -limit, -limit - 1})
      elements.push_back(std::to_string(number));
  }
  for (const std::size_t size : {63, 64, 126, 253, 254, 4095, 4096, 16377, 16378, 16384})
    elements.emplace_back(size, '\xfe');
  return elements;
}

class Filler {
 public:
  explicit Filler(Wire& redis) : redis_(redis) {}

  void Run(const Words& words) { EXPECT_FALSE(redis_.Ask(words).failed()) << words[0]; }

  void AddCollections(const std::string& suffix, const Words& elements) {
    Words list = {"RPUSH", "l" + suffix}, set = {"SADD", "s" + suffix};
    Words hash = {"HSET", "h" + suffix}, scores = {"ZADD", "z" + suffix};
    const Words kScores = {"0", "-7", "0.1", "inf", "-inf", "1e+300", "5e-324", "4294967296"};
    for (std::size_t i = 0; i < elements.size(); ++i) {
      const std::string &element = elements[i], &score = kScores[i % kScores.size()];
      list.push_back(element);
      set.push_back(element);
      hash.insert(hash.end(), {element, elements[elements.size() - 1 - i]});
      scores.insert(scores.end(), {score, element});
      RowsOf(list[1]).push_back({element});
      RowsOf(set[1]).push_back({element});
      RowsOf(hash[1]).push_back({element, hash.back()});
      RowsOf(scores[1]).push_back({element, score});
    }
    for (const Words& words : {list, set, hash, scores}) Run(words);
    for (const Words& words : {set, hash, scores})
      std::sort(RowsOf(words[1]).begin(), RowsOf(words[1]).end());
  }

  // Every third entry is deleted, and every fifth has other fields than its node.
  void AddStream(const Words& elements) {
    for (std::size_t i = 0; i < elements.size(); ++i) {
      const std::string id =
          std::to_string(1 + i * i * i * 70'000) + "-" + std::to_string(elements.size() - i);
      const std::string field = i % 5 == 4 ? elements[i] : "f";
      Run({"XADD", "x", id, field, elements[i]});
      if (i % 3 == 1) Run({"XDEL", "x", id});
      if (i % 3 != 1) RowsOf("x").push_back({"entry", id, field, elements[i]});
    }
  }

  std::vector<Words>& RowsOf(const std::string& key) { return expected["0/" + key + "@0"]; }
  Contents expected;

 private:
  Wire& redis_;
};

// Omits the rows of a stream that are not entries, because they depend on the server's version.
Result<Contents> ReadContents(std::string_view file) {
  rdb::Reader reader([&]() -> Result<std::string_view> { return std::exchange(file, {}); }, {});
  Contents contents;
  while (true) {
    ASSIGN_OR_RETURN(const rdb::Key* const key, reader.NextKey());
    if (key == nullptr) return contents;
    std::vector<Words>& rows =
        contents[std::to_string(key->database) + "/" + std::string(key->name) + "@" +
                 std::to_string(key->expires_at_ms.value_or(0))];
    while (true) {
      ASSIGN_OR_RETURN(const rdb::Row row, reader.NextRow());
      if (row.empty()) break;
      if (key->type != rdb::ValueType::kStream || row[0] == "entry")
        rows.emplace_back(row.begin(), row.end());
    }
    if (key->type != rdb::ValueType::kList && key->type != rdb::ValueType::kStream)
      std::sort(rows.begin(), rows.end());
  }
}

TEST(RdbFileTest, TheReaderReturnsWhatRedisHasSaved) {
  const Peer peer;
  Wire redis = peer.Connect();
  Filler filler(redis);
  const Words elements = EdgeElements();
  filler.AddCollections("-table", elements);
  filler.AddCollections("-int16", {"-32768", "5"});
  filler.AddCollections("-int32", {"-32769", "5"});
  filler.AddCollections("-int64", {"4294967296", "5"});
  filler.AddCollections("-short", {"a", "5"});
  filler.Run({"CONFIG", "SET", "hash-max-ziplist-value", "99999"});
  filler.Run({"CONFIG", "SET", "zset-max-ziplist-value", "99999"});
  filler.Run({"CONFIG", "SET", "list-compress-depth", "1"});
  filler.AddCollections("-packed", elements);
  filler.AddStream(elements);
  filler.Run({"SELECT", "15"});
  for (const std::string& element : elements) {
    filler.Run({"SET", element, element, "PXAT", "4000000000001"});
    filler.expected["15/" + element + "@4000000000001"] = {{element}};
  }

  const std::string path = redis.Ask({"CONFIG", "GET", "dir"}).items.at(1).bytes + "/dump.rdb";
  // The eviction policies add the idle time or the frequency of each key to the file.
  for (const auto& [compression, policy] :
       {std::pair{"yes", "allkeys-lru"}, {"no", "allkeys-lfu"}}) {
    filler.Run({"CONFIG", "SET", "rdbcompression", compression});
    filler.Run({"CONFIG", "SET", "maxmemory-policy", policy});
    filler.Run({"SAVE"});
    std::ifstream file(path, std::ios::binary);
    Result<Contents> found = ReadContents(std::string(std::istreambuf_iterator<char>(file), {}));
    ASSERT_TRUE(found.ok()) << found.error().ToString();
    EXPECT_EQ(found->size(), filler.expected.size());
    for (const auto& [key, rows] : filler.expected)
      EXPECT_TRUE((*found)[key] == rows) << key.substr(0, 40);
  }
}

}  // namespace
}  // namespace beachdb::server_model::rdb_file_test
