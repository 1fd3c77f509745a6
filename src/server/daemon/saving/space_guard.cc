#include "daemon/saving/space_guard.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"

namespace beachdb::server {

SpaceGuard::SpaceGuard(service::Service& service, std::string file_directory, std::uint64_t copies,
                       Reserve reserve)
    : service_(service),
      reserve_(reserve),
      disks_{{std::move(file_directory), copies}, {service.shard().directory}} {}

Status SpaceGuard::Admit(std::uint64_t bytes) {
  file_bytes_ += bytes;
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
    if (!disk.free_bytes_min) {
      disk.free_bytes_min = std::min({reserve_.wanted_bytes, free_bytes - free_bytes / 16,
                                      std::max(reserve_.needed_bytes, free_bytes / 2)});
    }
    const std::uint64_t needed = *disk.free_bytes_min + bytes + disk.copies * file_bytes_;
    if (free_bytes < needed) {
      return Error(
          Code::kNoSpace,
          fmt::format("the rest of the file does not fit on the disk of {}, which has {} "
                      "free, because the database keeps {} for its writes: free disk "
                      "space, or use `redis-cli --rdb`",
                      disk.directory, FormatBytes(free_bytes), FormatBytes(*disk.free_bytes_min)));
    }
    unmeasured_bytes_left_ =
        std::min(unmeasured_bytes_left_, (free_bytes - needed) / (1 + disk.copies));
  }
  return OkStatus();
}

}  // namespace beachdb::server
