// The state of a server's continuous backup, for the status, the metrics and the inspector.
#pragma once

#include <cstdint>
#include <string>

namespace beachdb {

// Times are milliseconds since 1970 by the system clock, and 0 means that there is none.
struct ArchiveStatus {
  std::string url;
  std::string problem;  // why the archive makes no progress, and the remedy; empty if it works
  std::uint64_t timeline = 0;
  std::uint64_t position = 0;  // of the last archived batch
  // The time of the oldest write that a restore may lack, or 0 if it has all that this server has.
  std::uint64_t oldest_unarchived_ms = 0;
  // The latest range of time that can be restored without a gap.
  std::uint64_t restorable_from_ms = 0;
  std::uint64_t restorable_to_ms = 0;
  bool ends_in_gap = false;  // No later time can be restored until there is a new base.
  std::uint64_t last_base_ms = 0;
  bool uploads_base = false;
  // These fields count since the start of the process.
  std::uint64_t segments = 0;
  std::uint64_t bases = 0;
  std::uint64_t gaps = 0;
  std::uint64_t uploaded_bytes = 0;
  std::uint64_t requests = 0;
  std::uint64_t failures = 0;
};

class ArchiveView {
 public:
  virtual ~ArchiveView() = default;
  // Any thread may call this function, which never waits for the store or the disk.
  virtual ArchiveStatus status() const = 0;
  // Asks for a base that reuses no stored table, and returns false if the archive does not run. Any
  // thread may call it. The request ends with that base, or with the leadership of this server.
  virtual bool RequestCompleteBase() = 0;
};

}  // namespace beachdb
