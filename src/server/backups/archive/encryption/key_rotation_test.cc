#include "archive/encryption/key_rotation.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <gtest/gtest.h>

#include "archive/encryption/key_set.h"
#include "archive/encryption/keys_test_util.h"
#include "archive/encryption/stored_key_sets.h"

namespace beachdb::archive::key_rotation_test {
namespace {

using objects::ObjectStore;
constexpr LogId kLog{7, 0};
using Objects = std::map<std::string, std::string>;

std::string CopyName(std::string_view folder, std::uint64_t number) {
  return KeySetCopy{folder, number}.name();
}

Objects CopiesIn(const SimBucket& bucket) {
  Objects copies = bucket.Objects();
  std::erase_if(copies, [](const auto& object) { return !IsInKeySetFolder(object.first); });
  return copies;
}

void ReplaceCopies(SimBucket& bucket, const Objects& copies) {
  for (const auto& [name, text] : CopiesIn(bucket)) bucket.Remove(name);
  for (const auto& [name, text] : copies) bucket.Put(name, text);
}

// Returns all data keys that a person with this key file finds in the objects.
DataKeys ExposedKeys(const Objects& copies, const KeyFile& file) {
  DataKeys keys;
  for (const auto& [name, text] : copies)
    keys = UniteDataKeys(keys, UnwrapDataKeys(DecodeKeySet(text).value(), file).value());
  return keys;
}

bool Decrypts(const DataKeys& keys, const SimBucket& bucket, const std::string& name) {
  return std::ranges::any_of(keys, [&](const SecretKey& key) {
    return DecryptChunks(key, "beachdb object " + name, bucket.Objects().at(name)).ok();
  });
}

// Returns a writer with the keys a and b, whose archive has the object "early" and all copies.
std::unique_ptr<ObjectStore> StartArchive(RestoreSite& site) {
  auto writer = OpenWith(site, "ab");
  for (const std::string& name : {DescriptionName(kLog), BaseName(kLog, 1), std::string("early")})
    EXPECT_TRUE(writer->Create(name, "conch").ok());
  return writer;
}

Result<KeyRotation> KeepOnly(RestoreSite& site, std::string_view digits) {
  return RotateKeys(site.store, KeysOf(digits), KeyRemoval::kAllowed);
}

TEST(KeyRotationTest, ARemovedKeyDecryptsNoLaterUploadOfARunningWriter) {
  for (const bool copy_returns : {false, true}) {
    RestoreSite::Run(1, [&](RestoreSite& site) {
      const auto writer = StartArchive(site), reader = OpenWith(site, "b");
      ASSERT_EQ(reader->Read("early", 9).value(), "conch");
      const Objects before = CopiesIn(site.bucket);
      ASSERT_TRUE(KeepOnly(site, "b").ok());
      EXPECT_EQ(CopiesIn(site.bucket).size(), 3u);
      EXPECT_TRUE(ExposedKeys(CopiesIn(site.bucket), KeysOf("a")).empty());
      const std::string highest = CopyName(kKeysFolder, 2);
      if (copy_returns) site.bucket.Put(highest, before.at(highest));
      ASSERT_TRUE(writer->Create("late", "whelk").ok());
      EXPECT_TRUE(Decrypts(ExposedKeys(before, KeysOf("a")), site.bucket, "early"));
      EXPECT_FALSE(Decrypts(ExposedKeys(before, KeysOf("a")), site.bucket, "late"));
      EXPECT_EQ(reader->Read("late", 9).value(), "whelk");
      EXPECT_EQ(ReadWith(site, "b", "early"), "conch");
    });
  }
}

TEST(KeyRotationTest, AnUploadCostsTwoReadsMore) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const auto writer = StartArchive(site);
    const std::uint64_t before = site.bucket.requests();
    ASSERT_TRUE(writer->Create("late", "").ok());
    EXPECT_EQ(site.bucket.requests() - before, 3u);
  });
}

TEST(KeyRotationTest, AddingAKeyKeepsTheVersionThatOlderReleasesRead) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    StartArchive(site);
    ASSERT_TRUE(RotateKeys(site.store, KeysOf("abc"), KeyRemoval::kRefused).ok());
    for (const auto& [name, text] : CopiesIn(site.bucket))
      EXPECT_TRUE(text.starts_with("beachdb-archive-keys 1\n")) << name;
    EXPECT_EQ(ReadWith(site, "c", "early"), "conch");
  });
}

