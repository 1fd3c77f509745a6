#include "daemon/startup/running_redis.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <system_error>

#include <fmt/format.h>

#include "io/file_system.h"
#include "predecessor/fingerprint.h"
#include "predecessor/redis_files.h"

namespace beachdb::server {
namespace {

std::string FindByPidFile(const service::Settings& settings) {
  std::error_code unknown;
  if (!std::filesystem::is_regular_file(settings.pid_file, unknown)) return "";
  std::uint64_t pid = 0;
  std::ifstream(settings.pid_file) >> pid;
  const std::filesystem::path process = fmt::format("/proc/{}", pid);
  std::string name;
  std::ifstream(process / "comm") >> name;
  if (name != "redis-server" && name != "valkey-server") return "";
  const auto is_same = [&](const char* link, const std::string& path) {
    return std::filesystem::equivalent(process / link, path, unknown);
  };
  // Process IDs repeat in a container, where this program has Redis's name too.
  if (is_same("exe", "/proc/self/exe")) return "";
  if (!is_same("cwd", settings.redis_dir) && !is_same("cwd", settings.dir)) return "";
  return fmt::format("{} names the running {} {}", settings.pid_file, name, pid);
}

// A network file system also refuses a lease for other reasons than a writer.
bool IsOnLocalFileSystem(int fd) {
  constexpr std::uint32_t kZfsMagic = 0x2fc12fc1;
  constexpr std::array<std::uint32_t, 7> kLocal = {
      EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC,       BTRFS_SUPER_MAGIC, F2FS_SUPER_MAGIC,
      TMPFS_MAGIC,      OVERLAYFS_SUPER_MAGIC, kZfsMagic};
  struct ::statfs status {};
  return ::fstatfs(fd, &status) == 0 &&
         std::ranges::count(kLocal, static_cast<std::uint32_t>(status.f_type)) > 0;
}

// Linux refuses a read lease while any process has the file open for writing, even one in another
// container.
bool IsOpenForWriting(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0) return false;
  // A writer that arrives during the lease causes a signal. Unlike SIGIO, this one is ignored.
  const bool is_open = IsOnLocalFileSystem(fd) && ::fcntl(fd, F_SETSIG, SIGURG) == 0 &&
                       ::fcntl(fd, F_SETLEASE, F_RDLCK) != 0 && errno == EAGAIN;
  ::close(fd);
  return is_open;
}

std::string FindByOpenLog(const service::Settings& settings) {
  const auto folder = predecessor::FindRedisFolder(PosixFileSystem(), settings);
  if (!folder.ok()) return "";
  for (const std::string& path : predecessor::ListAppendOnlyFiles(PosixFileSystem(), *folder)) {
    // Several servers may share the folder, if they differ in appendfilename.
    const bool is_own_log =
        path == folder->single_aof ||
        (path.starts_with(folder->aof_folder + "/" + settings.appendfilename + ".") &&
         path.ends_with(".incr.aof"));
    if (is_own_log && IsOpenForWriting(path))
      return path + " is open for writing, probably in a running Redis";
  }
  return "";
}

}  // namespace

std::string FindRunningRedis(const service::Settings& settings) {
  const std::string named = FindByPidFile(settings);
  // Only a server that starts like Redis replaces the append-only files.
  return named.empty() && settings.starts_like_redis ? FindByOpenLog(settings) : named;
}

}  // namespace beachdb::server
