#include "base/huge_pages.h"

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <set>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace beachdb::huge_pages_test {
namespace {

TEST(HugePagesTest, PagesAreZeroedWritableAndOnTheirBoundary) {
  for (const std::size_t size : {kHugePage, 3 * kHugePage, kHugePage + 4096}) {
    char* pages = MapHugePages(size);
    ASSERT_NE(pages, nullptr);
    EXPECT_EQ(reinterpret_cast<std::uintptr_t>(pages) % kHugePage, 0u);
    for (std::size_t i = 0; i < size; i += 4096) ASSERT_EQ(pages[i]++, 0);
    UnmapPages(pages, size);
  }
}

TEST(HugePagesTest, WhatCannotBeMappedIsNull) {
  EXPECT_EQ(MapPages(std::size_t{1} << 60), nullptr);
  EXPECT_EQ(MapHugePages(std::size_t{1} << 60), nullptr);
}

TEST(HugePagesTest, PreparedPagesAreResidentAndStillZero) {
  PrepareHugePages();
  PrepareHugePages();
  std::vector<char*> pages(kPreparedHugePages + 1);
  for (char*& page : pages) {
    page = TakeHugePage();
    std::vector<unsigned char> resident(kHugePage / static_cast<std::size_t>(::getpagesize()));
    ASSERT_EQ(::mincore(page, kHugePage, resident.data()), 0);
    EXPECT_THAT(resident, testing::Each(&page == &pages.back() ? 0 : 1));
    for (std::size_t i = 0; i < kHugePage; i += 4096) ASSERT_EQ(page[i], 0);
  }
  for (char* page : pages) GiveBackHugePage(page);
}

int Mappings() {
  int lines = 0;
  std::ifstream maps("/proc/self/maps");
  for (std::string line; std::getline(maps, line);) ++lines;
  return lines;
}

TEST(HugePagesTest, ManyPagesAreFewMappingsWhicheverAreGivenBack) {
  constexpr std::size_t kPages = 600;
#if defined(BEACHDB_SANITIZED)
  constexpr int kMappingsMax = 100;  // A sanitizer adds mappings for its shadow memory.
#else
  constexpr int kMappingsMax = 40;
#endif
  // Disable huge pages, so that touching one byte of each page uses 4 KiB and not 2 MiB.
  ::prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
  const int before = Mappings();
  std::vector<char*> pages;
  std::vector<char*> others;  // unrelated mappings, made between the huge pages
  for (std::size_t i = 0; i < kPages; ++i) {
    pages.push_back(TakeHugePage());
    ASSERT_NE(pages.back(), nullptr);
    ASSERT_EQ(reinterpret_cast<std::uintptr_t>(pages.back()) % kHugePage, 0u);
    ASSERT_EQ(pages.back()[i], 0);
    pages.back()[i] = 'x';
    if (i % 50 == 0) others.push_back(MapPages(8192));
  }
  EXPECT_LT(Mappings() - before, kMappingsMax);
  for (std::size_t i = 0; i < kPages; i += 2) GiveBackHugePage(pages[i]);
  EXPECT_LT(Mappings() - before, kMappingsMax);
  for (std::size_t i = 0; i < kPages; i += 2) {
    pages[i] = TakeHugePage();
    ASSERT_TRUE(std::all_of(pages[i], pages[i] + kPages, [](char byte) { return byte == 0; }));
  }
  EXPECT_EQ(std::set<char*>(pages.begin(), pages.end()).size(), kPages);
  for (std::size_t i = 1; i < kPages; i += 2) ASSERT_EQ(pages[i][i], 'x');
  for (char* page : pages) GiveBackHugePage(page);
  for (char* other : others) UnmapPages(other, 8192);
  ::prctl(PR_SET_THP_DISABLE, 0, 0, 0, 0);
}

TEST(HugePagesTest, WhereAddressesAreFewThereArePagesAllTheSame) {
#if defined(BEACHDB_SANITIZED)
  GTEST_SKIP() << "a sanitizer has terabytes of addresses";
#endif
  const pid_t child = ::fork();
  if (child == 0) {
    long used = 0;
    std::ifstream("/proc/self/statm") >> used;
    const rlimit limit{static_cast<rlim_t>(used) * 4096 + (64u << 20), RLIM_INFINITY};
    ::setrlimit(RLIMIT_AS, &limit);
    int pages = 0;
    while (TakeHugePage() != nullptr) ++pages;
    ::_exit(pages >= 20 ? 0 : 1);
  }
  int status = 0;
  ::waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
}

}  // namespace
}  // namespace beachdb::huge_pages_test