TEST(KeyRotationTest, EitherFolderOpensTheArchiveAndASpareWaitsForADescription) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    ASSERT_TRUE(OpenWith(site, "ab")->Create("first", "").ok());
    EXPECT_TRUE(site.bucket.Names(kSpareFolder).empty());
    StartArchive(site);
    for (const std::string_view folder : {kKeysFolder, kSpareFolder}) {
      for (const std::string& name : site.bucket.Names(folder)) site.bucket.Remove(name);
      EXPECT_EQ(ReadWith(site, "a", "early"), "conch");
      ASSERT_TRUE(OpenWith(site, "a")->Create(std::string(folder.substr(0, 3)), "").ok());
      EXPECT_EQ(CopiesIn(site.bucket).size(), 3u);
    }
  });
}

// A writer of 0.5.0 stores its remembered data key again after the loss of keys/.
TEST(KeyRotationTest, AnOlderSetWithAHigherNumberIsNotValid) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const auto writer = StartArchive(site);
    const std::string old_set = site.bucket.Objects().at(CopyName(kKeysFolder, 1));
    ASSERT_TRUE(KeepOnly(site, "b").ok() && writer->Create("late", "whelk").ok());
    for (const std::string& name : site.bucket.Names(kKeysFolder)) site.bucket.Put(name, old_set);
    EXPECT_EQ(ReadWith(site, "b", "late"), "whelk");
    ASSERT_TRUE(RotateKeys(site.store, KeysOf("b"), KeyRemoval::kRefused).ok());
    EXPECT_TRUE(ExposedKeys(CopiesIn(site.bucket), KeysOf("a")).empty());
    EXPECT_EQ(ReadWith(site, "b", "late"), "whelk");
  });
}

TEST(KeyRotationTest, AWriterUndoesALossOrARollbackWithoutRevivingTheRemovedKey) {
  for (const bool is_lost : {false, true}) {
    RestoreSite::Run(1, [&](RestoreSite& site) {
      const auto writer = StartArchive(site);
      const Objects before = CopiesIn(site.bucket);
      ASSERT_TRUE(KeepOnly(site, "b").ok() && writer->Create("late", "whelk").ok());
      ReplaceCopies(site.bucket, is_lost ? Objects() : before);
      ASSERT_TRUE(writer->Create("last", "").ok());
      EXPECT_EQ(ReadWith(site, "b", "late"), "whelk");
      EXPECT_FALSE(Decrypts(ExposedKeys(CopiesIn(site.bucket), KeysOf("a")), site.bucket, "last"));
    });
  }
}

TEST(KeyRotationTest, AForkStopsTheWritersUntilARotationMergesIt) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const auto writer = StartArchive(site);
    const Objects before = CopiesIn(site.bucket);
    ASSERT_TRUE(KeepOnly(site, "b").ok() && writer->Create("one", "whelk").ok());
    ReplaceCopies(site.bucket, before);
    ASSERT_TRUE(KeepOnly(site, "a").ok() && OpenWith(site, "a")->Create("two", "clam").ok());
    const auto is_refused = [](const auto& result) {
      return FailsWithText(result, Code::kInvalidArgument, "to merge them");
    };
    EXPECT_TRUE(is_refused(writer->Create("three", "")));
    EXPECT_TRUE(is_refused(OpenWith(site, "ab")->Create("three", "")));
    EXPECT_TRUE(is_refused(RotateKeys(site.store, KeysOf("ab"), KeyRemoval::kRefused)));
    EXPECT_TRUE(is_refused(KeepOnly(site, "a"))) << "this file does not open both sets";
    EXPECT_EQ(ReadWith(site, "ab", "one"), "whelk");
    ASSERT_TRUE(KeepOnly(site, "abc").ok());
    EXPECT_TRUE(writer->Create("three", "").ok());
    EXPECT_EQ(ReadWith(site, "c", "one") + ReadWith(site, "c", "two"), "whelkclam");
  });
}

TEST(KeyRotationTest, AWriterDeletesItsCopyIfItArrivesAfterARotation) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    StartArchive(site);
    site.bucket.Remove(CopyName(kSpareFolder, 1));
    bool has_rotated = false;
    const auto rotate_twice = [&](const StoreRequest& request) {
      if (request.op == StoreOp::kCreate && !std::exchange(has_rotated, true)) {
        EXPECT_TRUE(KeepOnly(site, "b").ok() && KeepOnly(site, "b").ok());
      }
      return OkStatus();
    };
    ASSERT_TRUE(OpenWith(site, "b", {}, rotate_twice)->Create("late", "").ok());
    EXPECT_TRUE(ExposedKeys(CopiesIn(site.bucket), KeysOf("a")).empty());
  });
}

