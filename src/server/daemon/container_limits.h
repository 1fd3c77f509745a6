// Finds the limits that a container or a systemd unit sets with control groups (cgroup v1 and v2),
// and derives the defaults of the options from them. docs/operations/containers.md states the
// rules.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "io/file_system.h"
#include "service/settings.h"

namespace beachdb::server {

struct ContainerLimits {
  // The lowest memory limit of the process's group and of the groups above it.
  std::optional<std::uint64_t> memory_bytes = {};
  // True if only a group above has a memory limit. Other processes then count towards that limit.
  bool memory_is_shared = false;
  // The number of processors that the process can keep busy. A fractional quota is rounded up.
  std::optional<std::uint64_t> processors = {};

  friend bool operator==(const ContainerLimits&, const ContainerLimits&) = default;
};

// The number of processors that the machine has, and the number in the process's affinity mask.
struct ProcessorCounts {
  std::uint64_t online = 1;
  std::uint64_t allowed = 1;
};

// Returns the limits of this process, from /proc and the cgroup file systems in `fs`. A limit that
// is not below the machine's own size is no limit. Neither is one whose file cannot be read, since
// many systems lack these files or hide them.
ContainerLimits ReadContainerLimits(FileSystem& fs, ProcessorCounts machine);

// Returns the default settings. Without any limit, they equal those of struct Settings.
service::Settings DefaultSettings(const ContainerLimits& limits);

// Returns a warning for each limit that `settings` exceed.
std::vector<std::string> ContainerWarnings(const service::Settings& settings,
                                           const ContainerLimits& limits);

// Returns a line for the log with the limits and the options that follow them, or an empty string
// if there is no limit.
std::string DescribeLimits(const service::Settings& settings, const ContainerLimits& limits);

}  // namespace beachdb::server
