// Compares the cells of an HNSW field with brute force, and checks their invariants.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <functional>
#include <map>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "search/cells/cell_checker.h"
#include "search/query/query_test_util.h"
#include "tests/support/sample_size.h"
#include "tests/support/test_world.h"

namespace beachdb::search::cells_test {
namespace {

constexpr std::size_t kDimensions = 24, kTopics = 40;
// A smaller index is searched exactly.
constexpr int kLarge = 5000;

std::string BlobOf(const Vector& vector) {
  return {reinterpret_cast<const char*>(vector.data()), vector.size() * sizeof(double)};
}

Vector WithUnitLength(Vector vector) {
  const double length =
      std::sqrt(std::inner_product(vector.begin(), vector.end(), vector.begin(), 0.0));
  for (double& element : vector) element /= length;
  return vector;
}

// An index whose keys are numbers, and a copy of its vectors. They cluster around topics.
class World {
 public:
  World(std::uint64_t seed, Metric metric, int m = 2, std::size_t dimensions = kDimensions)
      : random(seed),
        index(
            fmt::format("SCHEMA t TAG v VECTOR HNSW 8 TYPE FLOAT64 DIM {} DISTANCE_METRIC {} M {}",
                        dimensions, NameOf(metric), m)),
        metric_(metric) {
    for (std::size_t i = 0; i < kTopics; ++i) topics_.push_back(Around(Vector(dimensions), 1));
  }

  Vector Around(Vector vector, double radius) {
    for (double& element : vector)
      element += radius * (static_cast<double>(random.Uniform(2'000'001)) / 1e6 - 1);
    return vector;
  }
  Vector Draw(std::size_t topic) { return transform(Around(topics_[topic % kTopics], 0.7)); }

  void Put(int key, const Vector& vector, const std::string& tags = "") {
    index.Add(std::to_string(key), {{"v", BlobOf(vector)}, {"t", tags}});
    auto& stored = stored_[key];
    stored = {stored.id != 0 ? stored.id : ++last_id_, vector, tags};
  }
  void Remove(int key) {
    if (stored_.erase(key) != 0) index.Remove(std::to_string(key));
  }

  // Returns the share of the true neighbours that 40 queries find among the documents with the tag.
  double Recall(const std::string& tag = "", const std::string& options = "") {
    int hits = 0, wanted = 0;
    work = {};
    for (std::size_t topic = 0; topic < 40; ++topic) {
      const Vector query = Draw(topic);
      std::vector<std::pair<double, DocumentId>> all;
      for (const auto& [key, stored] : stored_) {
        if (stored.tags.find(tag) != std::string::npos)
          all.emplace_back(Distance(metric_, query, stored.vector), stored.id);
      }
      const auto end = all.begin() + std::min<std::ptrdiff_t>(10, std::ssize(all));
      std::ranges::partial_sort(all, end);
      const MemoryIndex::Answer answer = Search(query, tag, options);
      EXPECT_EQ(std::ssize(answer.hits), end - all.begin());
      for (const auto& [id, score] : answer.hits)
        hits += static_cast<int>(std::ranges::count(all.begin(), end, id, Second));
      wanted += static_cast<int>(end - all.begin());
    }
    return static_cast<double>(hits) / wanted;
  }

  MemoryIndex::Answer Search(const Vector& query, const std::string& tag = "",
                             const std::string& options = "") {
    index.parameter = BlobOf(query);
    const std::string filter = tag.empty() ? "*" : "@t:{" + tag + "}";
    MemoryIndex::Answer answer =
        index.Search(fmt::format("{}=>[KNN 10 @v $q {} AS d]", filter, options), "d").value();
    const Account& account = *std::ranges::find(index.accounts, "VECTOR", &Account::type);
    work.records += account.records;
    work.codes += account.codes;
    work.documents += account.documents;
    return answer;
  }

  std::string Check() {
    const Index& at = index.index();
    const Status checked = CheckCells(index.memory, at.keys, {at.keys, 1, at.schema.fields[1]});
    return checked.ok() ? "" : checked.error().message();
  }
  std::vector<std::string> KeysOfCells() const {
    std::vector<std::string> keys;
    for (const auto& [key, stored] : index.memory.all) {
      if (key.starts_with(index.index().keys.Of(IndexKeys::Kind::kCells))) keys.push_back(key);
    }
    return keys;
  }

  Random random;
  MemoryIndex index;
  std::function<Vector(Vector)> transform = std::identity();
  Account work;  // of the queries since the latest call of Recall began

 private:
  struct Stored {
    DocumentId id = 0;
    Vector vector;
    std::string tags;
  };
  static DocumentId Second(const std::pair<double, DocumentId>& pair) { return pair.second; }

