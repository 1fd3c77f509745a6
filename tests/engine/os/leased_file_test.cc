// A file server (Samba, NFS) holds a lease on each file that its clients have cached. Opening such
// a file for writing must wait until the server releases the lease, instead of failing.
#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <string>

#include <gtest/gtest.h>

#include "io/file_system.h"

namespace beachdb::leased_file_test {
namespace {

// Acts as the file server. It takes a lease, reports through the pipe `told` whether that worked,
// and releases the lease when the kernel asks.
[[noreturn]] void HoldLease(const char* path, int told) {
  ::alarm(30);
  sigset_t asked;
  ::sigemptyset(&asked);
  ::sigaddset(&asked, SIGIO);
  ::sigprocmask(SIG_BLOCK, &asked, nullptr);
  const int fd = ::open(path, O_RDONLY | O_CLOEXEC);
  const char held = ::fcntl(fd, F_SETLEASE, F_RDLCK) == 0 ? 'y' : 'n';
  if (::write(told, &held, 1) != 1 || held == 'n') ::_exit(1);
  int signal = 0;
  ::sigwait(&asked, &signal);
  ::fcntl(fd, F_SETLEASE, F_UNLCK);
  ::_exit(0);
}

TEST(LeasedFileTest, OpeningItForWritingWaitsForTheServer) {
  const std::string path = testing::TempDir() + "beachdb_leased";
  FileSystem& fs = PosixFileSystem();
  ASSERT_TRUE(fs.Open(path, OpenMode::kReplace).ok());
  int told[2];
  ASSERT_EQ(::pipe2(told, O_CLOEXEC), 0);
  const pid_t server = ::fork();
  if (server == 0) HoldLease(path.c_str(), told[1]);
  ::close(told[1]);
  char held = 'n';
  const bool answered = ::read(told[0], &held, 1) == 1;
  ::close(told[0]);
  if (answered && held == 'y') {
    const auto file = fs.Open(path, OpenMode::kReadWrite);
    EXPECT_TRUE(file.ok()) << file.error().ToString();
  }
  ::kill(server, SIGKILL);
  ::waitpid(server, nullptr, 0);
  ASSERT_TRUE(fs.RemoveFile(path).ok());
  if (held != 'y') GTEST_SKIP() << "the file system has no leases";
}

}  // namespace
}  // namespace beachdb::leased_file_test
