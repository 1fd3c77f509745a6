// Checks the contract of objects/object_store.h on every kind of store.
//
// BEACHDB_TEST_BUCKET adds a real store on loopback, whose settings are in the variables of AWS.
// BEACHDB_TEST_LOSES_REPLIES says that a proxy in front of it drops replies. contract.py sets both.
#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/check.h"
#include "base/random.h"
#include "objects/deferred_store.h"
#include "objects/open_store.h"
#include "objects/outcome_test_util.h"
#include "objects/s3/s3_store.h"
#include "sim/sim_store.h"
#include "tests/support/scratch.h"
#include "tests/support/test_world.h"
#include "tests/tools/object_store/mock_s3.h"

namespace beachdb::objects {
namespace {

using Names = std::vector<std::string>;

class ContractTest : public testing::TestWithParam<std::string> {
 protected:
  void SetUp() override { store_ = Connect(); }
  void TearDown() override { std::filesystem::remove_all(ScratchDirectory(place_)); }

  // Returns another client of this test's store, which is empty at first.
  std::unique_ptr<ObjectStore> Connect() {
    Environment& system = SystemEnvironment();
    if (GetParam() == "Simulated") return std::make_unique<SimStore>(bucket_, system);
    if (GetParam() == "Directory") return *OpenStore(ScratchDirectory(place_) + "/a/", system);
    if (GetParam() == "S3") return *OpenS3Store("s3://tidepool/a b/c", mock_.Variables(), system);
    if (GetParam() == "Google") {
      mock_.ImitateGoogle();
      // This kind also tests the deferred store.
      const std::string url = "gs://tidepool/a b/c";
      return MakeDeferredStore(
          url, [this, url] { return OpenS3Store(url, mock_.Variables(), SystemEnvironment()); });
    }
    return *OpenStore(fmt::format("{}/{}", ExternalBucket(), place_), system);
  }

  // Returns the URL of the real store. It aborts rather than let a test reach another machine.
  static std::string ExternalBucket() {
    AwsVariables variables = ProcessVariables();
    CHECK(variables["AWS_ENDPOINT_URL"].starts_with("http://127.0.0.1:"));
    CHECK(!variables.contains("AWS_ENDPOINT_URL_S3"));
    return std::getenv("BEACHDB_TEST_BUCKET");
  }
  // Returns whether a creation can find its own object, after a lost reply and a retry.
  static bool LosesReplies() {
    return GetParam() == "Bucket" && std::getenv("BEACHDB_TEST_LOSES_REPLIES") != nullptr;
  }
  // Returns whether the store is SeaweedFS, which departs from S3 in three ways. It reads a folder
  // as an empty object, skips a folder whose own name is `after`, and lists "d/f" before "d-1/f".
  // The archive reads no folder, starts no listing at one, and has no such pair of folders.
  static bool HasRealFolders() { return GetParam() == "Bucket"; }

  void Put(const std::string& name, const std::string& bytes) {
    const Result<Creation> creation = store_->Create(name, bytes);
    ASSERT_EQ(Outcome(creation), "ok");
    EXPECT_TRUE(*creation == Creation::kCreated || LosesReplies()) << name;
  }
  // Returns the bytes, "(missing)" or the error.
  std::string Get(const std::string& name, std::size_t bytes_max = ObjectStore::kWholeObject) {
    const Result<std::optional<std::string>> bytes = store_->Read(name, bytes_max);
    return bytes.ok() ? bytes->value_or("(missing)") : Outcome(bytes);
  }
  // Returns the listed names, or the error.
  Names Listed(const std::string& folder, const std::string& after = "", std::size_t count = 9999) {
    const Result<std::vector<ObjectInfo>> listed = store_->List(folder, after, count);
    if (!listed.ok()) return {Outcome(listed)};
    Names names;
    names.reserve(listed->size());
    for (const ObjectInfo& object : *listed) names.push_back(object.name);
    return names;
  }

  ObjectStore& store() { return *store_; }

