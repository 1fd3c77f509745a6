// Ties a data directory to the archive that it writes. The archiving stops, until the operator
// forces a base, in these cases:
//
//   1. The archive is a directory that has lost the timeline, as when its volume is not mounted.
//   2. The node of a cluster runs from a copy of its directory, and the archive has the timeline of
//      the original. The node continues if another member writes that archive, because the
//      directory has then only been moved.
//
// A node that has not archived yet takes both facts from the other members. The evidence is in the
// file ARCHIVE, which docs/internals/formats/timeline.md specifies. The node also counts as stopped
// while one of its logs holds the writes of another database, or of a clone of this one.
//
// Thread safety: thread-safe. All archivers of a node share one object.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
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
  // The directory is a copy that has not continued the original's archive. It may use no other
  // archive that has its timeline.
  bool is_fork = false;

  friend bool operator==(const BindingRecord&, const BindingRecord&) = default;
};

inline constexpr std::string_view kBindingFileName = "ARCHIVE";
std::string EncodeBindingRecord(const BindingRecord& record);
// Returns nullopt if the line is damaged.
std::optional<BindingRecord> DecodeBindingRecord(std::string_view line);

class ArchiveBinding {
 public:
  // Says whose history a log ends with.
  enum class Head : std::uint8_t { kUnknown, kOwn, kForeign };

  // `directory` is the node's data directory. The references must outlive the object.
  ArchiveBinding(FileSystem& fs, std::string directory, ClusterReader cluster,
                 const Logger& logger);

  // Reads the file. `url` is the address of the store.
  Status Open(std::string_view url) EXCLUDES(mu_);
  // Returns whether Admit may be called. A new or copied node first waits for its leader's report.
  bool is_ready() const EXCLUDES(mu_);
  // Returns an error, with its remedy, if the node must not write to the log of `catalog`.
  Status Admit(const LogCatalog& catalog, bool is_directory) EXCLUDES(file_mu_, mu_);
  // Records that the archive has a description of the timeline.
  void Confirm(std::uint64_t timeline) EXCLUDES(file_mu_, mu_);
  // Records what the writer of a log has found. A writer that ends must report kUnknown.
  void NoteHead(LogId log, Head head) EXCLUDES(mu_);
  // Writes the file if an earlier attempt has failed. The archive works meanwhile.
  void Save() EXCLUDES(file_mu_, mu_);
  // Lets a stopped archive continue, and does nothing otherwise.
  void Override() EXCLUDES(mu_);

  bool is_stopped() const EXCLUDES(mu_);
  // Returns the node's timeline if the archive is known to be its own, and otherwise 0.
  std::uint64_t WritableTimeline() const EXCLUDES(mu_);
  void AddClaims(std::vector<std::string>& claims) const EXCLUDES(mu_);

 private:
  struct State {
    // Returns whether the directory is a copy that has no right to the record's timeline here.
    bool is_copy() const { return is_moved || (record && record->is_fork && !is_same_place()); }
    bool has_timeline(std::uint64_t timeline) const {
      return record && record->timeline == timeline;
    }
    bool is_stopped() const { return is_refused || !foreign_logs.empty(); }
    bool is_same_place() const { return record && record->place == place; }

    bool is_open = false;
    std::uint64_t place = 0;
    std::optional<BindingRecord> record;
    bool is_moved = false;       // The file has another inode than the one that it names.
    std::uint64_t admitted = 0;  // the timeline of the latest successful Admit
    bool is_unsaved = false;     // The file lacks the record.
    bool is_refused = false;     // by Admit
    bool is_overridden = false;
    bool is_confirmed = false;
    bool has_own_head = false;  // in any log, at any time
    std::set<LogId> foreign_logs = {};
  };
  // Holds what the other live members claim.
  struct Peers {
    bool one_writes = false;        // to this archive
    bool one_has_own_head = false;  // in this archive
    bool one_is_copy = false;       // of this timeline
  };

  State state() const EXCLUDES(mu_);
  Peers AskPeers(std::uint64_t place, std::uint64_t timeline) const;
  Status Check(const LogCatalog& catalog, bool is_directory) EXCLUDES(file_mu_, mu_);
  // Replaces the record, and saves it.
  void Store(BindingRecord record) EXCLUDES(file_mu_, mu_);
  Status WriteFile(BindingRecord record) const;

  FileSystem& fs_;
  std::shared_ptr<FileSystem> view_;  // follows a rename of the directory; is set by Open
  const std::string directory_;
  const ClusterReader cluster_;
  const Logger& logger_;
  Mutex file_mu_;
  bool save_fails_ GUARDED_BY(file_mu_) = false;
  mutable Mutex mu_;  // It is never held during I/O.
  State state_ GUARDED_BY(mu_);
};

}  // namespace beachdb::archive
