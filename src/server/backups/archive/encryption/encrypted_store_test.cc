#include "archive/encryption/encrypted_store.h"

#include <map>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "archive/encryption/key_set.h"
#include "archive/log_description.h"
#include "archive/restore/site_test_util.h"
#include "text/encodings.h"

namespace beachdb::archive::encrypted_store_test {
namespace {

using objects::ObjectStore;
constexpr LogId kLog{7, 0};
constexpr std::size_t kWhole = ObjectStore::kWholeObject;

// Each hex digit stands for the key that consists of it.
KeyFile Keys(std::string_view digits) {
  std::string text;
  for (const char digit : digits) text += std::string(64, digit) + "\n";
  return ParseKeyFile(text, "key").value();
}

std::unique_ptr<ObjectStore> Open(RestoreSite& site, const std::string& digits,
                                  const StoreFaults& faults = {}) {
  auto store = std::make_unique<SimStore>(site.bucket, site.world);
  store->SetFaults(faults);
  KeySource keys;
  if (!digits.empty()) keys = [file = Keys(digits)] { return file; };
  return WithArchiveKeys(std::move(store), keys, site.world.clock());
}

std::string Text(std::size_t size) {
  std::string text;
  while (text.size() < size) text += "conch" + std::to_string(text.size());
  return text.substr(0, size);
}

std::string Description() {
  return EncodeLogDescription(
      {kLog, SourceKind::kServer, "5c3e6f0a-1b2c-4d5e-8f90-a1b2c3d4e5f6", 1});
}

// Returns what a new client reads, or its error.
std::string ReadWith(RestoreSite& site, const std::string& digits, const std::string& name) {
  const auto read = Open(site, digits)->Read(name, kWhole);
  return read.ok() ? read->value_or("(missing)") : read.error().ToString();
}

TEST(EncryptedStoreTest, EveryRangeAndSizeIsThatOfThePlainObject) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const auto store = Open(site, "a");
    const std::vector<std::size_t> sizes = {0, 1, 4095, 4096, 4097, 8192, 12'345};
    std::vector<std::size_t> bounds = sizes;
    bounds.push_back(kWhole);
    for (const std::size_t size : sizes) {
      for (const std::string& name : {DescriptionName(kLog), std::string("logs/other")}) {
        const std::string plain = Text(size);
        ASSERT_TRUE(store->Create(name, plain).ok());
        EXPECT_EQ(site.bucket.Objects().at(name).find("conch"), std::string::npos);
        EXPECT_EQ(store->List("logs/", "", 9).value().at(0).size, size);
        for (const std::size_t offset : bounds) {
          for (const std::size_t count : bounds) {
            ASSERT_EQ(store->ReadRange(name, offset, count).value(),
                      plain.substr(std::min(offset, size), count))
                << name << " " << size << " " << offset << " " << count;
          }
        }
        ASSERT_TRUE(store->Delete(name).ok());
        EXPECT_EQ(store->Read(name, kWhole).value(), std::nullopt);
      }
    }
  });
}

TEST(EncryptedStoreTest, EveryChangedByteAndEveryOtherLengthFails) {
  const std::string stored = EncryptChunks({}, "name", Text(kPlainChunkBytes + 9)).value();
  ASSERT_TRUE(DecryptChunks({}, "name", stored).ok());
  for (std::size_t i = 0; i < stored.size(); ++i) {
    std::string changed = stored;
    changed[i] ^= 1;
    ASSERT_FALSE(DecryptChunks({}, "name", changed).ok()) << i;
    ASSERT_FALSE(DecryptChunks({}, "name", stored.substr(0, i)).ok()) << i;
  }
  EXPECT_FALSE(DecryptChunks({}, "name", stored + "x").ok());
}

