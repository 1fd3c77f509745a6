// Keeps a growing snapshot file from taking the free space that the database needs. The file may
// use all but the wanted reserve. So that a small volume gets snapshots too, it may also take half
// of the space that was free at its start if that leaves the needed reserve, and a sixteenth in any
// case.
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
  struct Reserve {
    std::uint64_t wanted_bytes = 0;
    std::uint64_t needed_bytes = 0;  // Below it, the server would soon refuse some writes.
  };

  // The save later makes `copies` copies of the file on the same disk.
  SpaceGuard(service::Service& service, std::string file_directory, std::uint64_t copies,
             Reserve reserve);

  // Returns kNoSpace if the save must end instead of writing `bytes` more.
  Status Admit(std::uint64_t bytes);

 private:
  struct Disk {
    std::string directory;
    std::uint64_t copies = 0;
    std::optional<std::uint64_t> free_bytes_min = std::nullopt;  // set by the first measurement
  };

  service::Service& service_;
  const Reserve reserve_;
  std::vector<Disk> disks_;
  std::uint64_t file_bytes_ = 0;
  // The next measurement comes after this many bytes, or at this monotonic time.
  std::uint64_t unmeasured_bytes_left_ = 0;
  std::uint64_t measure_at_ = 0;
};

}  // namespace beachdb::server
