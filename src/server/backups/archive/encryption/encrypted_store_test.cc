#include "archive/encryption/encrypted_store.h"

#include <map>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "archive/encryption/keys_test_util.h"
#include "archive/encryption/stored_key_sets.h"
#include "archive/log_description.h"
#include "archive/restore/site_test_util.h"
#include "text/encodings.h"

namespace beachdb::archive::encrypted_store_test {
namespace {

using objects::ObjectStore;
constexpr LogId kLog{7, 0};
constexpr std::size_t kWhole = ObjectStore::kWholeObject;

std::string Text(std::size_t size) {
  std::string text;
  while (text.size() < size) text += "conch" + std::to_string(text.size());
  return text.substr(0, size);
}

std::string Description() {
  return EncodeLogDescription(
      {kLog, SourceKind::kServer, "5c3e6f0a-1b2c-4d5e-8f90-a1b2c3d4e5f6", 1});
}

TEST(EncryptedStoreTest, EveryRangeAndSizeIsThatOfThePlainObject) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const auto store = OpenWith(site, "a");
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
    const auto store = OpenWith(site, "a");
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

// Python's `cryptography` made these bytes by the format's page. Each object has its own data key.
TEST(EncryptedStoreTest, ReadsTheSpecifiedFormatOfVersion2) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const std::string text =
        "beachdb-archive-keys 2\n"
        "timeline 0000000000000000\n"
        "log 0\n"
        "key 181cdb9f5e68fc7b "
        "JsNEeHn35ceR2E3VyQcQACBW9/gwhhG/n11QWq42zws6UkJ7zMoTqj7sJ35MQf2SFw3zmQc0fAjNtxjXDqRzbg==\n"
        "earlier "
        "J4l7QvkklGfDHGZcfnvBm1KByLdd4o/"
        "rfIWq8SOriDJAC9QThXN9OHC1RIvLQOnfgFb9oLLskgUmgIAav9xRxwVyHvcujcWb/"
        "PNMrr2qnN9Kym8sgLki7+qM8oR9UVkK\n"
        "end 236b2560\n";
    EXPECT_EQ(EncodeKeySet(DecodeKeySet(text).value()), text);
    site.bucket.Put("spare/00000000000000000001.keys", text);
    const std::map<std::string, std::string> objects = {
        {"new", "ab116c3224421704eadd775c02ade1b25ea606edc680e6934da0dba3af046ab0202f549e96"},
        {"old", "d139a10766f52168b6536b3085ca8fc41e441f3fa2763fbb8434b973b7872b4e8c6a79657e"},
        {"oldest", "cd14ef77a456f7f3f84c98a19dc37e983d89a26e83884851cd427108055bbe73d652c1c0ae"},
    };
    for (const auto& [name, digits] : objects) {
      site.bucket.Put(name, HexDecode(digits).value_or(""));
      EXPECT_EQ(ReadWith(site, "b", name), "conch");
    }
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
      ASSERT_TRUE(OpenWith(site, c.writer)->Create(name, "conch").ok());
      const auto objects = site.bucket.Objects();
      const auto other = OpenWith(site, c.other);
      EXPECT_TRUE(FailsWithText(other->Read(name, kWhole), Code::kInvalidArgument, c.message));
      EXPECT_TRUE(FailsWithText(other->Create("new", ""), Code::kInvalidArgument, c.message));
      EXPECT_TRUE(FailsWithText(other->Delete(name), Code::kInvalidArgument, c.message));
      EXPECT_EQ(site.bucket.Objects(), objects);
    });
  }
}

TEST(EncryptedStoreTest, PlainAndEncryptedDescriptionsAreNotTakenForDamage) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const auto store = OpenWith(site, "a");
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
      const auto writer = OpenWith(site, "a");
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
                            : OpenWith(site, "a")->Create("new", "").ok());
      site.world.clock().SleepNanos(60'000'000'000);
      ASSERT_TRUE(writer->Create(SegmentName(kLog, 1), "whelk").ok());
      EXPECT_TRUE(CheckKeySetCopies(*writer).ok());
      EXPECT_EQ(ReadWith(site, "a", SegmentName(kLog, 0)), "conch");
    });
  }
}

TEST(EncryptedStoreTest, AClientAdoptsTheNewDataKeyOfAnEmptiedPrefix) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const auto reader = OpenWith(site, "a"), writer = OpenWith(site, "a");
    ASSERT_TRUE(reader->Create("one", "").ok() && writer->Create("two", "").ok());
    for (const std::string& name : site.bucket.Names()) site.bucket.Remove(name);
    ASSERT_TRUE(OpenWith(site, "a")->Create("one", "conch").ok());
    EXPECT_EQ(reader->Read("one", kWhole).value(), "conch");
    ASSERT_TRUE(writer->Create(BaseName(kLog, 1), "whelk").ok());
    EXPECT_EQ(ReadWith(site, "a", BaseName(kLog, 1)), "whelk");
  });
}

TEST(EncryptedStoreTest, ReadsKeyFilesOfAnyEditorAndShowsNoKey) {
  const std::string key(64, 'a');
  for (const std::string& text : {key, "\xef\xbb\xbf" + key + "\r\n", "# 2027\r\r " + key + "\t\r",
                                  key + "\n" + std::string(64, 'A')})
    EXPECT_EQ(ParseKeyFile(text, "key").value().keys, KeysOf("a").keys);
  for (const std::string& line : {key + "aa", key.substr(1), key + " # old"}) {
    const Result<KeyFile> file = ParseKeyFile("#\r\n" + line, "key");
    ASSERT_TRUE(FailsWithText(file, Code::kInvalidArgument, "line 2"));
    EXPECT_EQ(file.error().message().find("aaaa"), std::string::npos);
  }
  EXPECT_TRUE(FailsWithText(ParseKeyFile("# none\n", "key"), Code::kInvalidArgument, "no key"));
}

}  // namespace
}  // namespace beachdb::archive::encrypted_store_test