  const Metric metric_;
  std::vector<Vector> topics_;
  std::map<int, Stored> stored_;
  DocumentId last_id_ = 0;
};

class CellsTest : public testing::Test {
 protected:
  const std::uint64_t seed_ = SeedFromEnvironment(1);
  const testing::ScopedTrace trace_{__FILE__, __LINE__, "BEACHDB_SEED=" + std::to_string(seed_)};
};

TEST_F(CellsTest, TheInvariantsHoldForVectorsOfAnyMagnitudeAndNothingOutlivesThem) {
  constexpr int kExponents[] = {0, 0, 0, 0, 127, -149, 512, 1022, -1070};
  for (const Metric metric : {Metric::kL2, Metric::kInnerProduct, Metric::kCosine}) {
    World world(seed_, metric, /*m=*/1);
    for (int step = 1; step <= 3000; ++step) {
      const int key = static_cast<int>(world.random.Uniform(400));
      Vector vector = world.random.OneIn(5) ? Vector(kDimensions, key % 2) : world.Draw(key);
      const int exponent = kExponents[world.random.Uniform(std::size(kExponents))];
      for (double& element : vector) element = std::ldexp(element, exponent);
      // The index grows and shrinks in turn.
      world.random.Uniform(10) < (step / 500 % 2 == 0 ? 2u : 9u) ? world.Remove(key)
                                                                 : world.Put(key, vector);
      if (step % 100 == 0) {
        ASSERT_EQ(world.Check(), "") << step;
      }
    }
    for (int key = 0; key < 400; ++key) world.Remove(key);
    EXPECT_EQ(world.KeysOfCells().size(), 0u);
  }
}

TEST_F(CellsTest, TheCheckNoticesEachMissingChangedOrSurplusRecord) {
  World world(seed_, Metric::kL2, /*m=*/1);
  for (int key = 0; key < 60; ++key) world.Put(key, world.Draw(key));
  for (int key = 0; key < 60; key += 7) world.Remove(key);
  auto& all = world.index.memory.all;
  for (const std::string& key : world.KeysOfCells()) {
    const auto stored = all.at(key);
    const char kind = key[world.index.index().keys.Of(IndexKeys::Kind::kCells).size() + 2];
    all.erase(key);
    EXPECT_NE(world.Check(), "") << "without a record of the kind " << kind;
    all[key] = stored;
    // Only the counter may be higher than necessary.
    if (kind == 'c') continue;
    // The end of a page may belong to a removed member, which nothing reads.
    kind == 'm' ? all[key].value += 'x'
                : all[key].value.replace(0, 1, 1, static_cast<char>(stored.value[0] ^ 1));
    EXPECT_NE(world.Check(), "") << "with a changed record of the kind " << kind;
    all[key] = all[key + 'x'] = stored;
    EXPECT_NE(world.Check(), "") << "with a further record of the kind " << kind;
    all.erase(key + 'x');
  }
  EXPECT_EQ(world.Check(), "");
}

TEST_F(CellsTest, TheCheckNoticesAWrongSign) {
  World world(seed_, Metric::kL2);
  world.Put(0, world.Draw(0));
  const Index& index = world.index.index();
  world.index.memory.all.at(CellTree(index.keys, 1, index.schema.fields[1]).PageKey(1, 0))
      .value.back() ^= 1;
  EXPECT_NE(world.Check(), "");
}

TEST_F(CellsTest, MostRemovalsWriteNoPage) {
  World world(seed_, Metric::kL2, /*m=*/16);
  for (int key = 0; key < 1000; ++key) world.Put(key, world.Draw(key));
  const auto before = world.index.memory.all;
  for (int key = 0; key < 1000; key += 9) world.Remove(key);
  std::size_t bytes = 0;
  for (const std::string& key : world.KeysOfCells()) {
    const std::string& value = world.index.memory.all.at(key).value;
    if (!before.contains(key) || before.at(key).value != value) bytes += key.size() + value.size();
  }
  EXPECT_LT(bytes, 112u * 200);
}

TEST_F(CellsTest, DataThatDoesNotSuitTheCellsIsSearchedExactly) {
  World scattered(seed_, Metric::kCosine, /*m=*/4, /*dimensions=*/64);
  scattered.transform = [&](const Vector& at) { return scattered.Around(Vector(at.size()), 1); };
  World with_long_vectors(seed_, Metric::kInnerProduct);
  with_long_vectors.transform = [&](Vector at) {
    const double factor = with_long_vectors.random.OneIn(300) ? 5 : 1;
    for (double& element : at) element *= factor;
    return at;
  };
  for (World* world : {&scattered, &with_long_vectors}) {
    for (int key = 0; key < 2 * kLarge; ++key) world->Put(key, world->Draw(key));
    EXPECT_EQ(world->Recall(), 1);
  }
}

TEST_F(CellsTest, AnIndexOfFewCellsReadsNoneOfThem) {
  World world(seed_, Metric::kL2, /*m=*/16);
  for (int key = 0; key < kLarge; ++key) world.Put(key, world.Draw(key));
  EXPECT_EQ(world.Recall(), 1);
  EXPECT_EQ(world.work.records, 0u);
}

TEST_F(CellsTest, TheSizeOfTheIndexDecidesThePathAndTheDefaultEffort) {
  World world(seed_, Metric::kL2, /*m=*/4);
  for (int key = 0; key < kLarge; ++key) world.Put(key, world.Draw(key), "all");
  const auto members_at = [&world](std::uint64_t documents, const std::string& tag) {
    const IndexKeys& keys = world.index.index().keys;
    Counters counters = Counters::Read(world.index.memory, keys).value();
    counters.documents = documents;
    EXPECT_TRUE(counters.Write(world.index.memory, keys).ok());
    EXPECT_GE(world.Recall(tag), 0.95);
    return world.work.records;
  };
  EXPECT_GT(members_at(10 * kLarge, "all"), 0u);
  EXPECT_GT(members_at(3'000'000, ""), members_at(300'000, "") * 3 / 2);
}

TEST_F(CellsTest, TheDefaultRecallHoldsAfterSkewedWritesAndWithFilters) {
  constexpr int kCount = 2 * kLarge;
  for (const Metric metric : {Metric::kL2, Metric::kInnerProduct, Metric::kCosine}) {
    SCOPED_TRACE(NameOf(metric));
    World world(seed_, metric);
    if (metric == Metric::kInnerProduct) world.transform = WithUnitLength;
    const auto put = [&world](int key, std::size_t topic) {
      world.Put(key, world.Draw(topic),
                fmt::format("{},{},{}", key % 2 == 0 ? "half" : "", key % 100 == 0 ? "rare" : "",
                            topic % 2 == 0 ? "topics" : ""));
    };
    for (int key = 0; key < kCount; ++key) put(key, key * kTopics / kCount);
    EXPECT_GE(world.Recall(), 0.95);
    EXPECT_GT(world.work.records, 0u);
    EXPECT_LT(world.work.codes, 40u * 200);
    EXPECT_EQ(world.Recall("rare"), 1);
    for (const char* tag : {"half", "topics"}) {
      EXPECT_GE(world.Recall(tag), 0.95) << tag;
      EXPECT_GT(world.work.records, 0u) << tag;
    }
    for (int key = 0; key < kCount / 2; ++key) put(key, kTopics - 1 - key % 7);
    EXPECT_GE(world.Recall(), 0.95);
    EXPECT_EQ(world.Check(), "");
  }
}

TEST_F(CellsTest, TenTimesTheVectorsCostFarLessThanTenTimesTheWork) {
  constexpr int kCount = 8000;
  World world(seed_, Metric::kCosine, /*m=*/4);
  auto grow_to = [&world, key = 0](int count) mutable {
    for (; key < count - 500; ++key) world.Put(key, world.Draw(key));
    world.index.memory.accesses = 0;
    for (; key < count; ++key) world.Put(key, world.Draw(key));
    const std::uint64_t accesses = world.index.memory.accesses;
    EXPECT_GE(world.Recall(), 0.95);
    return std::pair(accesses, world.work.records + world.work.codes);
  };
  const auto [small_writes, small_queries] = grow_to(kCount);
  const auto [large_writes, large_queries] = grow_to(SampleSize(10 * kCount, 2 * kCount));
  EXPECT_LT(large_writes, 2 * small_writes);
  EXPECT_LT(large_queries, 4 * small_queries);
}

TEST_F(CellsTest, MoreEffortReadsMoreAndSlicesChangeNothing) {
  World world(seed_, Metric::kL2);
  for (int key = 0; key < 2 * kLarge; ++key) world.Put(key, world.Draw(key), "all");
  world.Recall("", "EF_RUNTIME 1");
  const std::uint64_t records = world.work.records;
  world.Recall("", "EF_RUNTIME 20");
  EXPECT_GT(world.work.records, records * 3 / 2);
  EXPECT_EQ(world.Recall("", "EF_RUNTIME 1001"), 1);
  EXPECT_EQ(world.work.records, 0u);

  const Vector query = world.Draw(0);
  const MemoryIndex::Answer whole = world.Search(query, "all");
  world.index.steps_per_slice = 2;
  EXPECT_EQ(world.Search(query, "all"), whole);
  EXPECT_LT(world.index.most_accesses_in_slice, 200u);
}

TEST_F(CellsTest, VectorsThatTheCodesCannotSeparateAreSearchedExactly) {
  for (const double scale : {1e-3, 1e-6}) {
    World world(seed_, Metric::kL2);
    world.transform = [scale](Vector vector) {
      for (double& element : vector) element = 50 + element * scale;
      return vector;
    };
    for (int key = 0; key < kLarge; ++key) world.Put(key, world.Draw(key));
    EXPECT_EQ(world.Recall(), 1) << scale;
  }
}

TEST_F(CellsTest, TheCoordinatesOfOneCityLoadOnlyTheResult) {
  World world(seed_, Metric::kL2, /*m=*/16, /*dimensions=*/2);
  world.transform = [](Vector at) { return Vector{52.5 + at[0] / 20, 13.4 + at[1] / 20}; };
  for (int key = 0; key < kLarge; ++key) world.Put(key, world.Draw(key));
  EXPECT_EQ(world.Recall(), 1);
  EXPECT_EQ(world.work.documents, 40u * 10);
}

}  // namespace
}  // namespace beachdb::search::cells_test
