#include "search/query/row_reader.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "base/random.h"
#include "types/memory_records_test_util.h"

namespace beachdb::search::row_reader_test {
namespace {

class CountingRecords final : public types::MemoryRecords {
 public:
  CountingRecords() : MemoryRecords(/*seed=*/1) {}
  Result<bool> Get(std::string_view key, std::string& value) override {
    ++lookups;
    return MemoryRecords::Get(key, value);
  }
  int lookups = 0;
};

class RowReaderTest : public testing::Test {
 protected:
  void Store(DocumentId id, std::size_t size) {
    model_[id] = std::to_string(id) + std::string(size, '.');
    ASSERT_TRUE(records_.Put({keys_.Row(id), model_[id]}).ok());
  }
  void ExpectRow(DocumentId id) {
    const auto row = reader_.Read(records_, keys_, id);
    ASSERT_TRUE(row.ok());
    ASSERT_EQ(row->has_value(), model_.contains(id)) << id;
    if (row->has_value()) {
      ASSERT_EQ(**row, model_[id]);
    }
  }

  CountingRecords records_;
  const IndexKeys keys_{0, 1};
  std::map<DocumentId, std::string> model_;
  RowReader reader_;
};

TEST_F(RowReaderTest, AnyOrderOfReadsFindsTheStoredRows) {
  constexpr std::uint64_t kSeed = 1, kIds = 5000;
  SCOPED_TRACE(testing::Message() << "seed " << kSeed);
  Random random(kSeed);
  for (DocumentId id = 1; id < kIds; ++id) {
    if (!random.OneIn(5)) Store(id, random.OneIn(200) ? 20'000 : random.Uniform(200));
  }
  for (int run = 0; run < 300; ++run) {
    const std::uint64_t step_max = 1 + random.Uniform(8);
    DocumentId id = 1 + random.Uniform(kIds);
    for (std::uint64_t left = random.Uniform(400); left > 0; --left) {
      ASSERT_NO_FATAL_FAILURE(ExpectRow(id));
      id += random.OneIn(100) ? -random.Uniform(std::min<DocumentId>(id, 20))
                              : 1 + random.Uniform(step_max);
    }
  }
}

TEST_F(RowReaderTest, OnlyDenseReadsScan) {
  for (DocumentId id = 1; id <= 10'000; ++id) Store(id, 50);
  for (DocumentId id = 1; id <= 10'000; id += 10) ExpectRow(id);
  EXPECT_EQ(records_.lookups, 1000);
  for (DocumentId id = 1; id <= 10'000; id += 2) ExpectRow(id);
  EXPECT_LT(records_.lookups, 1020);
}

}  // namespace
}  // namespace beachdb::search::row_reader_test
