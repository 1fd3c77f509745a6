// Appends batches to one WAL file.
//
// The file grows in large steps, and Reserve allocates its blocks before anything is appended to
// them. A full disk is therefore detected between appends and leaves the log unchanged.
//
// The writer also fills the file's blocks with zeros before they are needed ("prewriting"). The
// file system marks newly allocated blocks as unwritten, and a sync takes about 50% longer if it
// must also clear that mark. The blocks of a recycled file have already been written. In a new
// file, PrewriteAhead writes zeros ahead of the appends. The distance grows with the log, up to a
// few MiB.
//
// The first write to a page covers the whole page, with zeros after the records. This padding
// matters for a recycled file. If only part of a page is written and the page is not in the page
// cache, the kernel must first read it from the device. Appends of several MiB are not padded, so
// each may still cause one or two such reads.
//
// Thread safety: only one thread at a time may call Reserve, Append and WriteStaged. Any thread may
// call Sync, PrewriteAhead and the accessors, concurrently with appends and with each other.
// Lifetime: Close or the destructor closes the file.
// Limits: the log holds capacity() bytes, including the header. Check HasRoom, then call Reserve.
// Errors: after a failed write, the bytes after the last successful append are unknown, so every
// later Append returns that error. Earlier appends can still be synced. After a failed sync, the
// contents of the whole file are unknown, so every later Append and Sync returns that error. In
// both cases, recovery may find records of the failed append. Their seqnos must therefore not be
// reused in another log until this log is obsolete.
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
  std::uint64_t applied_index = 0;  // 0 if there is none
  std::string_view batch;           // a valid encoded batch (kv/batch_format.h)
};

// Selects how Append writes records to the file. One log can use both methods. With either method,
// the records are in the page cache when Append returns, so they survive a process crash.
enum class LogPath : std::uint8_t {
  // Used for unsynced commits. Append copies the records into a memory-mapped staging area
  // (wal/log_stage.h), and an occasional pwrite moves many of them to their final offset at once.
  // Append falls back to kWritten if the records are large or the file cannot be mapped.
  kStaged,
  // Used for synced commits. Each append makes one pwrite call.
  kWritten,
};

// The maximum size and the initial size of a WAL file. Both are in bytes, include the file header,
// and are rounded up to whole pages.
struct LogSize {
  std::uint64_t capacity;             // size at which the log is full
  std::uint64_t at_first = capacity;  // size allocated when the log is made
};

// Describes an obsolete WAL file, so that LogWriter::Recycle can reuse the file for a new log.
struct ReusableLog {
  // The file offset up to which the file has been written to the device at least once. When the
  // file is recycled, the new log need not fill this part with zeros in advance.
  std::uint64_t written_through = kLogDataStart;
  bool synced = true;           // true if the log was ever synced, or if that is unknown
  std::uint64_t allocated = 0;  // size of the file in bytes
};

class LogWriter {
 public:
  // Creates a WAL file and returns its writer. The function allocates the file, fills its first
  // kPrewriteBytes bytes with zeros, writes the header and syncs the file. The caller must call
  // SyncDirectory to make the file's name durable. After an error, no file is left behind.
  // `features` holds the incompatible feature bits to store in the header.
  static Result<std::unique_ptr<LogWriter>> Create(FileSystem& fs, const std::string& path,
                                                   const FileIdentity& identity, LogSize size,
                                                   std::uint64_t created_micros,
                                                   std::uint32_t features = 0);

  // Turns the obsolete log `old_path` into the new log `new_path` and returns its writer. The
  // caller must call SyncDirectory to make the rename durable.
  //
  // The new header is always synced. If the old log was ever synced, the rest of the file is synced
  // too, so that the new log's first sync does not have to write the old data. Otherwise the old
  // data is left unsynced, because it will never be read again.
  //
  // A crash at any step is harmless:
  //   - Before the rename, the file's number is below the MANIFEST's log number, so it is obsolete.
  //   - After the rename, the header names another file and no record has the new number, so
  //     recovery sees that the log was never used.
  //   - If the header is half written, its checksum is wrong, and recovery concludes the same.
  //   - If the rename is lost, the file has its old name and a new header, and is still obsolete.
  //   - If the old log was never synced, the file may show pages of an even older log. Their
  //     records do not have the new number either.
  // Old records are never mistaken for new ones, because their checksums cover the old file number.
  //
  // REQUIRES: all of the old log's records are durable in tables, and the MANIFEST records that.
  static Result<std::unique_ptr<LogWriter>> Recycle(FileSystem& fs, const std::string& old_path,
                                                    const std::string& new_path,
                                                    const FileIdentity& identity, LogSize size,
                                                    const ReusableLog& old,
                                                    std::uint64_t created_micros,
                                                    std::uint32_t features = 0);

  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;

