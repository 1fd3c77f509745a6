// Computes the disk states that a power cut can leave. docs/internals/simulated-disk.md gives the
// source of each rule.
//
// A DiskHistory replays the journal of a run. For each file, it tracks the durable bytes and the
// pending (unsynced) writes, and it tracks directory changes in the same way. Cut starts from the
// durable state and chooses an outcome for each pending change, under these rules:
//
//   - Each sector holds the contents that it had at some moment since its last sync, independently
//     of other sectors and files. Bytes outside the pending writes never change.
//   - A file's size follows the same rule, independently of its contents. Bytes that were never
//     written read as zeros.
//   - The sector that was being written may be torn. The bytes that the write changes in it are
//     then old, new, zero or random.
//   - After a failed sync, the kernel considers the unsynced data clean. No later sync makes that
//     data durable unless it is written again.
//   - Each directory change (create, rename, link or remove) is atomic. If a change is lost, all
//     later changes to the same name are lost too. Journaling file systems preserve the order of
//     directory changes, but POSIX does not guarantee it, so both behaviours are simulated.
//
// This class is not thread-safe. The journal must outlive it and must not change in the meantime.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "sim/disk_journal.h"

namespace beachdb {

enum class DataFate : std::uint8_t {
  kLost,       // no unsynced data survives
  kKept,       // all unsynced data survives
  kSomeFiles,  // each file keeps either all or none of its unsynced data
  // Each 512-byte sector keeps the first N of its unsynced writes and loses the rest. N is chosen
  // at random for each sector.
  kSectors,
  // Each 4 KiB page keeps the first N of its unsynced writes and loses the rest. N is chosen at
  // random for each page.
  kPages,
  // One unsynced write is chosen at random and is torn, so only its first part reaches the disk.
  // The rest of its range keeps the old bytes. Earlier writes survive, and later writes are lost.
  kTornOld,
  // One unsynced write is torn, as with kTornOld. In addition, the sector where the write stopped
  // is damaged: the bytes that the write would have changed there become zeros.
  kTornZeros,
  // One unsynced write is torn, as with kTornOld. In addition, the sector where the write stopped
  // is damaged: the bytes that the write would have changed there become random.
  kTornNoise,
  kReordered,  // the last unsynced write survives, and each earlier one may be lost
};

enum class NameFate : std::uint8_t {
  kLost,
  kKept,
  kPrefix,  // the first N unsynced directory changes survive, for a random N
  kSubset,  // a random subset of the unsynced directory changes survives
};

struct CutPolicy {
  DataFate data = DataFate::kLost;
  NameFate names = NameFate::kLost;

  std::string ToString() const;  // Returns the names of the two settings, such as "sectors/prefix".
};

class DiskHistory {
 public:
  explicit DiskHistory(const DiskJournal& journal);

  // Replays the journal up to, but not including, the event at index `event`. `event` must not be
  // less than the current position.
  void AdvanceTo(std::size_t event);
  std::size_t position() const { return position_; }
  // Returns true if all changes replayed so far are durable. In that case, a power cut at this
  // point loses nothing, regardless of the CutPolicy.
  bool settled() const;

  DiskImage Cut(const CutPolicy& policy, std::uint64_t seed) const;
  // Returns the durable contents of the file that has the number `file` in the journal.
  const SparseBytes& Durable(std::uint32_t file) const { return files_.at(file).durable; }

 private:
  struct Pending {
    std::size_t event;
    // True if a sync of this write has failed. The write may have reached the disk, but later syncs
    // do not write it again.
    bool dropped;
  };
  struct FileState {
    SparseBytes durable;
    std::vector<Pending> pending;
  };
  // Maps each path to the number of its file, or to kDirectory if the path is a directory.
  using Names = std::map<std::string, std::uint32_t>;
  static constexpr std::uint32_t kDirectory = DiskEvent::kNoFile;

  const DiskEvent& At(std::size_t event) const { return journal_.events[event]; }
  void Apply(std::size_t index);
  void EndSync(const DiskEvent& begin, std::size_t begun_at);
  static void ApplyData(SparseBytes& bytes, const DiskEvent& event);
  static void ApplyName(Names& names, const DiskEvent& event);

  SparseBytes Complete(const FileState& file, DataFate fate, Random& random) const;
  SparseBytes CompleteBySector(const FileState& file, std::uint64_t sector, Random& random) const;
  SparseBytes CompleteTorn(const FileState& file, DataFate fate, Random& random) const;
  Names CompleteNames(NameFate fate, Random& random) const;

  const DiskJournal& journal_;
  std::size_t position_ = 0;
  std::map<std::uint32_t, FileState> files_;
  Names names_;
  // The journal indexes of the directory changes that have not been synced yet, oldest first.
  std::vector<std::size_t> pending_names_;
};

}  // namespace beachdb
