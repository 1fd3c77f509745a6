// Appends batches to one log file.
//
// The file grows in large steps, and its blocks are allocated before anything is appended to them
// (Reserve), so that a full disk is met between two appends and leaves the log as it was. Its
// blocks are also written before they are needed, since a sync that must also turn unwritten
// extents into written ones takes half as long again: a recycled file is written all over, a new
// one is kept some zeros ahead by PrewriteAhead, the more the longer it is, up to a few MiB.
//
// The first write into a page takes all of it, with zeros behind the records. A page that a
// recycled file has, and the page cache has not (any more), would be read from the device before a
// part of it is written. (Groups of several MiB may cause such a read or two.)
//
// Thread safety: Reserve, Append and WriteStaged by one thread at a time. Sync, PrewriteAhead and
// the readers of numbers from any thread, beside it and beside each other.
// Lifetime: the file is closed by Close, or with the writer.
// Limits: capacity() bytes, header included; ask HasRoom, then Reserve.
// Errors: after a failed write nobody knows what stands behind the last append, so that error is
// the answer of every later Append; what was appended before may still be synced. After a failed
// sync nobody knows what the file holds at all: that error answers every later Append and Sync. In
// both cases recovery may find records of the failed append, so their seqnos must not go to another
// log before this one is obsolete.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "record/record_writer.h"
#include "wal/log_format.h"
#include "wal/log_stage.h"

namespace beachdb {

struct LogEntry {
  Seqno first_seqno = 0;
  std::uint64_t applied_index = 0;  // 0: none
  std::string_view batch;           // kv/batch_format.h, valid
};

// How bytes get into the file. The two may be mixed: both go to the page cache and survive the
// death of the process as soon as Append returns.
enum class LogPath : std::uint8_t {
  kStaged,   // stores into the stage (wal/log_stage.h), and now and then a pwrite of all that is
             // there: for commits that are not synced. Large ones, and all of them where files
             // cannot be mapped, go the other way
  kWritten,  // a pwrite: for commits that are
};

// Bytes, header included; rounded up to whole pages.
struct LogSize {
  std::uint64_t capacity;             // where the log is full
  std::uint64_t at_first = capacity;  // what is allocated when it is made
};

// What is known of a log that may become another one.
struct ReusableLog {
  std::uint64_t written_through =
      kLogDataStart;            // up to there its blocks were written on the device
  bool synced = true;           // ever; or nobody knows
  std::uint64_t allocated = 0;  // bytes of the file
};

class LogWriter {
 public:
  // Makes the file: allocated, header and the first kPrewriteBytes written, synced. Its name needs
  // SyncDirectory. On an error no file is left behind. `features` are the incompatible features of
  // its header.
  static Result<std::unique_ptr<LogWriter>> Create(FileSystem& fs, const std::string& path,
                                                   const FileIdentity& identity, LogSize size,
                                                   std::uint64_t created_micros,
                                                   std::uint32_t features = 0);

  // Turns the obsolete log `old_path` into the new log `new_path`; the names need SyncDirectory.
  // Synced is the new header, and what the old log holds only if that was ever synced, so that the
  // first sync of this one will not have to write it: nobody reads it again.
  // REQUIRES: everything in the old log is durable in tables, and the MANIFEST says so.
  //
  // A crash at any step is harmless:
  //   before the rename    the old name is below the MANIFEST's log number: obsolete
  //   after it             a log whose header names another file and that holds no record of its
  //                        own number: recovery sees that it was never used
  //   header half written  the same: its checksum is wrong
  //   rename not durable   the old name again, under a new header: still obsolete
  //   old pages not synced older ones in their place, of whatever number: just as foreign
  // The old records never pass for new ones: their checksums are bound to the old number.
  static Result<std::unique_ptr<LogWriter>> Recycle(FileSystem& fs, const std::string& old_path,
                                                    const std::string& new_path,
                                                    const FileIdentity& identity, LogSize size,
                                                    const ReusableLog& old,
                                                    std::uint64_t created_micros,
                                                    std::uint32_t features = 0);

  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;

  // Whether batches of so many bytes in so many entries surely fit.
  bool HasRoom(std::size_t batch_bytes_total, std::size_t entries) const {
    return BytesNeeded(batch_bytes_total, entries) <= capacity_ - end_offset();
  }
  // The capacity of a log that has room for them, and nothing else.
  static std::uint64_t CapacityFor(std::size_t batch_bytes_total, std::size_t entries) {
    return RoundUpToLogPage(kLogDataStart + BytesNeeded(batch_bytes_total, entries));
  }

  // Whether the file is long enough for them; if not, Reserve will make it so long.
  bool IsReserved(std::size_t batch_bytes_total, std::size_t entries) const {
    return end_offset() + BytesNeeded(batch_bytes_total, entries) <= allocated();
  }
  // Asked when the file has become so long, whether it may stay so; an error undoes the step. Asked
  // before, the answer might be out of date by the time the room is taken.
  using Consent = std::function<Status(std::uint64_t file_bytes)>;
  // On a disk that is nearly full it becomes no longer than it must. kNoSpace: nothing has changed,
  // and the call may be repeated. REQUIRES: HasRoom.
  Status Reserve(std::size_t batch_bytes_total, std::size_t entries, const Consent& consent = {})
      EXCLUDES(claim_mu_);

  // Appends the entries, in order, as one record each. `durable_seqno`: every seqno up to it is
  // known to be on stable storage now; recovery relies on it (docs/reference/formats/wal.md).
  // REQUIRES: Reserve, if not all of the capacity was allocated at first; first seqnos are dense
  // and above durable_seqno.
  Status Append(std::span<const LogEntry> group, Seqno durable_seqno, LogPath how);

