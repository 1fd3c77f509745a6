// Keeps the option archive-keep in the archive, so that it outlasts restarts, failovers and
// restores. "The stored archive-keep" in docs/internals/formats/archive.md states the rules.
//
// The file ARCHIVE_KEEP in the data directory remembers the flag that the node has last acted on,
// the latest value that it knows, and whether the archive still lacks that value. A change
// therefore takes effect on this node, and survives its restart, even while the store is
// unreachable or full.
//
// Thread safety: thread-safe, but only one thread at a time may call Step.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "archive/claims.h"
#include "archive/names.h"
#include "base/logger.h"
#include "base/mutex.h"
#include "beachdb/result.h"
#include "io/environment.h"
#include "objects/object_store.h"

namespace beachdb::archive {

// Times are in nanoseconds.
struct KeepStatus {
  std::uint64_t in_force = 0;
  std::uint64_t configured = 0;  // the flag, or else the default
  bool is_unstored = false;      // The archive lacks the value in force.
  bool awaits_voters = false;    // The flag is shorter, and applies once all voters have it.
  bool awaits_flags = false;  // Nothing is stored or expires until all voters have reported a flag.
};

class StoredKeep {
 public:
  struct Options {
    std::string directory;  // the node's data directory
    std::uint64_t default_nanos = 0;
    std::optional<std::uint64_t> flag = {};  // from the command line, the environment or a file
    ClusterReader cluster = {};
    // Every member of a sharded cluster may lead a shard, so it counts as a voter.
    std::function<bool()> is_sharded = [] { return false; };
  };

  // The references must outlive the object.
  StoredKeep(Environment& environment, const Logger& logger, Options options);

  // Reads the file. It must succeed before any function but AddClaims and status is called.
  Status Open() EXCLUDES(file_mu_, mu_);
  // These functions write the file before they return. If that fails, Step tries again.
  void Set(std::uint64_t nanos) EXCLUDES(file_mu_, mu_);
  void SetFlag(std::optional<std::uint64_t> flag) EXCLUDES(file_mu_, mu_);

  // Reads and updates the archive's value, but sends no request unless something has changed.
  // `timeline` is 0 while the node must not use the archive.
  Status Step(objects::ObjectStore& store, std::uint64_t timeline) EXCLUDES(file_mu_, mu_);
  // Returns the time that a round of pruning must keep. It always reads the archive, because
  // another node may have stored a longer time. The result is UINT64_MAX while no time is stored
  // and the flag of a voter is unknown.
  Result<std::uint64_t> ReadForPruning(objects::ObjectStore& store, std::uint64_t timeline)
      EXCLUDES(mu_);

  KeepStatus status() const EXCLUDES(mu_);
  void AddClaims(std::vector<std::string>& claims) const EXCLUDES(mu_);

 private:
  // Holds the contents of the file. 0 stands for a value that is absent.
  struct Memory {
    std::uint64_t flag = 0;
    std::uint64_t nanos = 0;
    std::uint64_t set_ms = 0;  // when `nanos` was set, while the archive lacks it

    friend bool operator==(const Memory&, const Memory&) = default;
  };
  // Holds what the archive has stored.
  struct Stored {
    std::optional<KeepEntry> own;
    std::uint64_t inherited_nanos = 0;  // the longest value of the other timelines
    std::uint64_t latest_nanos = 0;     // the one of their values that was set last
  };
  // Holds what the other members claim. The flags are those of the voters.
  struct Peers {
    bool has_all_flags = true;
    std::uint64_t shortest_flag = UINT64_MAX;
    std::uint64_t longest_flag = 0;
    std::uint64_t newest_entry = 0;
    std::uint64_t longest_unstored = 0;
  };

  static Result<Stored> Read(objects::ObjectStore& store, std::uint64_t timeline);
  Peers AskPeers() const;
  std::uint64_t NowMs() const { return environment_.clock().WallMicros() / 1000; }
  std::uint64_t Configured() const REQUIRES(mu_) { return flag_ != 0 ? flag_ : default_nanos_; }
  // Returns the time that a change on this node asks for while the archive lacks it, or 0.
  std::uint64_t Unstored() const REQUIRES(mu_);
  bool AllVotersHaveFlag(const Peers& peers) const REQUIRES(mu_);
  // Returns whether this node's unstored value replaces that of the archive.
  bool Overrides(const Stored& stored) const REQUIRES(mu_);
  // Returns the value in force, or 0 if only the flags are known.
  std::uint64_t Resolve(const Stored& stored) const REQUIRES(mu_);
  // Turns a changed flag into a change of the value, unless it must wait for other voters.
  void ApplyFlag(const Peers& peers) REQUIRES(mu_);
  Status Exchange(objects::ObjectStore& store, std::uint64_t timeline, const Peers& peers)
      EXCLUDES(file_mu_, mu_);
  // Writes the file if it differs, and logs the first of consecutive failures.
  void Save() EXCLUDES(file_mu_, mu_);

  Environment& environment_;
  const Logger& logger_;
  const std::string directory_;
  const std::uint64_t default_nanos_;
  const ClusterReader cluster_;
  const std::function<bool()> is_sharded_;

  Mutex file_mu_;
  // This view follows a rename of the directory. It is null before Open.
  std::shared_ptr<FileSystem> view_ GUARDED_BY(file_mu_);
  std::optional<Memory> saved_ GUARDED_BY(file_mu_);
  bool save_fails_ GUARDED_BY(file_mu_) = false;

  mutable Mutex mu_;  // It is never held during I/O.
  bool awaits_flags_ GUARDED_BY(mu_) = false;
  std::uint64_t flag_ GUARDED_BY(mu_);
  Memory memory_ GUARDED_BY(mu_);
  std::uint64_t read_timeline_ GUARDED_BY(mu_) = 0;  // is 0 while the archive must be read again
  std::uint64_t entry_number_ GUARDED_BY(mu_) = 0;   // of the archive's entry, when last read
  std::uint64_t peers_entry_ GUARDED_BY(mu_) = 0;    // Peers::newest_entry at that time
};

}  // namespace beachdb::archive
