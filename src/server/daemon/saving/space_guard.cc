#include "daemon/saving/space_guard.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"

namespace beachdb::server {

SpaceGuard::SpaceGuard(service::Service& service, std::string file_directory,
                       std::uint64_t reserve_bytes)
    : service_(service),
      reserve_bytes_(reserve_bytes),
      disks_{{std::move(file_directory)}, {service.shard().directory}} {}

Status SpaceGuard::Admit(std::uint64_t bytes) {
  const std::uint64_t now = service_.clock.MonotonicNanos();
  if (bytes <= unmeasured_bytes_left_ && now < measure_at_) {
    unmeasured_bytes_left_ -= bytes;
    return OkStatus();
  }
  measure_at_ = now + 100 * service::kMillisecond;
  unmeasured_bytes_left_ = 1u << 20;
  for (Disk& disk : disks_) {
    ASSIGN_OR_RETURN(const std::uint64_t free_bytes,
                     service_.environment.file_system().FreeSpace(disk.directory));
    if (!disk.free_bytes_min)
      disk.free_bytes_min = std::min(reserve_bytes_, free_bytes - free_bytes / 16);
    if (free_bytes < *disk.free_bytes_min + bytes) {
      return Error(
          Code::kNoSpace,
          fmt::format("the disk of {} has only {} free, and the database keeps up to {} "
                      "for its writes: free disk space, or use `redis-cli --rdb`",
                      disk.directory, FormatBytes(free_bytes), FormatBytes(reserve_bytes_)));
    }
    unmeasured_bytes_left_ =
        std::min(unmeasured_bytes_left_, free_bytes - *disk.free_bytes_min - bytes);
  }
  return OkStatus();
}

}  // namespace beachdb::server
