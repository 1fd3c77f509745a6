// The state of a server's continuous backup, for the status, the metrics and the inspector.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace beachdb {

// A node makes this claim (see ArchiveView::claims) while ArchiveStatus::is_stopped is true.
inline constexpr std::string_view kArchiveStoppedClaim = "archive-stopped";

// Times are milliseconds since 1970 by the system clock, and 0 means that there is none.
struct ArchiveStatus {
  std::string url;
  std::string problem;  // why the archive makes no progress, and the remedy; empty if it works
  // The archive's directory is missing, or the data directory is a copy. `problem` says which.
  bool is_stopped = false;
  std::string keep_notice = {};  // how archive-keep differs from its flag; empty if it does not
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
  // It also lets a stopped archive continue.
  virtual bool RequestCompleteBase() = 0;

  // Returns the words that tell the other members how this node uses the archive. They travel in
  // NodeReport::options, as names without a value. Any thread may call it, and it never waits.
  virtual std::vector<std::string> claims() const { return {}; }
  // These functions report a CONFIG SET of archive-keep, and its flag after a reload, in
  // nanoseconds. Any thread may call them. They wait for the disk, but not for the store.
  virtual void SetKeep(std::uint64_t /*nanos*/) {}
  virtual void SetKeepFlag(std::optional<std::uint64_t> /*nanos*/) {}
};

}  // namespace beachdb
