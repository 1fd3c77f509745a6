#include "daemon/container_limits.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "io/heap_file_system.h"

namespace beachdb::server::container_limits_test {
namespace {

using service::Settings;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using Files = std::map<std::string, std::string>;

constexpr std::uint64_t kMiB = 1u << 20;
constexpr const char* kV1Unlimited = "9223372036854771712\n";
constexpr const char* kV2Mount = "30 20 0:26 / /cg rw,nosuid shared:4 - cgroup2 cgroup2 rw\n";
constexpr const char* kV1Mounts =
    "31 20 0:27 /docker/a /cpuset ro - cgroup cgroup rw,cpuset\n"
    "32 20 0:28 /docker/a /cpu ro master:9 - cgroup cgroup rw,cpu,cpuacct\n"
    "33 20 0:29 /docker/a /mem ro - cgroup cgroup rw,memory\n";
constexpr const char* kV1Groups =
    "5:cpuset:/docker/a/b\n4:memory:/docker/a\n3:cpu,cpuacct:/docker/a\n0::/\n";

// Returns the limits on a machine with 16 GiB of memory.
ContainerLimits LimitsOf(const std::string& groups, const std::string& mounts, Files files,
                         ProcessorCounts machine = {.online = 16, .allowed = 16}) {
  files["/proc/self/cgroup"] = groups;
  files["/proc/self/mountinfo"] = mounts;
  files.emplace("/proc/meminfo", "MemTotal:       16777216 kB\nMemFree: 1 kB\n");
  const std::shared_ptr<FileSystem> fs = MakeHeapFileSystem();
  for (const auto& [path, text] : files) EXPECT_TRUE(fs->WriteFileSynced(path, text).ok());
  return ReadContainerLimits(*fs, machine);
}

TEST(ContainerLimitsTest, CgroupV2GivesTheLowestLimitOnThePathToTheRoot) {
  const struct {
    const char* what;
    const char* groups;
    Files files;
    ContainerLimits want;
  } rows[] = {
      {"no files", "0::/\n", {}, {}},
      {"no limits", "0::/\n", {{"/cg/memory.max", "max\n"}, {"/cg/cpu.max", "max 100000\n"}}, {}},
      {"a cgroup namespace",
       "0::/\n",
       {{"/cg/memory.max", "1048576\n"}, {"/cg/cpu.max", "150000 100000\n"}},
       {kMiB, false, 2}},
      {"memory.high",
       "0::/\n",
       {{"/cg/memory.max", "2097152\n"}, {"/cg/memory.high", "1048576\n"}},
       {kMiB}},
      {"a lower limit above",
       "0::/a/b:c\n",
       {{"/cg/a/b:c/memory.max", "2097152\n"},
        {"/cg/a/memory.max", "1048576\n"},
        {"/cg/a/b:c/cpu.max", "400000 100000\n"},
        {"/cg/cpu.max", "1000 100000\n"}},
       {kMiB, false, 1}},
      {"a limit only above", "0::/a/b\n", {{"/cg/a/memory.max", "1048576\n"}}, {kMiB, true}},
      {"another group's limit", "0::/a\n", {{"/cg/b/memory.max", "1048576\n"}}, {}},
      {"a group outside the namespace", "0::/../a\n", {{"/cg/memory.max", "1048576\n"}}, {}},
      {"limits of the machine's size",
       "0::/\n",
       {{"/cg/memory.max", "17179869184\n"}, {"/cg/cpu.max", "1600000 100000\n"}},
       {}},
      {"nonsense", "0::/\n", {{"/cg/memory.max", "much"}, {"/cg/cpu.max", "1000 0"}}, {}},
      {"no groups", "nonsense", {{"/cg/memory.max", "1048576\n"}}, {}}};
  for (const auto& row : rows)
    EXPECT_EQ(LimitsOf(row.groups, kV2Mount, row.files), row.want) << row.what;
}

TEST(ContainerLimitsTest, CgroupV1HasAHierarchyForEachController) {
  const struct {
    const char* what;
    Files files;
    ContainerLimits want;
  } rows[] = {{"limits",
               {{"/mem/memory.limit_in_bytes", "1048576\n"},
                {"/cpu/cpu.cfs_quota_us", "300000\n"},
                {"/cpu/cpu.cfs_period_us", "100000\n"}},
               {kMiB, false, 3}},
              {"no limits",
               {{"/mem/memory.limit_in_bytes", kV1Unlimited},
                {"/cpu/cpu.cfs_quota_us", "-1\n"},
                {"/cpu/cpu.cfs_period_us", "100000\n"}},
               {}},
              {"no limit and no size of the machine",
               {{"/mem/memory.limit_in_bytes", kV1Unlimited}, {"/proc/meminfo", ""}},
               {}},
              {"a limit of a hidden group",
               {{"/mem/memory.limit_in_bytes", kV1Unlimited},
                {"/mem/memory.stat", "cache 7\nhierarchical_memory_limit 1048576\n"}},
               {kMiB, true}},
              {"the unused hierarchy of v2", {{"/cg/memory.max", "1048576\n"}}, {}}};
  for (const auto& row : rows) {
    EXPECT_EQ(LimitsOf(kV1Groups, std::string(kV2Mount) + kV1Mounts, row.files), row.want)
        << row.what;
  }
}

TEST(ContainerLimitsTest, TheMountIsFoundAmongManyAndItsPathsAreDecoded) {
  std::string mounts = "40 20 0:26 /a\\134x2 /other rw - cgroup2 none rw\n";
  while (mounts.size() < 50'000) mounts += "21 20 8:1 / /mnt rw - ext4 /dev/sda1 rw\n";
  mounts += "41 20 0:26 /a\\134x2db /my\\040groups rw - cgroup2 none rw\n";
  const Files files = {{"/my groups/c/memory.max", "2097152\n"}, {"/other/memory.max", "4096\n"}};
  EXPECT_EQ(LimitsOf("0::/a\\x2db/c\n", mounts, files).memory_bytes, 2 * kMiB);
}

TEST(ContainerLimitsTest, TheLowerOfQuotaAndAffinityCounts) {
  const Files quota = {{"/cg/cpu.max", "400000 100000\n"}};
  EXPECT_EQ(LimitsOf("0::/\n", kV2Mount, quota, {.online = 16, .allowed = 2}).processors, 2u);
  EXPECT_EQ(LimitsOf("0::/\n", kV2Mount, quota, {.online = 16, .allowed = 8}).processors, 4u);
  EXPECT_EQ(LimitsOf("", "", {}, {.online = 16, .allowed = 8}).processors, 8u);
  EXPECT_EQ(LimitsOf("", "", {}, {.online = 1, .allowed = 1}).processors, std::nullopt);
}

// Returns the options whose defaults the limits change.
std::string ChangedDefaults(const ContainerLimits& limits) {
  const Settings settings = DefaultSettings(limits);
  std::string text;
  for (const service::Setting& option : service::AllSettings()) {
    if (option.Get(settings) != option.Get({}))
      text += std::string(option.name) + "=" + option.Get(settings) + " ";
  }
  return text;
}

TEST(ContainerLimitsTest, TheDefaultsFollowTheLimits) {
  EXPECT_EQ(ChangedDefaults({}), "");
  EXPECT_EQ(ChangedDefaults({1}), "memory=4mb client-memory=4mb connection-window=1mb ");
  EXPECT_EQ(ChangedDefaults({256 * kMiB}),
            "memory=64mb client-memory=64mb connection-window=16mb ");
  EXPECT_EQ(ChangedDefaults({2'000'000'000}), "memory=476mb client-memory=476mb ");
  EXPECT_EQ(ChangedDefaults({8192 * kMiB}), "memory=2gb ");
  EXPECT_EQ(ChangedDefaults({8192 * kMiB, true}), "") << "a shared limit raises nothing";
  EXPECT_EQ(ChangedDefaults({512 * kMiB, true}), "memory=128mb client-memory=128mb ");
  EXPECT_EQ(ChangedDefaults({.processors = 1}), "read-threads=4 ");
  EXPECT_EQ(ChangedDefaults({.processors = 64}), "");
}

TEST(ContainerLimitsTest, TheDefaultsFitEveryLimitFrom128MiB) {
  for (std::uint64_t bytes = 128 * kMiB; bytes < std::uint64_t{1} << 50; bytes += bytes / 7) {
    const ContainerLimits limits = {bytes, false, 1};
    Settings settings = DefaultSettings(limits);
    EXPECT_THAT(ContainerWarnings(settings, limits), IsEmpty()) << bytes;
    for (const service::Setting& option : service::AllSettings())
      EXPECT_TRUE(option.Set(settings, option.Get(settings)).ok()) << option.name << " " << bytes;
  }
}

TEST(ContainerLimitsTest, OptionsAboveALimitGetAWarning) {
  const ContainerLimits limits = {1024 * kMiB, false, 2};
  Settings settings = {
      .memory = 704 * kMiB, .compaction_threads = 2, .reactors = 2, .client_memory = 256 * kMiB};
  EXPECT_THAT(ContainerWarnings(settings, limits), IsEmpty());
  settings.memory.Add();
  settings.reactors.Add();
  settings.compaction_threads.Add();
  EXPECT_THAT(ContainerWarnings(settings, limits),
              ElementsAre(HasSubstr("exceed the container's memory limit"),
                          HasSubstr("reactors is 3, but the container may use only 2 processors"),
                          HasSubstr("compaction-threads is 3")));
  EXPECT_THAT(ContainerWarnings(settings, {}), IsEmpty());
  EXPECT_THAT(DescribeLimits(settings, limits), HasSubstr("of memory and 2 processors: memory="));
  EXPECT_EQ(DescribeLimits(settings, {}), "");
}

}  // namespace
}  // namespace beachdb::server::container_limits_test
