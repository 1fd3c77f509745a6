#include "beachdb/key.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <string>
#include <string_view>
#include <tuple>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/support/doc_example.h"

namespace beachdb::key_test {
namespace {

using namespace std::string_literals;

constexpr std::int64_t kLeast = std::numeric_limits<std::int64_t>::min();
constexpr std::uint64_t kMost = std::numeric_limits<std::uint64_t>::max();

// Part models one part of a key. Its built-in order is the documented key order: numbers sort
// before strings, and parts of the same type sort by value.
__extension__ using Wide = __int128;
using Part = std::variant<Wide, std::string>;
using Parts = std::vector<Part>;

std::string Encoded(const Parts& parts) {
  KeyWriter writer;
  for (const Part& part : parts) {
    if (const auto* bytes = std::get_if<std::string>(&part)) {
      writer.Write(*bytes);
    } else if (const Wide number = std::get<Wide>(part); number < 0) {
      writer.Write(static_cast<std::int64_t>(number));
    } else {
      writer.Write(static_cast<std::uint64_t>(number));
    }
  }
  return writer.key();
}

// Returns a random number near a power of two, where the encoded length can change, or a random
// string of bytes that are special in the encoding.
Part RandomPart(Random& random) {
  if (random.OneIn(2)) {
    std::string bytes;
    while (!random.OneIn(3)) bytes.push_back("\x00\x01\x30\xff"[random.Uniform(4)]);
    return bytes;
  }
  const Wide near = (Wide{1} << random.Uniform(65)) - 1 + static_cast<Wide>(random.Uniform(3));
  const Wide number = std::min(near, Wide{kMost});
  return random.OneIn(2) ? number : std::max(-number, Wide{kLeast});
}

TEST(KeyTest, KeysSortAsTheirPartsDoAndNoneBeginsAnotherButByItsParts) {
  const char* replay = std::getenv("BEACHDB_SEED");
  const std::uint64_t seed = replay != nullptr ? std::strtoull(replay, nullptr, 10) : 1;
  SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(seed));
  Random random(seed);
  for (int i = 0; i < 100'000; ++i) {
    Parts a;
    while (a.size() < 4 && !random.OneIn(4)) a.push_back(RandomPart(random));
    Parts b(a.begin(), a.begin() + static_cast<std::ptrdiff_t>(random.Uniform(a.size() + 1)));
    while (b.size() < 4 && !random.OneIn(4)) b.push_back(RandomPart(random));
    const std::string key_a = Encoded(a);
    const std::string key_b = Encoded(b);
    ASSERT_EQ(key_a < key_b, a < b);
    ASSERT_EQ(key_a == key_b, a == b);
    const bool begins = a.size() <= b.size() && std::equal(a.begin(), a.end(), b.begin());
    ASSERT_EQ(key_b.starts_with(key_a), begins);
    ASSERT_EQ(key_a <= key_b && key_b < key_a + '\xff', begins);
  }
}

TEST(KeyTest, PartsAreReadAsTheyWereWritten) {
  const std::string bytes = "\0\xff\0"s;
  const auto parts = DecodeKey<std::int64_t, std::string, std::uint64_t, std::int8_t, std::string>(
      EncodeKey(kLeast, bytes, kMost, -128, ""));
  ASSERT_TRUE(parts.ok()) << parts.error().message();
  EXPECT_EQ(*parts, std::tuple(kLeast, bytes, kMost, std::int8_t{-128}, ""s));
  for (const std::int64_t number : {-65536, -256, -255, -1, 0, 1, 255, 256, 65535}) {
    const auto read = DecodeKey<std::int64_t>(EncodeKey(number));
    ASSERT_TRUE(read.ok()) << read.error().message();
    EXPECT_EQ(std::get<0>(*read), number);
  }
  EXPECT_TRUE(DecodeKey<>("").ok());
}

TEST(KeyTest, TheTypeOfANumberIsNoPartOfTheKey) {
  EXPECT_EQ(EncodeKey(std::int8_t{17}), EncodeKey(std::uint64_t{17}));
  EXPECT_EQ(EncodeKey("user") + EncodeKey(17), EncodeKey("user", 17));
}

TEST(KeyTest, WhatIsNoSuchKeyIsNamedWithItsPlace) {
  const struct {
    std::string key;
    std::string_view want;
  } kCases[] = {
      {EncodeKey("ab"),
       "part 2 of the key, at byte 5: expected a number, found the end of the key"},
      {EncodeKey("ab", "c"), "expected a number, found a string"},
      {EncodeKey(1, 2), "part 1 of the key, at byte 0: expected a string, found a number"},
      {EncodeKey("ab", 2, 3),
       "part 3 of the key, at byte 7: expected the end of the key, found a "
       "number"},
      {EncodeKey("ab", 256), "expected a number of 8 bits, not negative, found 256"},
      {EncodeKey("ab", -1), "expected a number of 8 bits, not negative, found -1"},
      {"conch", "expected a string, found a byte that begins no part"},
      {"0ab", "found one that is cut short"},
      {"0ab\0"s, "found one that is cut short"},
      {"0a\0b\0\0"s, "found a zero byte that means nothing in it"},
      {"0ab\0\0\x19"s, "found one that is cut short"},
      {"0ab\0\0\x19\0"s, "expected a number in its shortest form, found a longer one"},
      {"0ab\0\0\x17\xff"s, "expected a number in its shortest form, found a longer one"},
  };
  for (const auto& c : kCases) {
    const auto parts = DecodeKey<std::string, std::uint8_t>(c.key);
    ASSERT_FALSE(parts.ok()) << c.want;
    EXPECT_EQ(parts.error().code(), Code::kInvalidArgument);
    EXPECT_NE(parts.error().message().find(c.want), std::string::npos) << parts.error().message();
  }
}

TEST(KeyDocTest, TheExamplesAreKeys) {
  const DocPage page("docs/internals/formats/key.md");
  EXPECT_EQ(page.Example(0), EncodeKey("user", 17, "inbox"));
  EXPECT_EQ(page.Example(1), EncodeKey(-2, 0, 1000, "a\0b"s));
}

}  // namespace
}  // namespace beachdb::key_test
