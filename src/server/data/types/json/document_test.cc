#include "types/json/document.h"

#include <algorithm>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/campaign_seeds.h"
#include "types/checker.h"
#include "types/memory_records_test_util.h"

namespace beachdb::types::document_test {
namespace {

using testing::HasSubstr;

class CountingRecords : public MemoryRecords {
 public:
  using MemoryRecords::MemoryRecords;

  Status Put(const Record& record) override {
    bytes_put += record.value.size();
    return MemoryRecords::Put(record);
  }

  std::size_t bytes_put = 0;
};

// Each document is one string of letters, so that a splice can start and end at any letter.
class DocumentTest : public testing::Test {
 protected:
  Collection Key() { return *records.Open("key", Type::kJson); }

  std::string Letters(std::size_t size) {
    std::string letters(size, 'a');
    for (std::size_t i = 0; i < size; i += 1 + random.Uniform(200))
      letters[i] = static_cast<char>('b' + random.Uniform(25));
    return letters;
  }

  void Write(std::size_t size) {
    text = '"' + Letters(size) + '"';
    Collection document = Key();
    ASSERT_TRUE(WriteDocument(document, text).ok());
  }

  void Edit(const std::vector<json::Splice>& splices) {
    Collection document = Key();
    std::string buffer;
    ASSERT_TRUE(EditDocument(document, *ReadDocument(document, buffer), splices).ok());
    for (auto splice = splices.rbegin(); splice != splices.rend(); ++splice)
      text.replace(splice->begin, splice->end - splice->begin, splice->text);
  }

  std::vector<std::string> PieceKeys() {
    std::vector<std::string> keys;
    const std::string prefix = Key().KeyOf(Part::kPieces);
    for (const auto& [key, stored] : records.all) {
      if (key.starts_with(prefix)) keys.push_back(key);
    }
    return keys;
  }

  void ExpectIntact() {
    const Collection document = Key();
    std::string buffer;
    ASSERT_TRUE(*ReadDocument(document, buffer) == text);
    ASSERT_EQ(document.has_body(), text.size() > records.limits.bytes);
    const std::vector<std::string> keys = PieceKeys();
    for (const std::string& key : keys) {
      ASSERT_LE(records.all[key].value.size(), kPieceBytesMax);
      ASSERT_GE(records.all[key].value.size(), keys.size() == 1 ? 1 : kPieceBytesMin);
    }
    const CollectionsReport report = *CheckAllCollections(records);
    ASSERT_THAT(report.problems, testing::IsEmpty());
    ASSERT_EQ(report.unreachable_bodies, 0u);
  }

  // Many positions lie at or next to the end of a piece of a text that was just written.
  std::vector<json::Splice> RandomSplices() {
    const auto random_size = [&] { return random.Uniform(std::size_t{1} << random.Uniform(18)); };
    const std::size_t last = text.size() - 1;
    std::vector<json::Splice> splices;
    for (std::size_t at = 1, n = 1 + random.Uniform(4); n > 0; --n) {
      const auto advance = [&](std::size_t distance) {
        at += distance;
        if (random.OneIn(2)) at += kPieceBytesMax / 2 - at % (kPieceBytesMax / 2) - 1;
        return at = std::min(at + random.Uniform(3), last);
      };
      const std::size_t begin = advance(random.Uniform(1 + last / n));
      const std::size_t end = random.OneIn(3) ? begin : advance(random_size());
      splices.push_back({begin, end, Letters(random.OneIn(3) ? 0 : random_size())});
    }
    return splices;
  }

  std::string Damage() {
    const Status checked = CheckDocument(Key());
    return checked.ok() ? "none" : checked.error().message();
  }

  CountingRecords records{1};
  Random random{1};
  std::string text;
};

TEST_F(DocumentTest, RandomEditsKeepTheTextAndTheBoundsOfThePieces) {
  for (CampaignSeeds seeds(40); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    random = Random(*seed);
    records.all.clear();
    for (int step = 0; step < 20; ++step) {
      if (step % 10 == 0) {
        Write(std::max<std::size_t>(random.Uniform(10) * kPieceBytesMax / 2, 2) - 2);
      } else {
        Edit(RandomSplices());
      }
      ASSERT_NO_FATAL_FAILURE(ExpectIntact());
    }
  }
}

TEST_F(DocumentTest, ASmallEditRewritesAtMostTwoPieces) {
  Write(1u << 20);
  const std::vector<std::string> keys = PieceKeys();
  for (int i = 0; i < 50; ++i) {
    const std::size_t at = 1 + random.Uniform(text.size() - 200);
    records.bytes_put = 0;
    Edit({{at, at + random.Uniform(100), Letters(random.Uniform(100))}});
    EXPECT_LE(records.bytes_put, kPieceBytesMax + 1024);
  }
  EXPECT_EQ(PieceKeys(), keys) << "the edits must leave no tombstones";
  records.bytes_put = 0;
  Edit({{1, 1, "first"}, {text.size() - 1, text.size() - 1, "last"}});
  EXPECT_LE(records.bytes_put, kPieceBytesMax + 1024);
  records.bytes_put = 0;
  Edit({});
  EXPECT_LT(records.bytes_put, 1024u) << "only the metadata is written";
  ExpectIntact();
}

TEST_F(DocumentTest, ADocumentKeepsItsTtlWhenItChangesItsLayout) {
  Write(10);
  records.all["key"].expires_at_ms = 77;
  Edit({{1, 1, Letters(100'000)}});
  ExpectIntact();
  Edit({{1, 100'001, ""}});
  ExpectIntact();
  EXPECT_EQ(Key().expires_at_ms, 77u);
  EXPECT_EQ(records.all.size(), 2u) << "only the metadata and the counter of IDs may remain";
}

// This is the example in docs/internals/formats/collections-json.md.
TEST_F(DocumentTest, TheStoredBytesNeverChange) {
  Collection document = Key();
  ASSERT_TRUE(WriteDocument(document, R"({"a":1})").ok());
  EXPECT_EQ(records.all["key"].value, std::string("\xc7\x07\x00{\"a\":1}", 10));
  Write(3 * kPieceBytesMax / 2 - 2);
  EXPECT_EQ(Key().metadata.payload,
            std::string("\x00\x80\x80\x01\x01\x80\x80\x01\x02\x80\x80\x01", 12));
}

TEST_F(DocumentTest, DamageIsReported) {
  Write(100'000);
  const auto intact = records.all;
  const std::string piece = PieceKeys().at(1);
  records.all.erase(piece);
  EXPECT_THAT(Damage(), HasSubstr("differ from their list"));
  records.all = intact;
  records.all[piece].value += 'a';
  EXPECT_THAT(Damage(), HasSubstr("differ from their list"));
  records.all = intact;
  records.all[piece].value[0] = '"';
  EXPECT_THAT(Damage(), HasSubstr("not compact JSON"));
  records.all = intact;
  records.all[Key().EndOf(Part::kPieces)].value = "stray";
  EXPECT_THAT(Damage(), HasSubstr("unlisted record"));
  records.all = intact;
  records.all["key"].value.pop_back();
  EXPECT_THAT(Damage(), HasSubstr("malformed"));
}

}  // namespace
}  // namespace beachdb::types::document_test
