// Tests that a set-user-ID program ignores BEACHDB_FAILPOINTS. The user controls the program's
// environment, but must not be able to use its privileges to skip a sync or to write a file.
#include <sys/auxv.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <string>

#include <gtest/gtest.h>

#include "base/failpoint.h"

namespace beachdb::failpoint_environment_test {
namespace {

constexpr ::uid_t kOwner = 65533;
constexpr ::uid_t kUser = 65534;
enum Outcome { kNotHeeded = 0, kHeeded = 3, kNoExtraRights = 4, kCannotStart = 5 };

// The next test runs this one in a set-user-ID copy of the test program.
TEST(FailpointEnvironmentTest, DISABLED_OfAProgramWithMoreRights) {
  if (::getauxval(AT_SECURE) == 0) ::_exit(kNoExtraRights);
  ::_exit(ArmFailpointsFromEnvironment().ok() ? kNotHeeded : kHeeded);
}

TEST(FailpointEnvironmentTest, ASetUserIdProgramDoesNotHeedIt) {
  if (::geteuid() != 0) GTEST_SKIP() << "only root can make such a program";
  const std::string copy =
      std::filesystem::temp_directory_path() / ("beachdb_setuid_" + std::to_string(::getpid()));
  std::filesystem::copy_file("/proc/self/exe", copy);
  ASSERT_EQ(::chown(copy.c_str(), kOwner, kOwner), 0);
  ASSERT_EQ(::chmod(copy.c_str(), 04755), 0);
  const pid_t child = ::fork();
  if (child == 0) {
    ::setenv("BEACHDB_FAILPOINTS", "no such point", 1);
    if (::chdir("/") != 0 || ::setgid(kUser) != 0 || ::setuid(kUser) != 0) ::_exit(kCannotStart);
    ::execl(copy.c_str(), copy.c_str(), "--gtest_also_run_disabled_tests",
            "--gtest_filter=*DISABLED_OfAProgramWithMoreRights", nullptr);
    ::_exit(kCannotStart);
  }
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  std::filesystem::remove(copy);
  ASSERT_TRUE(WIFEXITED(status));
  if (WEXITSTATUS(status) == kNoExtraRights || WEXITSTATUS(status) == kCannotStart) {
    GTEST_SKIP() << "no such programs on the file system of " << copy;
  }
  EXPECT_EQ(WEXITSTATUS(status), kNotHeeded);
}

}  // namespace
}  // namespace beachdb::failpoint_environment_test
