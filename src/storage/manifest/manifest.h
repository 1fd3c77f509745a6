// Maintains the durable record of which tables are live. It manages the MANIFEST file, the CURRENT
// file that names it, and the in-memory version that results from the MANIFEST's edits.
//
// Each change is one VersionEdit, which is appended and synced before it takes effect. When the
// file has grown much larger than a snapshot of the state, it is rotated. A complete new MANIFEST
// is written and synced first. CURRENT is then switched to it by writing and syncing a temporary
// file, renaming that file, and syncing the directory.
//
// Thread safety: not thread-safe. LsmTree serialises the calls to Apply, and only the thread that
// calls Apply may read state(). Versions are immutable, so any thread may read one that it was
// given.
// Lifetime: the file system and the clock must outlive the Manifest.
// Errors: if Apply fails, the state in memory is unchanged. The error code says what is on disk:
//   - kNoSpace: no part of the edit is on disk, so the caller may remove its new tables. The next
//     Apply first tries to write a new MANIFEST, and continues in that file.
//   - kInvalidArgument or kCorruption: the edit exceeds a limit or contradicts the state, which is
//     a bug in the caller. Nothing was written, and later edits are still accepted.
//   - kIoError: a write or sync failed, so the edit may or may not be on disk. The caller must keep
//     both the tables that it adds and those that it removes. Every later Apply fails.
//   - kShutDown: an earlier Apply returned kIoError, and the message gives the cause. Reopen the
//     database, so that recovery reads what is on disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/logger.h"
#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/clock.h"
#include "io/file_system.h"
#include "manifest/manifest_state.h"
#include "manifest/version_edit.h"

namespace beachdb {

// A MANIFEST is replaced by a new one when two conditions are both met. The file must be larger
// than kManifestRotateBytes, and more than kManifestRotateSnapshots times as large as the snapshot
// of the state at its start.
inline constexpr std::uint64_t kManifestRotateBytes = 1u << 20;
inline constexpr std::uint64_t kManifestRotateSnapshots = 4;

class Manifest {
 public:
  // Creates the manifest of a new database, by writing an empty MANIFEST-<number> and pointing
  // CURRENT at that file. Returns kCorruption if CURRENT already exists. Create succeeds even if a
  // crash during an earlier Create has left files behind.
  // REQUIRES: the directory contains no tables or logs of a database.
  static Result<std::unique_ptr<Manifest>> Create(FileSystem& fs, Clock& clock,
                                                  const std::string& directory,
                                                  const DatabaseId& database);
  // Writes a new MANIFEST that holds `state`, and points CURRENT at it. A checkpoint calls this
  // function after putting the tables of `state` into `directory`. The directory is synced before
  // CURRENT is created, which also makes the tables' directory entries durable. The new database
  // will not assign any file number up to and including `next_file_number`.
  static Status CreateWith(FileSystem& fs, Clock& clock, const std::string& directory,
                           const DatabaseId& database, const ManifestState& state,
                           std::uint64_t next_file_number);
  // Returns the bytes of a complete MANIFEST file that holds `state`. Backups store these bytes.
  static std::string Encode(Clock& clock, const FileIdentity& identity, const ManifestState& state,
                            std::uint64_t next_file_number);
  // Loads an existing manifest by reading CURRENT and replaying the MANIFEST that it names. If a
  // crash left the last edit partly written, Recover logs that and ignores the edit, which was
  // never acknowledged. Any other corruption returns kCorruption with the file and offset. A
  // MANIFEST of another database is rejected. Recover does not check that the tables exist, and
  // changes nothing on disk.
  static Result<std::unique_ptr<Manifest>> Recover(FileSystem& fs, Clock& clock,
                                                   const std::string& directory,
                                                   const DatabaseId& database,
                                                   const Logger& logger);
  ~Manifest();