TEST(EncryptedStoreTest, RefusesRenamedReorderedMixedShortenedAndPlainObjects) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const auto store = Open(site, "a");
    const std::string plain = Text(2 * kPlainChunkBytes);
    const auto encrypt = [&](const std::string& name) {
      site.bucket.Remove(name);
      EXPECT_TRUE(store->Create(name, plain).ok());
      return site.bucket.Objects().at(name);
    };
    constexpr std::size_t kChunk = kCipherChunkBytes;
    const std::string good = encrypt("one"), first = good.substr(0, kChunk);
    for (const std::string& bad :
         {encrypt("two"), good.substr(kChunk, kChunk) + first + good.substr(2 * kChunk),
          first + encrypt("one").substr(kChunk), plain, first}) {
      site.bucket.Put("one", bad);
      EXPECT_TRUE(FailsWithText(store->Read("one", kWhole), Code::kCorruption, "one: its auth"));
    }
    EXPECT_TRUE(FailsWithText(store->ReadRange("one", 5000, 1), Code::kCorruption, "one: "));
  });
}

// Python's `cryptography` made these bytes by the format's page.
TEST(EncryptedStoreTest, ReadsTheSpecifiedFormat) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    site.bucket.Put(
        "keys/00000000000000000001.keys",
        "beachdb-archive-keys 1\n"
        "timeline 0000000000000000\n"
        "log 0\n"
        "key 4d52a260431e0b57 "
        "ySdU5QbU153wtuIEp+gXFiRm7dIAtmeLz8GPejUeS3uFz96qlu31sS+6kk59hcrwVV5rVASC/qV/3C1Ga/89wQ==\n"
        "end 53e14499\n");
    site.bucket.Put(
        "shell",
        HexDecode("ef269747c87b1708467a77cff8717e9a9a823a3f900bcf966624fd5f58d0f9d0f2f68a46a7")
            .value_or(""));
    EXPECT_EQ(ReadWith(site, "a", "shell"), "conch");
  });
}

TEST(EncryptedStoreTest, AWrongMissingOrUnexpectedKeyChangesNothing) {
  struct Case {
    std::string writer, other, message;
  };
  for (const Case& c : {Case{"a", "b", "has the wrong key"}, Case{"a", "", "is encrypted: name"},
                        Case{"", "a", "is not encrypted"}}) {
    RestoreSite::Run(1, [&](RestoreSite& site) {
      const std::string name = SegmentName(kLog, 0);
      ASSERT_TRUE(Open(site, c.writer)->Create(name, "conch").ok());
      const auto objects = site.bucket.Objects();
      const auto other = Open(site, c.other);
      EXPECT_TRUE(FailsWithText(other->Read(name, kWhole), Code::kInvalidArgument, c.message));
      EXPECT_TRUE(FailsWithText(other->Create("new", ""), Code::kInvalidArgument, c.message));
      EXPECT_TRUE(FailsWithText(other->Delete(name), Code::kInvalidArgument, c.message));
      EXPECT_EQ(site.bucket.Objects(), objects);
    });
  }
}

TEST(EncryptedStoreTest, PlainAndEncryptedDescriptionsAreNotTakenForDamage) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const auto store = Open(site, "a");
    const std::string name = DescriptionName(kLog);
    ASSERT_TRUE(store->Create(name, Description()).ok());
    EXPECT_TRUE(FailsWithText(DecodeLogDescription(site.bucket.Objects().at(name)),
                              Code::kNotSupported, "use a newer build"));
    site.bucket.Put(name, Description());
    EXPECT_TRUE(FailsWithText(store->Read(name, kWhole), Code::kInvalidArgument, "plain data"));
  });
}