  // Writes what is staged to its place, and makes room in the stage.
  Status WriteStaged();

  // Puts every append that returned before this call on stable storage. REQUIRES: the last one was
  // written, or WriteStaged was called since, or there will be no other: what a sync finds in the
  // stage is safe only until the stage is filled again.
  Status Sync();

  // Returns true if the file is known to have been removed, renamed or replaced, so that recovery
  // would not find it. For the appending thread.
  bool HasLostName(FileSystem& fs) const;

  // Whether PrewriteAhead has work: synced commits are coming close to blocks never written.
  bool needs_prewrite() const {
    const std::uint64_t claimed = claimed_.load(std::memory_order_relaxed);
    return claimed < capacity_ && synced_.load(std::memory_order_relaxed) &&
           claimed < end_offset() + PrewriteGoal() / 2;
  }
  // Writes and syncs zeros ahead of the appends: as much as was appended, kPrewriteAhead bytes at
  // most. For a background thread. An error of its own (not of a sync) only means that later syncs
  // are slower.
  Status PrewriteAhead(const Consent& consent = {});

  // No zeros are written any more, also not by a PrewriteAhead that is still to come: the file may
  // become another log. Returns what Recycle asks for.
  ReusableLog Finish();
  // Closes the file of an obsolete log, so that its removal frees its space at once. Waits for a
  // running sync. Later syncs do nothing. REQUIRES: Finish, and no further append.
  void Close();

  std::uint64_t number() const { return identity_.number; }
  const std::string& path() const { return path_; }
  std::uint64_t capacity() const { return capacity_; }
  // Bytes of the file.
  std::uint64_t allocated() const { return allocated_.load(std::memory_order_acquire); }
  // Where the next record goes.
  std::uint64_t end_offset() const { return end_.load(std::memory_order_acquire); }
  std::uint64_t bytes_appended() const { return end_offset() - kLogDataStart; }

  static constexpr std::uint64_t kPrewriteBytes = 1u << 20;  // by Create
  static constexpr std::uint64_t kPrewriteAhead = 4u << 20;

 private:
  // Appends and zeros are written beside each other, and synced so. Each of the two has an open
  // file of its own, and who writes through one syncs through the same: the kernel reports a write
  // error once per open file, and a network file system (NFS) perhaps to the one that wrote alone.
  struct Lane {
    Mutex mu;  // held while it is synced, or two syncs would share one report
    std::unique_ptr<File> file;
  };

  LogWriter(const FileIdentity& identity, LogSize size, std::uint64_t written);
  void SetUpStage();
  // Opens both, now: one that is opened after an error was reported elsewhere would not see it.
  Status OpenLanes(FileSystem& fs, OpenMode mode, const std::string& path);
  Status WriteHeaderBlock(std::uint64_t created_micros, std::uint32_t features);
  Status SyncHeader(bool alone) const;

  static std::uint64_t BytesNeeded(std::size_t batch_bytes_total, std::size_t entries) {
    return batch_bytes_total +
           entries * (kRecordHeaderSize + kLogEntryHeaderSize + kRecordAlignment - 1);
  }
  std::uint64_t PrewriteGoal() const { return std::min(bytes_appended(), kPrewriteAhead); }
  // Twice as long as now, so that the steps are few.
  std::uint64_t GrownSize(std::uint64_t end) const {
    return std::max(RoundUpToLogPage(end), std::min(2 * allocated(), capacity_));
  }
  Status Grow(File& file, std::uint64_t end, const Consent& consent) REQUIRES(claim_mu_);
  Status Allocate(File& file, std::uint64_t size, const Consent& consent = {}) REQUIRES(claim_mu_);
  void Claim(std::uint64_t end);
  void EncodeGroup(char* out, std::uint64_t offset, std::span<const LogEntry> group,
                   Seqno durable_seqno) const;
  Status WriteGroup(std::uint64_t offset, std::uint64_t size, std::span<const LogEntry> group,
                    Seqno durable_seqno);
  Status WriteHuge(std::uint64_t offset, std::span<const LogEntry> group, Seqno durable_seqno);
  Status SyncLane(Lane& lane);
  Status SyncFailure() const;

  const FileIdentity identity_;
  const RecordWriter records_;
  const std::uint64_t capacity_;
  // OpenLanes sets these two.
  std::string path_;
  bool counts_links_ = false;  // some file systems report no links for any file
  Lane appends_;               // its file is the appending thread's, but for syncs
  Lane zeros_;

  // Owned by the appending thread.
  LogStage stage_;
  std::string scratch_;
  Status append_failure_;

  // The end of the last append. Written by the appending thread.
  std::atomic<std::uint64_t> end_{kLogDataStart};

  // Below it the file belongs to appends; PrewriteAhead writes zeros only from it on, and moves it
  // up behind them. It moves under claim_mu_, so an append that has caught up waits for the piece
  // of zeros that is just being written, and no zeros are ever written over it.
  Mutex claim_mu_;
  std::atomic<std::uint64_t> claimed_;
  std::atomic<std::uint64_t> allocated_{0};  // moves under claim_mu_, too

  const std::uint64_t written_at_first_;  // as ReusableLog::written_through
  std::atomic<bool> ever_synced_{false};
  std::atomic<bool> synced_{false};  // since the last PrewriteAhead

  mutable Mutex failure_mu_;
  Status sync_failure_ GUARDED_BY(failure_mu_);
  std::atomic<bool> sync_failed_{false};
};

}  // namespace beachdb
