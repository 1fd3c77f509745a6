#include "io/guarded_copy.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "base/crc32c.h"
#include "base/random.h"

namespace beachdb::guarded_copy_test {
namespace {

constexpr std::size_t kPage = 4096;
constexpr std::size_t kPages = 8;

// A mapped in-memory file. After CutTo truncates it, accessing the removed pages raises SIGBUS.
class MappedFile {
 public:
  MappedFile() : fd_(::memfd_create("guarded_copy_test", 0)) {
    if (::ftruncate(fd_, kPages * kPage) != 0) ::_exit(99);
    void* p = ::mmap(nullptr, kPages * kPage, PROT_READ | PROT_WRITE, MAP_SHARED, fd_, 0);
    if (p == MAP_FAILED) ::_exit(99);
    bytes_ = static_cast<char*>(p);
  }
  ~MappedFile() {
    ::munmap(bytes_, kPages * kPage);
    ::close(fd_);
  }
  MappedFile(const MappedFile&) = delete;
  MappedFile& operator=(const MappedFile&) = delete;

  char* bytes() const { return bytes_; }
  void CutTo(std::size_t pages) const {
    if (::ftruncate(fd_, static_cast<off_t>(pages * kPage)) != 0) ::_exit(99);
  }

 private:
  const int fd_;
  char* bytes_ = nullptr;
};

class GuardedCopyTest : public testing::Test {
 protected:
  void SetUp() override {
#if !defined(__x86_64__) && !defined(__aarch64__)
    GTEST_SKIP() << "copies are not guarded on this processor";
#endif
    // Run each death test in a fresh process, in which the SIGBUS handler is not installed yet.
    GTEST_FLAG_SET(death_test_style, "threadsafe");
  }
};

TEST_F(GuardedCopyTest, CopiesAnySizeFromAndToAnyPlace) {
  const MappedFile file;
  std::string source(700, '\0');
  for (std::size_t i = 0; i < source.size(); ++i) source[i] = static_cast<char>(i * 7 + i / 256);
  for (std::size_t size = 0; size <= 300; ++size) {
    const std::size_t from = size % 33;
    char* const to = file.bytes() + size % 17 + 1;
    std::fill_n(file.bytes(), 400, '#');
    ASSERT_TRUE(GuardedCopy(to, &source[from], size));
    ASSERT_EQ(std::string(to, size), source.substr(from, size)) << size;
    ASSERT_EQ(to[-1], '#') << size;
    ASSERT_EQ(to[size], '#') << size;
  }
}

TEST_F(GuardedCopyTest, TheKernelCopiesAnySizeFromAnyPlace) {
  const MappedFile file;
  for (std::size_t i = 0; i < 400; ++i) file.bytes()[i] = static_cast<char>(i * 7 + i / 256);
  for (std::size_t size = 0; size <= 300; ++size) {
    const char* const from = file.bytes() + size % 17;
    std::string back(size, '\0');
    ASSERT_TRUE(CopyByKernel(back.data(), from, size));
    ASSERT_EQ(back, std::string(from, size));
  }
}

TEST_F(GuardedCopyTest, ACopyWithCrcExtendsTheCrcByAllItsBytes) {
  const MappedFile file;
  Random random(1);
  std::generate_n(file.bytes(), kPages * kPage, [&] { return static_cast<char>(random.Next()); });
  for (std::size_t pages = 0; pages < kPages; ++pages) {
    for (const std::size_t rest : {0, 1, 63, 4000}) {
      const std::string_view source(file.bytes() + 5, pages * kPage + rest);
      std::string copy(source.size() + 1, '#');
      const auto before = static_cast<std::uint32_t>(random.Next());
      std::uint32_t crc = before;
      ASSERT_TRUE(GuardedCopyWithCrc(copy.data(), source.data(), source.size(), &crc));
      ASSERT_EQ(copy, std::string(source) + '#') << source.size();
      ASSERT_EQ(crc, crc32c::Extend(before, source)) << source.size();
    }
  }
}

TEST_F(GuardedCopyTest, ACopyWithCrcFailsWhereverAPageIsMissing) {
  const MappedFile file;
  std::string memory(kPages * kPage, 'x');
  for (std::size_t pages = kPages; pages-- > 0;) {
    file.CutTo(pages);
    std::uint32_t crc = 0;
    EXPECT_FALSE(GuardedCopyWithCrc(memory.data(), file.bytes(), memory.size(), &crc)) << pages;
    EXPECT_TRUE(GuardedCopyWithCrc(memory.data(), file.bytes(), pages * kPage, &crc)) << pages;
  }
}

TEST_F(GuardedCopyTest, APageThatIsNotThereIsAnAnswerEitherWay) {
  const MappedFile file;
  std::string memory(2 * kPage, 'x');
  file.CutTo(2);
  EXPECT_TRUE(GuardedCopy(memory.data(), file.bytes(), memory.size()));
  for (const std::size_t size : {std::size_t{1}, std::size_t{20}, kPage}) {
    char* const beyond = file.bytes() + 2 * kPage;
    EXPECT_FALSE(GuardedCopy(memory.data(), beyond, size));
    EXPECT_FALSE(GuardedCopy(beyond, memory.data(), size));
    EXPECT_FALSE(CopyByKernel(memory.data(), beyond, size));
    EXPECT_FALSE(CopyByKernel(beyond, memory.data(), size));
  }
  EXPECT_FALSE(GuardedCopy(memory.data(), file.bytes() + kPage, 2 * kPage)) << "half of it is gone";
  EXPECT_TRUE(GuardedCopy(memory.data(), file.bytes(), memory.size())) << "the rest is as before";
}

TEST_F(GuardedCopyTest, ManyThreadsMeetMissingPagesAtOnce) {
  const MappedFile file;
  file.CutTo(1);
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&file] {
      std::string memory(kPage, '\0');
      for (std::size_t i = 0; i < 2000; ++i) {
        const std::size_t page = i % kPages;
        EXPECT_EQ(GuardedCopy(memory.data(), file.bytes() + page * kPage, kPage), page == 0);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
}

using GuardedCopyDeathTest = GuardedCopyTest;

// Tries three copies, and exits the process with the number of copies that succeeded.
[[noreturn]] void CopyBesideAMissingPage(const MappedFile& file) {
  char byte = 0;
  const bool there = GuardedCopy(&byte, file.bytes(), 1);
  const bool missing = GuardedCopy(&byte, file.bytes() + kPage, 1);
  const bool asked_the_kernel = CopyByKernel(&byte, file.bytes(), 1);
  ::_exit(static_cast<int>(there) + static_cast<int>(missing) + static_cast<int>(asked_the_kernel));
}

void BlockAllSignals() {
  sigset_t all;
  sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, nullptr);
}

TEST_F(GuardedCopyDeathTest, AThreadThatBlocksTheSignalIsRefusedNotKilled) {
  EXPECT_EXIT(
      {
        const MappedFile file;
        file.CutTo(1);
        BlockAllSignals();
        CopyBesideAMissingPage(file);
      },
      testing::ExitedWithCode(1), "");
}

TEST_F(GuardedCopyDeathTest, AHandlerThatTheProgramSetsLaterIsNotCalledForOurCopies) {
  EXPECT_EXIT(
      {
        const MappedFile file;
        char byte = 0;
        if (!GuardedCopy(&byte, file.bytes(), 1)) ::_exit(98);
        std::signal(SIGBUS, [](int) { ::_exit(42); });
        file.CutTo(1);
        ::usleep(1000);  // wait until GuardedCopy checks the handler again
        CopyBesideAMissingPage(file);
      },
      testing::ExitedWithCode(1), "");
}

// Makes one copy, which installs the SIGBUS handler. The tests then check that the handler passes
// on unrelated signals.
void CopyOnce(const MappedFile& file) {
  char byte = 0;
  if (!GuardedCopy(&byte, file.bytes(), 1)) ::_exit(98);
}

TEST_F(GuardedCopyDeathTest, AnAccessOfTheProgramsOwnGoesWhereItAlwaysWent) {
  const auto touch = [](const MappedFile& file) {
    file.CutTo(1);
    static_cast<void>(*static_cast<volatile char*>(file.bytes() + kPage));
    ::_exit(0);
  };
  EXPECT_EXIT(
      {
        std::signal(SIGBUS, SIG_DFL);  // remove the handler that a sanitizer may have installed
        const MappedFile file;
        CopyOnce(file);
        touch(file);
      },
      testing::KilledBySignal(SIGBUS), "");
  EXPECT_EXIT(
      {
        std::signal(SIGBUS, [](int) { ::_exit(42); });
        const MappedFile file;
        CopyOnce(file);
        touch(file);
      },
      testing::ExitedWithCode(42), "");
}

TEST_F(GuardedCopyDeathTest, ASignalThatSomebodySendsIsNotSwallowed) {
  EXPECT_EXIT(
      {
        std::signal(SIGBUS, SIG_DFL);
        const MappedFile file;
        CopyOnce(file);
        ::kill(::getpid(), SIGBUS);
        ::_exit(0);
      },
      testing::KilledBySignal(SIGBUS), "");
  EXPECT_EXIT(
      {
        std::signal(SIGBUS, SIG_IGN);
        const MappedFile file;
        CopyOnce(file);
        ::kill(::getpid(), SIGBUS);
        CopyOnce(file);
        ::_exit(0);
      },
      testing::ExitedWithCode(0), "");
}

// Crash reporters install a one-shot handler that prints a report and raises the signal again.
TEST_F(GuardedCopyDeathTest, AHandlerForOneTimeIsCalledOnce) {
  EXPECT_EXIT(
      {
        struct sigaction once {};
        once.sa_handler = [](int signal) {
          static_cast<void>(::write(STDERR_FILENO, "reported;", 9));
          ::raise(signal);
        };
        once.sa_flags = static_cast<int>(SA_RESETHAND);
        ::sigaction(SIGBUS, &once, nullptr);
        const MappedFile file;
        CopyOnce(file);
        ::kill(::getpid(), SIGBUS);
        ::_exit(0);
      },
      testing::KilledBySignal(SIGBUS), "^reported;$");
}

}  // namespace
}  // namespace beachdb::guarded_copy_test