  // Returns whether `entries` batches with a total of `batch_bytes_total` bytes are certain to fit
  // within the log's capacity.
  bool HasRoom(std::size_t batch_bytes_total, std::size_t entries) const {
    return BytesNeeded(batch_bytes_total, entries) <= capacity_ - end_offset();
  }
  // Returns the capacity of a log that is just large enough for the given batches.
  static std::uint64_t CapacityFor(std::size_t batch_bytes_total, std::size_t entries) {
    return RoundUpToLogPage(kLogDataStart + BytesNeeded(batch_bytes_total, entries));
  }

  // Returns whether the file is already long enough for the given batches. If it is not, call
  // Reserve.
  bool IsReserved(std::size_t batch_bytes_total, std::size_t entries) const {
    return end_offset() + BytesNeeded(batch_bytes_total, entries) <= allocated();
  }
  // A callback that can veto the growth of the WAL file. It is called with the new file size, after
  // the file has grown. If the callback returns an error, the file is truncated to its previous
  // size.
  using Consent = std::function<Status(std::uint64_t file_bytes)>;
  // Grows the file, if necessary, so that `entries` more batches with a total of
  // `batch_bytes_total` bytes fit. On a nearly full disk, the file grows only as much as required.
  // If the call returns kNoSpace, nothing has changed and the call can be retried.
  // REQUIRES: HasRoom is true for these batches.
  Status Reserve(std::size_t batch_bytes_total, std::size_t entries, const Consent& consent = {})
      EXCLUDES(claim_mu_);

  // Appends the entries in order, one record for each. The caller guarantees that all seqnos up to
  // `durable_seqno` are already on stable storage. Each record stores that number, and recovery
  // uses it to tell corruption from an interrupted write (docs/internals/formats/wal.md).
  // REQUIRES: Reserve was called, unless the whole capacity was allocated at the start. The
  // entries' seqnos are consecutive and greater than `durable_seqno`.
  Status Append(std::span<const LogEntry> group, Seqno durable_seqno, LogPath how);

  // Copies the records that have collected in the staging area (wal/log_stage.h) to their final
  // offset in the file, and empties the staging area.
  Status WriteStaged();

  // Makes every append that returned before this call durable.
  // REQUIRES: either the staging area (wal/log_stage.h) is empty, or there will be no more appends.
  // Otherwise a later append could overwrite the only durable copy of a staged record. The staging
  // area is empty after WriteStaged, and after an append with LogPath::kWritten.
  Status Sync();

  // Returns true if the WAL file is known to have been removed, renamed or replaced, in which case
  // recovery would not find it. Only the appending thread may call this function.
  bool HasLostName(FileSystem& fs) const;

  // Returns whether it is time to call PrewriteAhead. That is the case when the log is being synced
  // and its appends are about to reach the end of the space that has been filled with zeros.
  bool needs_prewrite() const {
    const std::uint64_t claimed = claimed_.load(std::memory_order_relaxed);
    return claimed < capacity_ && synced_.load(std::memory_order_relaxed) &&
           claimed < end_offset() + PrewriteGoal() / 2;
  }
  // Fills the part of the file after the last record with zeros and syncs it, because later syncs
  // are faster on blocks that have been written before. The length of the zeroed part equals the
  // number of bytes appended so far, up to kPrewriteAhead. A background thread calls this function.
  //
  // If the sync of the zeros fails, every later Append and Sync returns that error. Any other error
  // only makes later syncs slower.
  Status PrewriteAhead(const Consent& consent = {});

  // Prevents PrewriteAhead from writing any more zeros, now or later, so that the file can be
  // recycled safely. Returns the information that Recycle needs.
  ReusableLog Finish();
  // Closes the file of an obsolete log, so that its disk space is freed as soon as the file is
  // removed. Close waits for any running sync to finish. Later calls to Sync do nothing.
  // REQUIRES: Finish was called, and there will be no more appends.
  void Close();