TEST(EncryptedStoreTest, AWriterReplacesDamagedAndDeletedKeySets) {
  // Each of the two sets is intact (0), damaged (1) or deleted (2).
  for (int fates = 1; fates < 9; ++fates) {
    SCOPED_TRACE(fates);
    RestoreSite::Run(1, [&](RestoreSite& site) {
      const auto writer = Open(site, "a");
      ASSERT_TRUE(writer->Create(SegmentName(kLog, 0), "conch").ok());
      int rest = fates;
      for (const std::string& name : site.bucket.Names(kKeysFolder)) {
        if (rest % 3 == 1) site.bucket.Put(name, "damage");
        if (rest % 3 == 2) site.bucket.Remove(name);
        rest /= 3;
      }
      const bool has_copy = fates % 3 == 0 || fates < 3;
      EXPECT_EQ(ReadWith(site, "a", SegmentName(kLog, 0)) == "conch", has_copy);
      EXPECT_FALSE(has_copy ? CheckKeySetCopies(*writer).ok()
                            : Open(site, "a")->Create("new", "").ok());
      site.world.clock().SleepNanos(60'000'000'000);
      ASSERT_TRUE(writer->Create(SegmentName(kLog, 1), "whelk").ok());
      EXPECT_TRUE(CheckKeySetCopies(*writer).ok());
      EXPECT_EQ(ReadWith(site, "a", SegmentName(kLog, 0)), "conch");
    });
  }
}

TEST(EncryptedStoreTest, AClientAdoptsTheNewDataKeyOfAnEmptiedPrefix) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const auto reader = Open(site, "a"), writer = Open(site, "a");
    ASSERT_TRUE(reader->Create("one", "").ok() && writer->Create("two", "").ok());
    for (const std::string& name : site.bucket.Names()) site.bucket.Remove(name);
    ASSERT_TRUE(Open(site, "a")->Create("one", "conch").ok());
    EXPECT_EQ(reader->Read("one", kWhole).value(), "conch");
    ASSERT_TRUE(writer->Create(BaseName(kLog, 1), "whelk").ok());
    EXPECT_EQ(ReadWith(site, "a", BaseName(kLog, 1)), "whelk");
  });
}

TEST(EncryptedStoreTest, RacingWritersAndRotationsNeverLoseTheDataKey) {
  int rotations = 0;
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    RestoreSite::Run(seed, [&](RestoreSite& site) {
      constexpr StoreFaults kFaults{
          .latency_nanos = 1'000'000, .error_one_in = 25, .repeat_one_in = 5, .late_one_in = 10};
      const auto client = [&](std::uint64_t number) {
        const auto store = Open(site, "ab", kFaults);
        int failures = 0;
        while (!store->Create(SegmentName(kLog, number), "conch").ok()) ASSERT_LT(++failures, 100);
        if (RotateKeys(*store, Keys(number % 2 == 0 ? "a" : "b"), KeyRemoval::kAllowed).ok())
          ++rotations;
      };
      {
        const auto one = site.network.Start("one", [&] { client(1); }).value();
        const auto two = site.network.Start("two", [&] { client(2); }).value();
        client(3);
      }
      for (std::uint64_t number = 1; number <= 3; ++number)
        EXPECT_EQ(ReadWith(site, "ab", SegmentName(kLog, number)), "conch");
    });
  }
  EXPECT_GT(rotations, 50);
}

TEST(EncryptedStoreTest, ReadsKeyFilesOfAnyEditorAndShowsNoKey) {
  const std::string key(64, 'a');
  for (const std::string& text : {key, "\xef\xbb\xbf" + key + "\r\n", "# 2027\r\r " + key + "\t\r",
                                  key + "\n" + std::string(64, 'A')})
    EXPECT_EQ(ParseKeyFile(text, "key").value().keys, Keys("a").keys);
  for (const std::string& line : {key + "aa", key.substr(1), key + " # old"}) {
    const Result<KeyFile> file = ParseKeyFile("#\r\n" + line, "key");
    ASSERT_TRUE(FailsWithText(file, Code::kInvalidArgument, "line 2"));
    EXPECT_EQ(file.error().message().find("aaaa"), std::string::npos);
  }
  EXPECT_TRUE(FailsWithText(ParseKeyFile("# none\n", "key"), Code::kInvalidArgument, "no key"));
}

}  // namespace
}  // namespace beachdb::archive::encrypted_store_test