// A rotation of 0.5.0 keeps the data key, and does not know spare/.
TEST(KeyRotationTest, ConsentRepairsTheRemovalOfAnOlderRelease) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    StartArchive(site);
    const DataKeys exposed = ExposedKeys(CopiesIn(site.bucket), KeysOf("a"));
    for (const std::string& name : site.bucket.Names(kKeysFolder))
      site.bucket.Put(name, EncodeKeySet(WrapDataKeys(exposed, KeysOf("c")).value()));
    ASSERT_TRUE(RotateKeys(site.store, KeysOf("c"), KeyRemoval::kRefused).ok());
    EXPECT_EQ(ExposedKeys(CopiesIn(site.bucket), KeysOf("a")), exposed);
    ASSERT_TRUE(KeepOnly(site, "c").ok() && OpenWith(site, "c")->Create("late", "").ok());
    EXPECT_TRUE(ExposedKeys(CopiesIn(site.bucket), KeysOf("a")).empty());
    EXPECT_FALSE(Decrypts(exposed, site.bucket, "late"));
  });
}

TEST(KeyRotationTest, ARotationBeyondTheLimitChangesNothing) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    DataKeys keys(1515);
    for (SecretKey& key : keys) key = NewSecretKey().value();
    site.bucket.Put(CopyName(kKeysFolder, 1),
                    EncodeKeySet(WrapDataKeys(keys, KeysOf("a")).value()));
    for (int rotations = 0; KeepOnly(site, "a").ok(); ++rotations) ASSERT_LT(rotations, 20);
    const Objects before = site.bucket.Objects();
    EXPECT_TRUE(FailsWithText(KeepOnly(site, "a"), Code::kInvalidArgument, "limit of 64"));
    EXPECT_EQ(site.bucket.Objects(), before);
    EXPECT_TRUE(OpenWith(site, "a")->Create("late", "").ok());
  });
}

// Three clients write and remove keys at the same time, through a store with faults.
class Race {
 public:
  explicit Race(RestoreSite& site) : site_(site) {}

  // Returns the number of completed removals.
  int Run() {
    {
      const auto one = site_.network.Start("one", [&] { RunClient(1, "bcd"); }).value();
      const auto two = site_.network.Start("two", [&] { RunClient(2, "cd"); }).value();
      RunClient(3, "d");
    }
    for (const std::string& name : written_) EXPECT_EQ(ReadWith(site_, "d", name), "conch");
    return removals_;
  }

 private:
  void RunClient(std::uint32_t client, std::string_view kept) {
    constexpr StoreFaults kFaults{
        .latency_nanos = 1'000'000, .error_one_in = 90, .repeat_one_in = 5, .late_one_in = 20};
    const auto store = OpenWith(site_, "abcd", kFaults, [this](const StoreRequest&) {
      for (const auto& [name, text] : CopiesIn(site_.bucket)) history_[text] = text;
      return OkStatus();
    });
    const LogId log{7, client};
    for (int failures = 0; !store->Create(DescriptionName(log), "").ok(); ++failures)
      ASSERT_LT(failures, 100);
    for (std::uint64_t step = 0; step < 12; ++step) {
      if (step % 3 == 1) Remove(*store, kept);
      Write(*store, SegmentName(log, step));
    }
  }

  void Remove(ObjectStore& store, std::string_view kept) {
    const Objects earlier = history_;
    const Result<KeyRotation> done = RotateKeys(store, KeysOf(kept), KeyRemoval::kAllowed);
    if (!done.ok() || done->removed.empty()) return;
    ++removals_;
    KeyFile removed = KeysOf("abcd");
    std::erase_if(removed.keys, [&](const auto& key) {
      return std::ranges::count(done->removed, key.first) == 0;
    });
    exposed_ = UniteDataKeys(exposed_, ExposedKeys(earlier, removed));
  }

  void Write(ObjectStore& store, const std::string& name) {
    const DataKeys exposed = exposed_;
    if (!store.Create(name, "conch").ok()) return;
    written_.insert(name);
    EXPECT_FALSE(Decrypts(exposed, site_.bucket, name)) << name;
    EXPECT_TRUE(Decrypts(ExposedKeys(CopiesIn(site_.bucket), KeysOf("d")), site_.bucket, name));
  }

  RestoreSite& site_;
  // The simulation runs one thread at a time.
  Objects history_;   // every set that the store has had
  DataKeys exposed_;  // the data keys that a removed key opens in a state before its removal
  std::set<std::string> written_;
  int removals_ = 0;
};

TEST(KeyRotationTest, RacesLoseNoDataKeyAndExposeNoLaterUpload) {
  int removals = 0;
  for (std::uint64_t seed = 1; seed <= 80; ++seed)
    RestoreSite::Run(seed, [&](RestoreSite& site) { removals += Race(site).Run(); });
  EXPECT_GT(removals, 40);
}

}  // namespace
}  // namespace beachdb::archive::key_rotation_test