  // Makes the recovered state durable and prepares the manifest for new edits. This step is needed
  // because the previous process may have left edits only in the page cache. GoOn normally writes a
  // new MANIFEST. If the disk is too full for a new one, GoOn syncs and reuses the current
  // MANIFEST. Call GoOn after Recover, once the other files in the directory have been checked
  // against the recovered state.
  //
  // GoOn must succeed before the caller deletes any file that the recovered state shows to be
  // obsolete, or acknowledges any new write. Apply does the same work if GoOn has not been called.
  // GoOn returns kNoSpace if the disk is too full even to sync the current MANIFEST. In that case
  // nothing has changed, and the call can be retried.
  Status GoOn(const Logger& logger);
  // For an application that keeps its own log, returns the index in that log up to which all writes
  // are durably stored in tables (VersionEdit::durable_index). Right after Recover, the last edit
  // in the MANIFEST may not have been synced yet. Until GoOn has synced that edit, this function
  // returns the index that was recorded before it.
  std::uint64_t durable_index() const {
    return file_ != nullptr ? state_.durable_index : durable_index_before_;
  }
  // Returns a description of the partially written edit that Recover ignored at the end of the
  // MANIFEST, or an empty string if there was none.
  const std::string& torn() const { return torn_; }

  // Appends `edit` to the MANIFEST, syncs the file, and then applies the edit to state(). Apply
  // fills in edit.next_file_number, so the caller need not set it.
  Status Apply(VersionEdit edit);

  // Sets incompatible feature bits, by switching to a new MANIFEST whose header has those bits.
  // Does nothing if they are already set. If the call returns kShutDown, the manifest accepts no
  // more changes. After any other error, nothing has changed.
  Status AddFeature(std::uint32_t feature);

  // Switches to a new MANIFEST if edits have been appended to the live one, to free their space.
  // Lacking space for that is no error. After an error, the manifest rejects all changes.
  Status Shrink();

  const ManifestState& state() const { return state_; }
  std::uint64_t file_number() const { return number_; }  // number of the live MANIFEST
  std::uint64_t end() const { return end_; }             // offset after its last valid edit

  // Returns an unused number for a new file. No number is returned twice, even across crashes,
  // because recovery skips the numbers of all files in the directory. This function is thread-safe.
  std::uint64_t NewFileNumber();
  // Ensures that NewFileNumber returns only numbers greater than `used` from now on.
  void SkipFileNumber(std::uint64_t used);

 private:
  Manifest(FileSystem& fs, Clock& clock, std::string directory, const DatabaseId& database);

  // Makes file_ ready for appending edits. The function normally switches to a new MANIFEST. If the
  // disk is too full for a new one, it reuses the current MANIFEST.
  Status MakeAppendable();
  // Switches to a new MANIFEST. After an error, the old MANIFEST is normally still live and
  // unchanged. If that is not certain, the function sets broken_, so that all further edits are
  // rejected.
  Status Rotate();
  // Drops the WAL files that no longer exist from state_.flushed_logs.
  void ForgetRemovedLogs();
  // Makes the recovered MANIFEST durable and opens it for appends.
  Status Confirm();
  Status MakeReady(File& file, std::string_view bytes, std::uint64_t number,
                   const std::string& next_current);
  // Returns the path of the temporary file that will be renamed to CURRENT.
  std::string NextCurrentPath(std::uint64_t number) const;
  void SkipNumbersOf(const std::vector<std::string>& names);
  Status Append(std::string_view payload);
  // Puts the manifest into a failed state in which it rejects all further changes. Returns a
  // kIoError with the message of `cause`, for the caller to return.
  Error Break(const Error& cause);

  FileSystem& fs_;
  Clock& clock_;
  const std::string directory_;
  const DatabaseId database_;

  ManifestState state_;
  std::atomic<std::uint64_t> next_file_number_{1};

  std::uint64_t number_ = 0;  // number of the live MANIFEST; 0 before Create writes one
  // The live MANIFEST, open for appends. After Recover, it is nullptr until the recovered state has
  // been made durable.
  std::unique_ptr<File> file_;
  std::uint64_t end_ = 0;  // size of the live MANIFEST
  // Apply switches to a new MANIFEST once the file is larger than this many bytes. The value is 0
  // after a full disk has made a switch or an append fail, so that every Apply tries to switch.
  std::uint64_t rotate_at_ = 0;
  std::uint64_t snapshot_end_ = 0;  // the size that Rotate gave the live MANIFEST, or 0
  std::string torn_;
  // These three fields describe the last edit that Recover read, which may not have been synced.
  // They hold the edit's payload, its offset in the file, and the value of state_.durable_index
  // before the edit was applied.
  std::string last_edit_;
  std::uint64_t last_edit_offset_ = 0;
  std::uint64_t durable_index_before_ = 0;
  // OK normally; after a fatal I/O error, the error with which all changes are rejected
  Status broken_;
};

}  // namespace beachdb
