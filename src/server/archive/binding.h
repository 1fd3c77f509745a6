// Ties a data directory to the archive that it writes. The archiving stops, until the operator asks
// for a base, in these cases:
//
//   1. The archive is a directory that no longer has the timeline, as when its volume is not
//   mounted.
//   2. The node of a cluster runs from a copy of its directory, and the archive has the timeline of
//      the original. The node continues if another member writes that archive, because the
//      directory has then only been moved.
//
// A node that has not archived yet takes both facts from the other members. The evidence is in the
// file ARCHIVE, which docs/internals/formats/timeline.md specifies.
//
// Thread safety: thread-safe. All archivers of a node share one object.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "archive/catalog.h"
#include "archive/claims.h"
#include "base/logger.h"
#include "base/mutex.h"
#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb::archive {

// Holds the contents of the file ARCHIVE.
struct BindingRecord {
  std::uint64_t place = 0;  // the hash of the archive's address
  std::uint64_t timeline = 0;
  std::uint64_t inode = 0;  // of the file itself
  bool was_copied = false;  // The directory may use no other archive that has its timeline.

  friend bool operator==(const BindingRecord&, const BindingRecord&) = default;
};

inline constexpr std::string_view kBindingFileName = "ARCHIVE";
std::string EncodeBindingRecord(const BindingRecord& record);
// Returns nullopt if the line is damaged.
std::optional<BindingRecord> DecodeBindingRecord(std::string_view line);

class ArchiveBinding {
 public:
  // `directory` is the node's data directory. The references must outlive the object.
  ArchiveBinding(FileSystem& fs, std::string directory, ClusterReader cluster,
                 const Logger& logger);

  // Reads the file. `url` is the address of the store.
  Status Open(std::string_view url) EXCLUDES(mu_);
  // Returns whether Admit may be called. A new node first waits for the report of its leader.
  bool is_ready() const EXCLUDES(mu_);
  // Returns an error, with its remedy, if the node must not write to the log of `catalog`.
  Status Admit(const LogCatalog& catalog, bool is_directory) EXCLUDES(file_mu_, mu_);
  // Records that the archive has a description of the timeline.
  void Confirm(std::uint64_t timeline) EXCLUDES(file_mu_, mu_);
  // Lets a stopped archive continue, and does nothing otherwise.
  void Override() EXCLUDES(mu_);

  bool is_stopped() const EXCLUDES(mu_);
  // Returns the node's timeline if the archive is known to be its own, and otherwise 0.
  std::uint64_t WritableTimeline() const EXCLUDES(mu_);
  void AddClaims(std::vector<std::string>& claims) const EXCLUDES(mu_);

 private:
  struct State {
    // Returns whether the directory is a copy that has no right to this archive's timeline.
    bool is_copy() const { return record && record->was_copied && (is_moved || !is_same_place()); }
    bool is_same_place() const { return record && record->place == place; }

    bool is_open = false;
    std::uint64_t place = 0;
    std::optional<BindingRecord> record;
    bool is_moved = false;       // The file has another inode than the one that it names.
    std::uint64_t admitted = 0;  // the timeline of the latest successful Admit
    bool is_confirmed = false;
    bool is_stopped = false;
    bool is_overridden = false;
  };
  // Holds what the other live members claim.
  struct Peers {
    bool one_writes = false;  // to this archive
    bool one_is_copy = false;
  };

  State state() const EXCLUDES(mu_);
  Peers AskPeers(std::uint64_t place) const;
  Status Check(const LogCatalog& catalog, bool is_directory) EXCLUDES(file_mu_, mu_);
  // Replaces the file if it differs. A failure is only logged, because the archive still works.
  void Store(BindingRecord record) EXCLUDES(file_mu_, mu_);
  Status WriteFile(BindingRecord record) const;

  FileSystem& fs_;
  const std::string directory_;
  const ClusterReader cluster_;
  const Logger& logger_;
  Mutex file_mu_;
  mutable Mutex mu_;  // It is never held during I/O.
  State state_ GUARDED_BY(mu_);
};

}  // namespace beachdb::archive