  std::uint64_t number() const { return identity_.number; }
  std::uint64_t created_micros() const { return created_micros_; }  // as in the file's header
  const std::string& path() const { return path_; }
  std::uint64_t capacity() const { return capacity_; }
  // Returns the current size of the file in bytes.
  std::uint64_t allocated() const { return allocated_.load(std::memory_order_acquire); }
  // Returns a size, in bytes, that the file has even after a power failure.
  std::uint64_t durable_size() const { return durable_size_; }
  // Returns the offset at which the next record will be written.
  std::uint64_t end_offset() const { return end_.load(std::memory_order_acquire); }
  std::uint64_t bytes_appended() const { return end_offset() - kLogDataStart; }

  // The number of bytes at the start of a new file that Create fills with zeros.
  static constexpr std::uint64_t kPrewriteBytes = 1u << 20;
  static constexpr std::uint64_t kPrewriteAhead = 4u << 20;

 private:
  // An open file descriptor of the WAL file. The writer has two descriptors, one for appends and
  // one for the zeros that PrewriteAhead writes concurrently. With a shared descriptor, one of the
  // two could miss an I/O error, because the kernel reports a writeback error only once per open
  // file. Each must also sync the descriptor that it wrote to, because NFS may report an error only
  // on that descriptor.
  struct Lane {
    // Serializes the syncs on `file`. If two syncs ran concurrently, the kernel would report an I/O
    // error to only one of them.
    Mutex mu;
    std::unique_ptr<File> file;
  };

  LogWriter(const FileIdentity& identity, LogSize size, std::uint64_t written);
  void SetUpStage();
  // Opens the file twice, once for appends and once for PrewriteAhead. Both descriptors are opened
  // before any write, because a descriptor does not see I/O errors that were reported before it was
  // opened.
  Status OpenLanes(FileSystem& fs, OpenMode mode, const std::string& path);
  Status WriteHeaderBlock(std::uint64_t created_micros, std::uint32_t features);
  Status SyncHeader(bool alone);

  static std::uint64_t BytesNeeded(std::size_t batch_bytes_total, std::size_t entries) {
    return batch_bytes_total +
           entries * (kRecordHeaderSize + kLogEntryHeaderSize + kRecordAlignment - 1);
  }
  std::uint64_t PrewriteGoal() const { return std::min(bytes_appended(), kPrewriteAhead); }
  // Returns the new file size for a file that must grow to at least `end` bytes. The size normally
  // doubles, up to the log's capacity, so that the file grows in few steps.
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
  // These two fields are constant once Create or Recycle has returned.
  std::uint64_t created_micros_ = 0;
  std::uint64_t durable_size_ = 0;
  const RecordWriter records_;
  const std::uint64_t capacity_;
  // OpenLanes sets path_ and counts_links_.
  std::string path_;
  // True if a link count of zero can be trusted to mean that the WAL file was deleted. This field
  // is false on file systems that report a link count of zero for every file.
  bool counts_links_ = false;
  // The file descriptor for appends. Only the appending thread writes to it, but any thread may
  // sync it.
  Lane appends_;
  Lane zeros_;

  // Only the appending thread uses these three fields.
  LogStage stage_;
  std::string scratch_;
  Status append_failure_;

  // The offset after the last append. Only the appending thread writes it.
  std::atomic<std::uint64_t> end_{kLogDataStart};

  // claimed_ is a file offset that keeps PrewriteAhead from overwriting records with zeros. Appends
  // write only below this offset, and raise it first if they need more space. PrewriteAhead writes
  // zeros only from this offset on, and then raises the offset past the zeros.
  //
  // claimed_ changes only while claim_mu_ is held, and PrewriteAhead holds that mutex while it
  // writes. An append that needs to raise claimed_ therefore waits until the current write of zeros
  // is complete.
  Mutex claim_mu_;
  std::atomic<std::uint64_t> claimed_;
  std::atomic<std::uint64_t> allocated_{0};  // file size in bytes; changes only under claim_mu_

  // The file offset up to which the file's blocks had already been written to the device when this
  // log was created or recycled.
  const std::uint64_t written_at_first_;
  std::atomic<bool> ever_synced_{false};
  std::atomic<bool> synced_{false};  // whether Sync was called since the last PrewriteAhead

  mutable Mutex failure_mu_;
  Status sync_failure_ GUARDED_BY(failure_mu_);
  std::atomic<bool> sync_failed_{false};
};

}  // namespace beachdb
