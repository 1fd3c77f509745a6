#include "io/posix_path.h"

#include <string>

#include <gtest/gtest.h>

namespace beachdb::posix_path_test {
namespace {

TEST(PosixPathTest, WhatBeginsWithTheNameOfADirectoryLiesBelowIt) {
  constexpr int kEntered = 7;
  const struct {
    std::string prefix;
    std::string whole;
    std::string below;  // the expected relative path; empty if `whole` is not under `prefix`
  } kCases[] = {
      {"db", "db/000007.sst", "000007.sst"},
      {"db", "db//000007.sst", "000007.sst"},
      {"db", "db", "."},
      {"db/", "db/", "."},
      {"db/", "db/LOCK", "LOCK"},
      {"db", "db2/LOCK", ""},
      {"db", "./db/LOCK", ""},
      {"db", "/db/LOCK", ""},
      {"/", "/db", "db"},
      {".", "./db", "db"},
      {".", ".hidden", ""},
      {"", "db/LOCK", "db/LOCK"},
      {"", "/db/LOCK", ""},
      {"a/b", "a/b/c/d", "c/d"},
  };
  for (const auto& c : kCases) {
    SCOPED_TRACE(c.whole + " below " + c.prefix);
    const PosixPath path(kEntered, c.prefix, c.whole);
    EXPECT_EQ(path.directory, c.below.empty() ? AT_FDCWD : kEntered);
    EXPECT_EQ(path.path, c.below.empty() ? c.whole : c.below);
    EXPECT_EQ(path.whole, c.whole);
  }
}

}  // namespace
}  // namespace beachdb::posix_path_test
