#include "base/utf8.h"

#include <string_view>

#include <gtest/gtest.h>

namespace beachdb::utf8_test {
namespace {

TEST(Utf8Test, OnlyWellFormedSequencesAreCharacters) {
  const struct {
    const char* what;
    std::string_view bytes;
    std::size_t length;
  } kCases[] = {
      {"ASCII", "a\xff", 1},
      {"two bytes", "\xc3\xa9", 2},
      {"three bytes", "\xe8\xb2\x9d", 3},
      {"four bytes", "\xf0\x9f\x90\x9a", 4},
      {"the last of all", "\xf4\x8f\xbf\xbd", 4},
      {"cut short", "\xf0\x9f\x90", 0},
      {"a continuation alone", "\x80", 0},
      {"an overlong slash", "\xc0\xaf", 0},
      {"an overlong form of three bytes", "\xe0\x9f\xbf", 0},
      {"a surrogate", "\xed\xa0\x80", 0},
      {"beyond U+10FFFF", "\xf4\x90\x80\x80", 0},
      {"Latin-1", "\xe9t", 0},
  };
  for (const auto& c : kCases) EXPECT_EQ(Utf8Length(c.bytes), c.length) << c.what;
}

TEST(Utf8Test, EachCharacterHasItsNumber) {
  EXPECT_EQ(CodePointOf("a"), 0x61u);
  EXPECT_EQ(CodePointOf("\xc3\xa9"), 0xe9u);
  EXPECT_EQ(CodePointOf("\xe8\xb2\x9d"), 0x8c9du);
  EXPECT_EQ(CodePointOf("\xf0\x9f\x90\x9a"), 0x1f41au);
}

TEST(Utf8Test, WhatATerminalObeysOrNobodySeesIsNotShown) {
  for (const std::string_view shown : {"a", " ", "~", "\xc3\xa9", "\xd7\xa9", "\xf0\x9f\x90\x9a"}) {
    EXPECT_EQ(ShownUtf8Length(shown), shown.size()) << shown;
  }
  const struct {
    const char* what;
    std::string_view bytes;
  } kHidden[] = {
      {"escape", "\x1b[31m"},
      {"delete", "\x7f"},
      {"a control sequence in one character, U+009B", "\xc2\x9b"},
      {"a line separator", "\xe2\x80\xa8"},
      {"a right-to-left override", "\xe2\x80\xae"},
      {"an isolate", "\xe2\x81\xa6"},
      {"a byte order mark", "\xef\xbb\xbf"},
      {"U+FFFF, which is no character", "\xef\xbf\xbf"},
  };
  for (const auto& c : kHidden) EXPECT_EQ(ShownUtf8Length(c.bytes), 0u) << c.what;
}

TEST(Utf8Test, AcceptsExactlyTheWellFormed) {
  for (const char* good :
       {"", "a", "\x7f", "\xc2\x80", "\xdf\xbf", "\xe0\xa0\x80", "\xed\x9f\xbf", "\xee\x80\x80",
        "\xef\xbf\xbf", "\xf0\x90\x80\x80", "\xf4\x8f\xbf\xbf", "shell \xf0\x9f\x90\x9a shell"}) {
    EXPECT_TRUE(IsUtf8(good)) << good;
  }
  const struct {
    const char* why;
    std::string bytes;
  } kBad[] = {{"continuation alone", "\x80"},
              {"overlong slash", "\xc0\xaf"},
              {"overlong in three", "\xe0\x9f\xbf"},
              {"overlong in four", "\xf0\x8f\xbf\xbf"},
              {"surrogate", "\xed\xa0\x80"},
              {"above U+10FFFF", "\xf4\x90\x80\x80"},
              {"first byte f5", "\xf5\x80\x80\x80"},
              {"cut short", "\xf0\x9f\x90"},
              {"second byte is no continuation", "\xe2\x28\xa1"},
              {"ff", "\xff"}};
  for (const auto& c : kBad) {
    EXPECT_FALSE(IsUtf8(c.bytes)) << c.why;
    EXPECT_FALSE(IsUtf8("a" + c.bytes + "b")) << c.why;
  }
}

}  // namespace
}  // namespace beachdb::utf8_test
