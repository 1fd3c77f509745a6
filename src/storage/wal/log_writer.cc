#include "wal/log_writer.h"

#include <algorithm>

#include "base/check.h"
#include "base/failpoint.h"
#include "base/round_up.h"
#include "base/try.h"
#include "io/mapped_stores.h"

namespace beachdb {
namespace {

// PrewriteAhead fills the file with zeros ahead of the appends. If the appends get past the zeros,
// they reserve the next part of the file in steps of this many bytes (see Claim). PrewriteAhead
// cannot write to a reserved range, so a small step lets it get ahead of the appends again soon.
constexpr std::uint64_t kClaimStep = 64u << 10;
// The number of zero bytes that PrewriteAhead writes and syncs in one step. A concurrent synced
// commit may have to wait for one such step.
constexpr std::uint64_t kZeroStep = 256u << 10;
// The maximum size in bytes of an append that goes through the memory-mapped staging area
// (wal/log_stage.h). Larger appends are written directly. They would fill the staging area quickly,
// so staging would copy them twice and save few system calls.
constexpr std::uint64_t kStagedMax = 16u << 10;
// Appends of at least this many bytes are written straight from the caller's memory, without being
// encoded into a buffer first. This avoids holding a second copy of a huge value.
constexpr std::uint64_t kHugeMin = 4u << 20;

// Removes a file and ignores any failure, because the caller is already returning a more important
// error.
void RemoveQuietly(FileSystem& fs, const std::string& path) {
  if (const Status removed = fs.RemoveFile(path); !removed.ok()) return;
}

}  // namespace

LogWriter::LogWriter(const FileIdentity& identity, LogSize size, std::uint64_t written)
    : identity_(identity),
      records_(identity),
      capacity_(RoundUpToLogPage(size.capacity)),
      claimed_(written),
      written_at_first_(written) {}

Result<std::unique_ptr<LogWriter>> LogWriter::Create(FileSystem& fs, const std::string& path,
                                                     const FileIdentity& identity, LogSize size,
                                                     std::uint64_t created_micros,
                                                     std::uint32_t features) {
  const std::uint64_t written = std::min(RoundUpToLogPage(size.at_first), kPrewriteBytes);
  std::unique_ptr<LogWriter> log(new LogWriter(identity, size, written));
  const auto prepare = [&]() -> Status {
    RETURN_IF_ERROR(log->OpenLanes(fs, OpenMode::kCreate, path));
    File& file = *log->appends_.file;
    {
      MutexLock lock(log->claim_mu_);
      RETURN_IF_ERROR(log->Allocate(file, RoundUpToLogPage(size.at_first)));
    }
    RETURN_IF_ERROR(file.WriteZeros(0, written));
    log->SetUpStage();
    RETURN_IF_ERROR(log->WriteHeaderBlock(created_micros, features));
    return log->SyncHeader(false);
  };
  if (const Status prepared = prepare(); !prepared.ok()) {
    if (log->appends_.file != nullptr) RemoveQuietly(fs, path);
    return prepared.error();
  }
  return log;
}

Result<std::unique_ptr<LogWriter>> LogWriter::Recycle(FileSystem& fs, const std::string& old_path,
                                                      const std::string& new_path,
                                                      const FileIdentity& identity, LogSize size,
                                                      const ReusableLog& old,
                                                      std::uint64_t created_micros,
                                                      std::uint32_t features) {
  const std::uint64_t written =
      std::clamp(old.written_through, kLogDataStart, RoundUpToLogPage(size.capacity));
  std::unique_ptr<LogWriter> log(new LogWriter(identity, size, written));
  // FAILPOINT: wal_recycle_rename
  RETURN_IF_ERROR(Step("wal_recycle_rename", [&] { return fs.Rename(old_path, new_path); }));
  const auto prepare = [&]() -> Status {
    RETURN_IF_ERROR(log->OpenLanes(fs, OpenMode::kReadWrite, new_path));
    {
      // The recycled file already has most of its blocks, so the allocation below is cheap.
      MutexLock lock(log->claim_mu_);
      RETURN_IF_ERROR(log->Allocate(*log->appends_.file,
                                    std::max(old.allocated, RoundUpToLogPage(size.at_first))));
    }
    log->SetUpStage();
    RETURN_IF_ERROR(log->WriteHeaderBlock(created_micros, features));
    return log->SyncHeader(!old.synced);
  };
  if (const Status prepared = prepare(); !prepared.ok()) {
    RemoveQuietly(fs, new_path);
    return prepared.error();
  }
  return log;
}

Status LogWriter::OpenLanes(FileSystem& fs, OpenMode mode, const std::string& path) {
  path_ = path;
  ASSIGN_OR_RETURN(appends_.file, fs.Open(path, mode));
  ASSIGN_OR_RETURN(zeros_.file, fs.Open(path, OpenMode::kReadWrite));
  counts_links_ = !appends_.file->IsUnlinked();
  return OkStatus();
}

// If fs.Exists fails, HasLostName returns false, because the error does not show that the file is
// gone.
bool LogWriter::HasLostName(FileSystem& fs) const {
  if (counts_links_ && appends_.file->IsUnlinked()) return true;
  const Result<bool> exists = fs.Exists(path_);
  return exists.ok() && !*exists;
}

// Maps the start of the file as the staging area for small records. If the mapping fails, the log
// works without a staging area, and every append makes a write system call.
void LogWriter::SetUpStage() {
  const auto mapping = appends_.file->Map(kLogDataStart);
  if (!mapping.ok()) return;
  stage_ =
      LogStage(*appends_.file, *mapping,
               StoresMayNeedRoom(path()) ? LogStage::Stores::kGuarded : LogStage::Stores::kPlain);
  stage_.Clear();  // discard any old records that a recycled file still has in its staging area
}

Status LogWriter::WriteHeaderBlock(std::uint64_t created_micros, std::uint32_t features) {
  FileHeader header;
  header.magic = kWalMagic;
  header.incompatible_features = features;
  header.identity = identity_;
  header.created_micros = created_micros_ = created_micros;
  std::string block = EncodeFileHeader(header);
  block.resize(kLogStageStart, '\0');
  // FAILPOINT: wal_header_write
  return Step("wal_header_write", [&] { return appends_.file->WriteAt(0, block); });
}

Status LogWriter::SyncHeader(bool alone) {
  durable_size_ = alone ? kLogStageStart : allocated();
  // FAILPOINT: wal_header_sync
  return SyncStep("wal_header_sync", [&] {
    return alone ? appends_.file->SyncRange(0, kLogStageStart) : appends_.file->Sync();
  });
}

Status LogWriter::Reserve(std::size_t batch_bytes_total, std::size_t entries,
                          const Consent& consent) {
  MutexLock lock(claim_mu_);
  return Grow(*appends_.file, end_offset() + BytesNeeded(batch_bytes_total, entries), consent);
}

Status LogWriter::Grow(File& file, std::uint64_t end, const Consent& consent) {
  if (end <= allocated()) return OkStatus();
  const std::uint64_t least = RoundUpToLogPage(end);
  const std::uint64_t most = GrownSize(end);
  const Status grown = Allocate(file, most, consent);
  if (grown.ok() || least == most || grown.error().code() != Code::kNoSpace) return grown;
  return Allocate(file, least, consent);
}

Status LogWriter::Allocate(File& file, std::uint64_t size, const Consent& consent) {
  // FAILPOINT: wal_allocate
  Status allocated = Step("wal_allocate", [&] { return file.Allocate(size); });
  if (allocated.ok() && consent) allocated = consent(size);
  if (allocated.ok()) {
    allocated_.store(size, std::memory_order_release);
  } else if (const std::uint64_t before = allocated_.load(std::memory_order_relaxed); before > 0) {
    // Shrink the file back to its previous size. An allocation that failed or was vetoed may still
    // have used up the disk's free space, which other files need.
    static_cast<void>(file.Truncate(before));
  }
  return allocated;
}

Status LogWriter::Append(std::span<const LogEntry> group, Seqno durable_seqno, LogPath how) {
  RETURN_IF_ERROR(append_failure_);
  if (sync_failed_.load(std::memory_order_acquire)) return SyncFailure();
  std::uint64_t size = 0;
  for (const LogEntry& entry : group) size += RecordSize(kLogEntryHeaderSize + entry.batch.size());
  const std::uint64_t begin = end_.load(std::memory_order_relaxed);
  CHECK(size <= allocated() - begin);

  if (how == LogPath::kStaged && size <= kStagedMax && stage_.usable()) {
    if (!stage_.HasRoom(size)) RETURN_IF_ERROR(WriteStaged());
    EncodeGroup(stage_.Next(), begin, group, durable_seqno);
    if (Status added = stage_.Add(begin, size); !added.ok()) [[unlikely]]
      return append_failure_ = std::move(added);
  } else {
    if (!stage_.empty()) RETURN_IF_ERROR(WriteStaged());
    Claim(begin + size);
    // FAILPOINT: wal_append
    append_failure_ =
        Step("wal_append", [&] { return WriteGroup(begin, size, group, durable_seqno); });
    RETURN_IF_ERROR(append_failure_);
  }
  CrashPoint("wal_after_append");  // FAILPOINT: wal_after_append
  end_.store(begin + size, std::memory_order_release);
  return OkStatus();
}

Status LogWriter::WriteStaged() {
  RETURN_IF_ERROR(append_failure_);
  if (stage_.empty()) return OkStatus();
  Claim(end_offset());
  // FAILPOINT: wal_write_staged
  append_failure_ = Step("wal_write_staged", [&] {
    return appends_.file->WriteAt(stage_.place(), stage_.WholePages());
  });
  RETURN_IF_ERROR(append_failure_);
  stage_.Clear();
  return OkStatus();
}

void LogWriter::Claim(std::uint64_t end) {
  if (end <= claimed_.load(std::memory_order_acquire)) return;
  MutexLock lock(claim_mu_);
  if (end <= claimed_.load(std::memory_order_relaxed)) return;
  claimed_.store(std::min(capacity_, RoundUp(end, kClaimStep)), std::memory_order_release);
}

void LogWriter::EncodeGroup(char* out, std::uint64_t offset, std::span<const LogEntry> group,
                            Seqno durable_seqno) const {
  for (const LogEntry& entry : group) {
    INVARIANT(entry.first_seqno > durable_seqno);
    char head[kLogEntryHeaderSize];
    StoreLogEntryHeader(head, entry.first_seqno, durable_seqno, entry.applied_index);
    char* const end =
        records_.Encode(out, offset, RecordType::kBatch, {head, sizeof head}, entry.batch);
    offset += static_cast<std::uint64_t>(end - out);
    out = end;
  }
}

Status LogWriter::WriteGroup(std::uint64_t offset, std::uint64_t size,
                             std::span<const LogEntry> group, Seqno durable_seqno) {
  if (size >= kHugeMin) return WriteHuge(offset, group, durable_seqno);
  const std::uint64_t end = offset + size;
  const bool enters_page = (offset - 1) / kLogPage != (end - 1) / kLogPage;
  const std::uint64_t whole = enters_page ? RoundUpToLogPage(end) - offset : size;
  if (scratch_.size() < whole) scratch_.resize(whole);
  EncodeGroup(scratch_.data(), offset, group, durable_seqno);
  std::fill_n(&scratch_[size], whole - size, '\0');
  return appends_.file->WriteAt(offset, std::string_view(scratch_).substr(0, whole));
}

Status LogWriter::WriteHuge(std::uint64_t offset, std::span<const LogEntry> group,
                            Seqno durable_seqno) {
  constexpr char kPadding[kRecordAlignment] = {};
  for (const LogEntry& entry : group) {
    char head[kLogEntryHeaderSize];
    StoreLogEntryHeader(head, entry.first_seqno, durable_seqno, entry.applied_index);
    const std::string front =
        records_.EncodeFront(offset, RecordType::kBatch, {head, sizeof head}, entry.batch);
    const std::uint64_t end = offset + RecordSize(sizeof head + entry.batch.size());
    for (const std::string_view piece : {std::string_view(front), entry.batch}) {
      RETURN_IF_ERROR(appends_.file->WriteAt(offset, piece));
      offset += piece.size();
    }
    RETURN_IF_ERROR(appends_.file->WriteAt(offset, {kPadding, end - offset}));
    offset = end;
  }
  return OkStatus();
}

Status LogWriter::Sync() {
  if (sync_failed_.load(std::memory_order_acquire)) return SyncFailure();
  ever_synced_.store(true, std::memory_order_relaxed);
  synced_.store(true, std::memory_order_relaxed);
  return SyncLane(appends_);
}

Status LogWriter::SyncLane(Lane& lane) {
  MutexLock lane_lock(lane.mu);
  // A null file means that Close was called. The log is then obsolete and its records are already
  // durable in tables, so there is nothing to sync.
  if (lane.file == nullptr) return OkStatus();
  // FAILPOINT: wal_sync
  Status synced = SyncStep("wal_sync", [&] { return lane.file->Sync(); });
  if (synced.ok()) synced = ErrorPoint("wal_sync_error");  // FAILPOINT: wal_sync_error
  CrashPoint("wal_after_sync");                            // FAILPOINT: wal_after_sync
  if (!synced.ok()) {
    MutexLock lock(failure_mu_);
    // Report every sync failure as kIoError, even if the original code was kNoSpace, as it can be
    // on a thin-provisioned volume. kNoSpace would wrongly tell the caller that the log is intact
    // and only needs free space.
    if (sync_failure_.ok()) sync_failure_ = Error(Code::kIoError, synced.error().message());
    sync_failed_.store(true, std::memory_order_release);
  }
  // Return an error even if this sync succeeded but a sync on the log's other file descriptor has
  // failed. Both descriptors refer to the same file, so that failure may have lost data that was
  // written through this descriptor.
  return sync_failed_.load(std::memory_order_acquire) ? SyncFailure() : OkStatus();
}

Status LogWriter::SyncFailure() const {
  MutexLock lock(failure_mu_);
  return sync_failure_;
}

Status LogWriter::PrewriteAhead(const Consent& consent) {
  synced_.store(false, std::memory_order_relaxed);
  while (true) {
    {
      MutexLock lock(claim_mu_);
      const std::uint64_t begin = claimed_.load(std::memory_order_relaxed);
      const std::uint64_t goal =
          std::min(capacity_, RoundUpToLogPage(end_offset() + PrewriteGoal()));
      if (begin >= goal) return OkStatus();
      const std::uint64_t size = std::min(kZeroStep, goal - begin);
      Status written = Grow(*zeros_.file, begin + size, consent);
      // FAILPOINT: wal_prewrite
      if (written.ok()) {
        written = Step("wal_prewrite", [&] { return zeros_.file->WriteZeros(begin, size); });
      }
      // Advance claimed_ past the zeros. If the write failed, set claimed_ to the end of the log
      // instead, so that PrewriteAhead writes no more zeros to this file.
      claimed_.store(written.ok() ? begin + size : capacity_, std::memory_order_release);
      RETURN_IF_ERROR(std::move(written));
    }
    RETURN_IF_ERROR(SyncLane(zeros_));
  }
}

ReusableLog LogWriter::Finish() {
  MutexLock lock(claim_mu_);
  const std::uint64_t claimed = claimed_.exchange(capacity_, std::memory_order_acq_rel);
  const bool synced = ever_synced_.load(std::memory_order_relaxed);
  return {.written_through = synced ? std::min(claimed, allocated()) : written_at_first_,
          .synced = synced,
          .allocated = allocated()};
}

void LogWriter::Close() {
  for (Lane* lane : {&appends_, &zeros_}) {
    MutexLock lock(lane->mu);
    lane->file.reset();
  }
}

}  // namespace beachdb
