#include "sstable/block_compression.h"

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <new>
#include <string>
#include <thread>

#include <gtest/gtest.h>

#include "base/random.h"

namespace beachdb::block_compression_test {
namespace {

std::string Noise(Random& random) {
  std::string noise(4096, '\0');
  for (char& c : noise) c = static_cast<char>(random.Next());
  return noise;
}

TEST(BlockCompressionTest, GivesUpOnNoiseAndComesBackToWhatShrinks) {
  for (const Compression compression : {Compression::kLz4, Compression::kZstd}) {
    BlockCompressor compressor(compression);
    Random random(1);
    int tries = 0;
    for (int block = 0; block < 1000; ++block) {
      if (!compressor.WorthATry()) continue;
      ++tries;
      EXPECT_TRUE(compressor.Compress(Noise(random)).empty());
    }
    EXPECT_GT(tries, 16);
    EXPECT_LT(tries, 100);

    int shrunk = 0;
    for (int block = 0; block < 100; ++block) {
      if (!compressor.WorthATry()) continue;
      if (!compressor.Compress(std::string(4096, 's')).empty()) ++shrunk;
    }
    EXPECT_GE(shrunk, 84) << "one block that shrinks ends the doubt";
  }
}

TEST(BlockCompressionTest, NoneIsNeverTried) {
  BlockCompressor compressor(Compression::kNone);
  EXPECT_FALSE(compressor.WorthATry());
}

// Limits the process's address space and then allocates until malloc fails.
void UseUpMemory() {
  long pages = 0;
  std::ifstream("/proc/self/statm") >> pages;
  const auto used = static_cast<rlim_t>(pages) * 4096;
  const rlimit limit{used, RLIM_INFINITY};
  ::setrlimit(RLIMIT_AS, &limit);
  for (std::size_t size = 1u << 20; size >= 1u << 10; size /= 2) {
    while (std::malloc(size) != nullptr) {
    }
  }
}

TEST(BlockCompressionTest, WithoutMemoryForWhatZstdKeepsItThrowsAndLaterExpandsTheBlock) {
#if defined(BEACHDB_SANITIZED)
  GTEST_SKIP() << "a sanitizer has addresses and memory of its own";
#endif
  const std::string raw(4096, 's');
  BlockCompressor compressor(Compression::kZstd);
  const StoredBlock block{.contents = compressor.Compress(raw),
                          .compression = Compression::kZstd,
                          .raw_size = static_cast<std::uint32_t>(raw.size())};
  const pid_t child = ::fork();
  if (child == 0) {
    int outcome = 1;
    std::thread([&] {  // a new thread has no decompression context yet
      std::string out(raw.size(), '\0');
      UseUpMemory();
      try {
        static_cast<void>(UncompressBlock(block, out.data()));
      } catch (const std::bad_alloc&) {
        outcome = 2;
      }
      const rlimit none{RLIM_INFINITY, RLIM_INFINITY};
      ::setrlimit(RLIMIT_AS, &none);
      if (outcome == 2 && UncompressBlock(block, out.data()).ok() && out == raw) outcome = 0;
    })
        .join();
    ::_exit(outcome);
  }
  int status = 0;
  ::waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
}

}  // namespace
}  // namespace beachdb::block_compression_test