 private:
  const std::string place_ = fmt::format("beachdb-objects-{:x}", SystemEnvironment().Seed());
  SimBucket bucket_;
  MockS3 mock_;
  std::unique_ptr<ObjectStore> store_;
};

TEST_P(ContractTest, AnObjectIsCreatedOnceAndCanBeCreatedAgainAfterItsDeletion) {
  EXPECT_EQ(Get("log/a"), "(missing)");
  EXPECT_EQ(Listed(""), Names());
  EXPECT_EQ(Outcome(store().Delete("log/a")), "ok");
  Put("log/a", "first");
  const Result<Creation> second = Connect()->Create("log/a", "second");
  ASSERT_EQ(Outcome(second), "ok");
  EXPECT_EQ(*second, Creation::kExists);
  EXPECT_EQ(Get("log/a"), "first");
  const std::string folder = Get("log");
  EXPECT_TRUE(folder == "(missing)" || (HasRealFolders() && folder.empty())) << folder;
  EXPECT_EQ(Get("log/a/b"), "(missing)");
  EXPECT_EQ(Outcome(store().Delete("log/a")), "ok");
  EXPECT_EQ(Get("log/a"), "(missing)");
  EXPECT_EQ(Listed(""), Names());
  Put("log/a", "third");
  EXPECT_EQ(Get("log/a"), "third");
  EXPECT_GE(store().requests(), 12u);
}

TEST_P(ContractTest, AReadReturnsTheFirstBytesOfAnObjectOfAnySize) {
  Random random(1);
  // libcurl sends a body in another way from 64 KiB on, and again above 1 MiB.
  for (const std::size_t size : {0u, 1u, 84u, 100'000u, 8u << 20}) {
    std::string bytes(std::min<std::size_t>(size, 4099), '\0');
    for (char& c : bytes) c = static_cast<char>(random.Next());
    while (bytes.size() < size) bytes += bytes.substr(0, size - bytes.size());
    const std::string name = std::to_string(size);
    Put(name, bytes);
    for (const std::size_t wanted :
         {std::size_t{0}, std::size_t{1}, std::size_t{84}, size + 1, ObjectStore::kWholeObject}) {
      const std::string got = Get(name, wanted);
      EXPECT_TRUE(got == bytes.substr(0, wanted))
          << wanted << " of " << size << ": " << got.substr(0, 300);
    }
    EXPECT_THAT(*store().List("", "", 10), testing::Contains(ObjectInfo{name, size}));
    const Result<Creation> again = store().Create(name, bytes);
    ASSERT_EQ(Outcome(again), "ok");
    EXPECT_EQ(*again, Creation::kExists);
  }
  EXPECT_EQ(Get("other", 0), "(missing)");
}

TEST_P(ContractTest, ARangeIsShortOrEmptyOnlyBeyondTheEnd) {
  const std::string bytes = "0123456789";
  Put("a", bytes);
  for (const std::size_t offset : std::vector<std::size_t>{0, 1, 9, 10, 11, SIZE_MAX}) {
    for (const std::size_t wanted :
         std::vector<std::size_t>{0, 1, 9, 10, ObjectStore::kWholeObject}) {
      const Result<std::optional<std::string>> got = store().ReadRange("a", offset, wanted);
      ASSERT_EQ(Outcome(got), "ok") << wanted << " at " << offset;
      EXPECT_EQ(*got, bytes.substr(std::min(offset, bytes.size()), wanted)) << offset;
    }
    EXPECT_EQ(*store().ReadRange("other", offset, 1), std::nullopt);
  }
}

TEST_P(ContractTest, NamesWithSpecialCharactersComeBackAsTheyWere) {
  const Names names = {"f/ a b ", "f/%41", "f/&amp;<x>", "f/.hidden", "f/a=b?c#d", "f/~*'(", "f/é"};
  for (const std::string& name : names) Put(name, name);
  EXPECT_EQ(Listed("f/"), names);
  for (std::size_t i = 0; i < names.size(); ++i) {
    EXPECT_EQ(Get(names[i]), names[i]);
    EXPECT_EQ(Listed("f/", names[i]).size(), names.size() - i - 1) << names[i];
  }
  for (const std::string& name : names) EXPECT_EQ(Outcome(store().Delete(name)), "ok");
  EXPECT_EQ(Listed(""), Names());
}

TEST_P(ContractTest, ABadNameIsRefusedWithoutARequest) {
  for (const std::string& name : Names{"", "/a", "a/", "a//b", "../a", "a/./b", "a\nb", "\xff",
                                       "a+b", ".unfinished/a", std::string(256, 'a')}) {
    EXPECT_TRUE(FailsWith(store().Create(name, "x"), Code::kInvalidArgument)) << name;
    EXPECT_TRUE(FailsWith(store().Read(name, 1), Code::kInvalidArgument)) << name;
    EXPECT_TRUE(FailsWith(store().Delete(name), Code::kInvalidArgument)) << name;
    EXPECT_TRUE(FailsWith(store().List(name + '/', "", 1), Code::kInvalidArgument)) << name;
  }
  EXPECT_TRUE(FailsWith(store().List("a", "", 1), Code::kInvalidArgument));
  EXPECT_EQ(store().requests(), 0u);
}

TEST_P(ContractTest, AListingContinuesOverManyPages) {
  const int count = GetParam() == "Bucket" ? 1100 : 30;  // A page of a real store has 1,000 keys.
  Names names;
  for (int i = 0; i < count; ++i) Put(names.emplace_back(fmt::format("log/{:020}", i)), "");
  Put("logs/a", "");
  EXPECT_EQ(Listed("log/"), names);
  EXPECT_EQ(Listed("log/", names[4], names.size() - 10), Names(names.begin() + 5, names.end() - 5));
}

TEST_P(ContractTest, TheFoldersOfDeletedObjectsDoNotEndAListing) {
  for (const char* name : {"a/x", "b/x", "c/x", "d/x", "e/x"}) {
    Put(name, "");
    ASSERT_EQ(Outcome(store().Delete(name)), "ok");
  }
  Put("z/x", "");
  EXPECT_EQ(Listed("", "", 1), Names{"z/x"});
}

// Returns a name of one to three parts, which is never also a folder. With `dashes`, some names
// sort between a folder's own name and the names inside it, as "d-1/f" does for "d" and "d/f".
std::string RandomName(Random& random, bool dashes) {
  const char* const kFolders[] = {"d/", "d0/", "e/", "d-1/"};
  const char* const kFiles[] = {"f", "f.1", "f0", "c"};
  std::string name;
  for (std::uint64_t depth = random.Uniform(3); depth > 0; --depth) {
    name += kFolders[random.Uniform(dashes ? 4 : 3)];
  }
  return name + (dashes && random.OneIn(5) ? "d.1" : kFiles[random.Uniform(4)]);
}

TEST_P(ContractTest, RandomCallsAgreeWithAMap) {
  const std::uint64_t seed = SeedFromEnvironment(1);
  SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", seed));
  Random random(seed);
  const bool dashes = !HasRealFolders();
  std::map<std::string, std::string> model;
  for (int step = 0; step < 150; ++step) {
    const std::string name = RandomName(random, dashes);
    if (random.OneIn(3)) {
      ASSERT_EQ(Outcome(store().Delete(name)), "ok");
      model.erase(name);
    } else if (model.emplace(name, std::to_string(step)).second) {
      Put(name, model[name]);
    }
    ASSERT_EQ(Get(name), model.contains(name) ? model[name] : "(missing)");

    const std::string other = RandomName(random, dashes);
    const std::string folder = random.OneIn(2) ? "" : other.substr(0, other.rfind('/') + 1);
    std::string after = RandomName(random, dashes);
    std::size_t size = random.Uniform(9);
    if (HasRealFolders() && size < after.size() && after[size] == '/') ++size;
    after = after.substr(0, size);
    if (HasRealFolders() && after.ends_with('d')) after += '/';  // the start of "d0"
    const std::size_t count = random.Uniform(30);
    Names expected;
    for (auto at = model.upper_bound(after); at != model.end() && expected.size() < count; ++at) {
      if (at->first.starts_with(folder)) expected.push_back(at->first);
    }
    ASSERT_EQ(Listed(folder, after, count), expected) << "'" << folder << "' after " << after;
  }
}

TEST_P(ContractTest, OneOfSeveralRacingClientsCreatesEachName) {
  constexpr std::size_t kNames = 20;
  const std::unique_ptr<ObjectStore> second = Connect();
  std::vector<std::atomic<int>> creators(kNames);
  const auto race = [&](ObjectStore& client, char self) {
    const std::string own(5000, self);
    for (std::size_t i = 0; i < kNames; ++i) {
      const std::string name = fmt::format("race/{}", i);
      const Result<Creation> creation = client.Create(name, own);
      ASSERT_EQ(Outcome(creation), "ok");
      const std::string stored = Get(name);
      ASSERT_TRUE(stored == std::string(own.size(), stored[0])) << stored.substr(0, 300);
      // The one creator is the one client that finds its own bytes, and they never change.
      if (stored == own) ++creators[i];
      const bool created = *creation == Creation::kCreated;
      EXPECT_TRUE(created == (stored == own) || (LosesReplies() && !created)) << name;
    }
  };
  std::thread threads[] = {std::thread([&] { race(store(), 'a'); }),
                           std::thread([&] { race(store(), 'b'); }),
                           std::thread([&] { race(*second, 'c'); })};
  for (std::thread& thread : threads) thread.join();
  for (const std::atomic<int>& count : creators) EXPECT_EQ(count.load(), 1);
}

TEST_P(ContractTest, CancelEndsAllLaterCallsOfOneClient) {
  Put("a", "x");
  const std::unique_ptr<ObjectStore> cancelled = Connect();
  cancelled->Cancel();
  EXPECT_TRUE(FailsWith(cancelled->Create("b", "x"), Code::kShutDown));
  EXPECT_TRUE(FailsWith(cancelled->Read("a", 1), Code::kShutDown));
  EXPECT_TRUE(FailsWith(cancelled->List("", "", 1), Code::kShutDown));
  EXPECT_TRUE(FailsWith(cancelled->Delete("a"), Code::kShutDown));
  EXPECT_EQ(Listed(""), Names{"a"});
}

TEST_P(ContractTest, AnUnusableAddressIsAnErrorAndNeverAnEmptyStore) {
  std::vector<std::unique_ptr<ObjectStore>> clients;
  SimBucket denying;
  MockS3 mock;
  if (GetParam() == "Google") mock.ImitateGoogle();
  if (GetParam() == "Simulated") {
    denying.SetOutage(StoreOutage::kDenies);
    clients.push_back(std::make_unique<SimStore>(denying, SystemEnvironment()));
  } else if (GetParam() == "Directory") {
    Put("file", "x");
    EXPECT_TRUE(
        FailsWith(OpenStore(store().url() + "/file", SystemEnvironment()), Code::kInvalidArgument));
  } else {
    const bool external = GetParam() == "Bucket";
    AwsVariables variables = external ? ProcessVariables() : mock.Variables();
    clients.push_back(*OpenS3Store("s3://no-such-bucket", variables, SystemEnvironment()));
    variables["AWS_SECRET_ACCESS_KEY"] = "wrong";
    clients.push_back(*OpenS3Store(store().url(), variables, SystemEnvironment()));
  }
  for (const std::unique_ptr<ObjectStore>& client : clients) {
    EXPECT_TRUE(FailsWith(client->Read("a", 1), Code::kInvalidArgument)) << client->url();
    EXPECT_TRUE(FailsWith(client->List("", "", 1), Code::kInvalidArgument)) << client->url();
    EXPECT_TRUE(FailsWith(client->Create("a", "x"), Code::kInvalidArgument)) << client->url();
  }
}

Names ExternalKinds() {
  return std::getenv("BEACHDB_TEST_BUCKET") == nullptr ? Names() : Names{"Bucket"};
}

std::string StoreKindName(const testing::TestParamInfo<std::string>& kind) { return kind.param; }

INSTANTIATE_TEST_SUITE_P(Stores, ContractTest,
                         testing::ValuesIn(Names{"Simulated", "Directory", "S3", "Google"}),
                         StoreKindName);
INSTANTIATE_TEST_SUITE_P(External, ContractTest, testing::ValuesIn(ExternalKinds()), StoreKindName);

}  // namespace
}  // namespace beachdb::objects
