#include "daemon/container_limits.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/strings.h"
#include "text/numbers.h"

namespace beachdb::server {
namespace {

using CgroupLimit = std::optional<std::uint64_t>;

// The memory that the server needs besides the options memory and client-memory.
constexpr std::uint64_t kProgramMemoryBytes = 64u << 20;

// Returns the contents of a file, or an empty string if it cannot be read. FileSystem::ReadFile
// does not work here, because the kernel reports no size for these files.
std::string ReadKernelFile(FileSystem& fs, const std::string& path) {
  constexpr std::size_t kPieceBytes = 16u << 10;
  const Result<std::unique_ptr<File>> file = fs.Open(path, OpenMode::kRead);
  if (!file.ok()) return "";
  std::string text;
  for (std::size_t size = 0; size == text.size(); size += kPieceBytes) {
    text.resize(size + kPieceBytes);
    const Result<std::size_t> read = (*file)->ReadAt(size, std::span<char>(text).subspan(size));
    if (!read.ok()) return "";
    text.resize(size + *read);
  }
  return text;
}

std::vector<std::string> SplitKernelText(std::string_view text, char separator) {
  std::vector<std::string> parts;
  for (std::size_t at = 0; at <= text.size(); at += parts.back().size() + 1)
    parts.emplace_back(text.substr(at, text.find(separator, at) - at));
  return parts;
}

// Returns the positive number that follows the first `label` and any spaces. Returns nullopt for
// anything else, such as "max" and "-1", which the kernel uses for an absent limit.
CgroupLimit KernelNumber(std::string_view text, std::string_view label = "") {
  const std::size_t at = text.find(label);
  if (at == std::string_view::npos) return std::nullopt;
  text.remove_prefix(std::min(text.find_first_not_of(' ', at + label.size()), text.size()));
  const std::uint64_t number = TakeLeadingNumber<std::uint64_t>(text).value_or(0);
  return number > 0 ? CgroupLimit(number) : std::nullopt;
}

CgroupLimit LowerLimit(CgroupLimit a, CgroupLimit b) { return !a || (b && *b < *a) ? b : a; }

// Decodes a path in /proc/self/mountinfo, which writes a space as \040 and a backslash as \134.
std::string DecodeMountPath(std::string_view field) {
  std::string path;
  while (!field.empty()) {
    int byte = static_cast<unsigned char>(field.front());
    const bool is_escape =
        byte == '\\' && field.size() >= 4 &&
        std::from_chars(field.data() + 1, field.data() + 4, byte, 8).ec == std::errc();
    path += static_cast<char>(byte);
    field.remove_prefix(is_escape ? 4 : 1);
  }
  return path;
}

bool ListsController(std::string_view list, std::string_view controller) {
  return std::ranges::count(SplitKernelText(list, ','), controller) > 0;
}

// Returns the path of the process's group from /proc/self/cgroup, whose lines have the form
// ID:CONTROLLERS:PATH. The line of cgroup v2 has no controllers.
std::optional<std::string> CgroupPath(std::string_view memberships, std::string_view controller) {
  for (const std::string& line : SplitKernelText(memberships, '\n')) {
    const std::vector<std::string> fields = SplitKernelText(line, ':');
    if (fields.size() >= 3 && ListsController(fields[1], controller))
      return line.substr(fields[0].size() + fields[1].size() + 2);
  }
  return std::nullopt;
}

// Returns the folder of the group `path`, followed by those of the groups above it, in a mount that
// shows the group `root` at `mount_point`. Returns none if the mount does not show that group.
std::vector<std::string> CgroupFoldersInMount(std::string path, std::string root,
                                              const std::string& mount_point) {
  if (!root.ends_with('/')) root += '/';
  if (!path.ends_with('/')) path += '/';
  if (!path.starts_with(root)) return {};
  std::vector<std::string> folders = {mount_point + "/"};
  for (const std::string& name : SplitKernelText(path.substr(root.size()), '/')) {
    if (name == "..") return {};  // The group is outside the process's cgroup namespace.
    if (!name.empty()) folders.push_back(folders.back() + name + "/");
  }
  std::ranges::reverse(folders);
  return folders;
}

// Returns the folders of the process's group and of the visible groups above it, each with a final
// slash. A controller belongs to cgroup v2 unless a hierarchy of v1 has it.
std::vector<std::string> CgroupFolders(FileSystem& fs, std::string_view controller) {
  const std::string memberships = ReadKernelFile(fs, "/proc/self/cgroup");
  const std::optional<std::string> v1_path = CgroupPath(memberships, controller);
  const std::optional<std::string> path = v1_path ? v1_path : CgroupPath(memberships, "");
  if (!path) return {};
  std::vector<std::string> longest;
  const std::string mounts = ReadKernelFile(fs, "/proc/self/mountinfo");
  for (const std::string& line : SplitKernelText(mounts, '\n')) {
    // A line has the form: ID PARENT DEVICE ROOT MOUNT_POINT ... - TYPE SOURCE OPTIONS
    const std::vector<std::string> fields = SplitKernelText(line, ' ');
    if (fields.size() < 10) continue;
    const std::string& type = fields[fields.size() - 3];
    const bool matches = v1_path ? type == "cgroup" && ListsController(fields.back(), controller)
                                 : type == "cgroup2";
    if (!matches) continue;
    std::vector<std::string> folders =
        CgroupFoldersInMount(*path, DecodeMountPath(fields[3]), DecodeMountPath(fields[4]));
    if (folders.size() > longest.size()) longest = std::move(folders);
  }
  return longest;
}

void ReadCgroupMemory(FileSystem& fs, ContainerLimits& limits) {
  // cgroup v1 shows an absent limit as a number near 2^63, which is above this fallback too.
  const std::uint64_t machine_kib =
      KernelNumber(ReadKernelFile(fs, "/proc/meminfo"), "MemTotal:").value_or(1ull << 50);
  const auto read = [&](const std::string& path, std::string_view label) {
    const CgroupLimit bytes = KernelNumber(ReadKernelFile(fs, path), label);
    return bytes && *bytes / 1024 < machine_kib ? bytes : std::nullopt;
  };
  const std::vector<std::string> folders = CgroupFolders(fs, "memory");
  CgroupLimit own;
  for (const std::string& folder : folders) {
    // Above memory.high the kernel does not kill the process, but nearly stops it.
    for (const char* name : {"memory.max", "memory.high", "memory.limit_in_bytes"})
      limits.memory_bytes = LowerLimit(limits.memory_bytes, read(folder + name, ""));
    if (folder == folders.front()) own = limits.memory_bytes;
    // cgroup v1 also reports the limit of the groups that the mount does not show.
    limits.memory_bytes =
        LowerLimit(limits.memory_bytes, read(folder + "memory.stat", "hierarchical_memory_limit"));
  }
  limits.memory_is_shared = limits.memory_bytes && !own;
}

CgroupLimit ReadCgroupProcessors(FileSystem& fs) {
  const auto rounded_up = [](CgroupLimit quota, CgroupLimit period) {
    return quota && period ? CgroupLimit((*quota - 1) / *period + 1) : std::nullopt;
  };
  CgroupLimit lowest;
  for (const std::string& folder : CgroupFolders(fs, "cpu")) {
    const std::string v2 = ReadKernelFile(fs, folder + "cpu.max");  // "QUOTA PERIOD"
    const std::string v1_quota = ReadKernelFile(fs, folder + "cpu.cfs_quota_us");
    const std::string v1_period = ReadKernelFile(fs, folder + "cpu.cfs_period_us");
    lowest = LowerLimit(lowest, rounded_up(KernelNumber(v2), KernelNumber(v2, " ")));
    lowest = LowerLimit(lowest, rounded_up(KernelNumber(v1_quota), KernelNumber(v1_period)));
  }
  return lowest;
}

}  // namespace

ContainerLimits ReadContainerLimits(FileSystem& fs, ProcessorCounts machine) {
  ContainerLimits limits;
  ReadCgroupMemory(fs, limits);
  const std::uint64_t processors =
      std::min(ReadCgroupProcessors(fs).value_or(machine.allowed), machine.allowed);
  if (processors < machine.online) limits.processors = processors;
  return limits;
}

service::Settings DefaultSettings(const ContainerLimits& limits) {
  service::Settings settings;
  const auto lower = [](service::RelaxedAtomic& option, std::uint64_t value) {
    option = std::min<std::uint64_t>(option, value);
  };
  if (limits.memory_bytes) {
    // The other half of the limit is for the program and for the page cache, which counts too.
    const std::uint64_t quarter_mib = (*limits.memory_bytes / 4) >> 20;
    const std::uint64_t quarter = std::clamp<std::uint64_t>(quarter_mib, 4, 1u << 24) << 20;
    if (!limits.memory_is_shared || quarter < settings.memory) settings.memory = quarter;
    lower(settings.client_memory, quarter);
    lower(settings.connection_window, settings.client_memory / 4);
  }
  // These threads mostly wait for the disk, so there are several for each processor.
  if (limits.processors) lower(settings.read_threads, 4 * *limits.processors);
  return settings;
}

std::vector<std::string> ContainerWarnings(const service::Settings& settings,
                                           const ContainerLimits& limits) {
  std::vector<std::string> warnings;
  const std::uint64_t needed = settings.memory + settings.client_memory + kProgramMemoryBytes;
  if (limits.memory_bytes && needed > *limits.memory_bytes) {
    warnings.push_back(fmt::format(
        "memory ({}), client-memory ({}) and the program itself ({}) exceed the container's "
        "memory limit of {}, so the kernel may kill the server: lower them or raise the limit",
        FormatBytes(settings.memory), FormatBytes(settings.client_memory),
        FormatBytes(kProgramMemoryBytes), FormatBytes(*limits.memory_bytes)));
  }
  const auto check_threads = [&](const char* name, std::uint64_t threads) {
    if (!limits.processors || threads <= *limits.processors) return;
    warnings.push_back(fmt::format(
        "{} is {}, but the container may use only {}: lower the option or raise the limit", name,
        threads, Counted(*limits.processors, "processor")));
  };
  check_threads("reactors", settings.reactors);
  check_threads("compaction-threads", settings.compaction_threads);
  return warnings;
}

std::string DescribeLimits(const service::Settings& settings, const ContainerLimits& limits) {
  std::string text;
  if (limits.memory_bytes) text = FormatBytes(*limits.memory_bytes) + " of memory";
  if (limits.processors)
    text += (text.empty() ? "" : " and ") + Counted(*limits.processors, "processor");
  if (text.empty()) return text;
  text = "the container may use " + text + ":";
  for (const char* name : {"memory", "client-memory", "reactors", "read-threads"})
    text += fmt::format(" {}={}", name, (*service::FindSetting(name))->Get(settings));
  return text;
}

}  // namespace beachdb::server
