// Keeps a growing snapshot file from taking the free space that the database needs. The file may
// use all but the reserve. A small file may go below the reserve, by at most a sixteenth of the
// space that was free at its start, so that a small volume gets snapshots too.
//
// The database's own disk is watched as well, because an export keeps overwritten data on it.
// Thread safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "service/service.h"

namespace beachdb::server {

class SpaceGuard {
 public:
  SpaceGuard(service::Service& service, std::string file_directory, std::uint64_t reserve_bytes);

  // Returns kNoSpace if the save must end instead of writing `bytes` more.
  Status Admit(std::uint64_t bytes);

 private:
  struct Disk {
    std::string directory;
    std::optional<std::uint64_t> free_bytes_min = std::nullopt;  // set by the first measurement
  };

  service::Service& service_;
  const std::uint64_t reserve_bytes_;
  std::vector<Disk> disks_;
  // The next measurement comes after this many bytes, or at this monotonic time.
  std::uint64_t unmeasured_bytes_left_ = 0;
  std::uint64_t measure_at_ = 0;
};

}  // namespace beachdb::server
