#include "archive/base_upload.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/mutex.h"
#include "base/strings.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

Result<std::vector<CheckpointFile>> ListFilesToUpload(CheckpointFiles& files) {
  ASSIGN_OR_RETURN(std::vector<CheckpointFile> listed, files.List());
  std::ranges::sort(listed, {}, &CheckpointFile::name);
  for (std::size_t i = 0; i < listed.size(); ++i) {
    const CheckpointFile& file = listed[i];
    if (!IsBaseFileName(file.name) || file.size > kBaseFileBytesMax ||
        (i > 0 && file.name == listed[i - 1].name)) {
      return Error(Code::kCorruption, fmt::format("the checkpoint lists the impossible file '{}'",
                                                  EscapeBytes(file.name)));
    }
  }
  return listed;
}

// Returns whether the checkpoint's file with the name and size of `stored` begins like it.
Result<bool> BeginsLikeStored(CheckpointFiles& files, const BaseFile& stored) {
  std::string head(std::min<std::uint64_t>(stored.size, kFileHeadBytes), '\0');
  RETURN_IF_ERROR(files.Read(stored.name, 0, head));
  FileHasher hasher;
  hasher.Add(head);
  return hasher.head_hash() == stored.head_hash;
}

// A failed read counts as damage, because it may last, and an upload is right in either case.
bool IsStoredIntact(const LogCatalog& catalog, const BaseFile& stored) {
  FileHasher hasher;
  for (std::uint64_t piece = 0; piece < stored.pieces(); ++piece) {
    const Result<std::optional<std::string>> bytes = catalog.store().Read(
        PieceName(catalog.log(), stored.folder, stored.name, piece), stored.PieceSize(piece) + 1);
    if (!bytes.ok() || !*bytes) return false;
    hasher.Add(**bytes);
  }
  return hasher.hash() == stored.hash;
}

}  // namespace

// Creates objects on a few threads, so that the latency of the store does not limit an upload.
//
// Thread safety: only one thread may call the methods.
//
// Errors: the first failure is kept, and all later calls return it.
class PieceSender {
 public:
  PieceSender(objects::ObjectStore& store, net::Network& network)
      : store_(store), network_(network) {}
  // Waits for the pieces that are in flight.
  ~PieceSender() {
    MutexLock lock(mu_);
    ends_ = true;
    changed_.NotifyAll();
  }

  PieceSender(const PieceSender&) = delete;
  PieceSender& operator=(const PieceSender&) = delete;

  // Waits until fewer than kPiecesInFlight pieces are in flight, and then starts to send this one.
  // REQUIRES: no other writer uses the name, so that an existing object is this piece.
  Status Send(std::string name, std::string bytes) EXCLUDES(mu_) {
    if (threads_.size() < BaseUpload::kPiecesInFlight) {
      ASSIGN_OR_RETURN(std::unique_ptr<net::Thread> thread,
                       network_.Start("archive-piece", [this] { Run(); }));
      threads_.push_back(std::move(thread));
    }
    MutexLock lock(mu_);
    while (status_.ok() && in_flight_ == BaseUpload::kPiecesInFlight) network_.Wait(mu_, changed_);
    if (!status_.ok()) return status_;
    queue_.push_back({std::move(name), std::move(bytes)});
    ++in_flight_;
    changed_.NotifyAll();
    return OkStatus();
  }

  // Waits until no piece is in flight.
  Status Finish() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    while (in_flight_ > 0) network_.Wait(mu_, changed_);
    return status_;
  }

  // Returns the size of the pieces that the store has confirmed.
  std::uint64_t confirmed_bytes() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return confirmed_bytes_;
  }

 private:
  struct Piece {
    std::string name;
    std::string bytes;
  };

  void Run() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    while (!ends_) {
      if (queue_.empty()) {
        network_.Wait(mu_, changed_);
      } else {
        SendFirst();
      }
    }
  }

  // Takes the first piece of the queue and sends it. It releases the lock meanwhile.
  void SendFirst() REQUIRES(mu_) {
    const Piece piece = std::move(queue_.front());
    queue_.pop_front();
    Result<objects::Creation> created = objects::Creation::kCreated;
    {
      MutexUnlock unlock(mu_);
      created = store_.Create(piece.name, piece.bytes);
    }
    if (created.ok()) {
      confirmed_bytes_ += piece.bytes.size();
    } else if (status_.ok()) {
      status_ = created.error();
    }
    --in_flight_;
    changed_.NotifyAll();
  }

  objects::ObjectStore& store_;
  net::Network& network_;

  mutable Mutex mu_;
  CondVar changed_;
  std::deque<Piece> queue_ GUARDED_BY(mu_);
  std::size_t in_flight_ GUARDED_BY(mu_) = 0;  // includes the queue
  std::uint64_t confirmed_bytes_ GUARDED_BY(mu_) = 0;
  Status status_ GUARDED_BY(mu_);
  bool ends_ GUARDED_BY(mu_) = false;

  std::vector<std::unique_ptr<net::Thread>> threads_;  // last, so that they are joined first
};

BaseUpload::BaseUpload(objects::ObjectStore& store, LogId log, Environment& environment,
                       net::Network& network)
    : catalog_(store, log), environment_(environment), network_(network) {}

Status BaseUpload::Upload(CheckpointFiles& files, const Observer& observer) {
  progress_ = {};
  files_.clear();
  ASSIGN_OR_RETURN(const CheckpointSummary summary, ReadCheckpointSummary(files));
  RETURN_IF_ERROR(ReadPrevious());
  std::erase_if(sent_, [&](const auto& entry) { return !summary.tables.contains(entry.first); });

  PieceSender sender(catalog_.store(), network_);
  const Status read = UploadFiles(files, summary, sender, observer);
  const Status sent = sender.Finish();
  progress_.uploaded_bytes = sender.confirmed_bytes();
  if (read.ok() && sent.ok()) return OkStatus();
  if (!sent.ok() && sent.error().code() == Code::kNoSpace) sent_.clear();
  // The upload's own error matters more. If the deletion fails, the next failure repeats it.
  static_cast<void>(DeleteUselessPieces());
  return read.ok() ? sent : read;
}

void BaseUpload::RequireCompleteBase() {
  if (!std::exchange(is_complete_, true)) sent_.clear();
}

Status BaseUpload::DeleteUselessPieces() {
  // A request of the latest attempt may still take effect.
  std::set<PieceFolder> kept = {folder_};
  ObjectLister lister(catalog_.store(), PiecesFolder(catalog_.log()));
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) break;
    const std::optional<PieceId> id = ParsePieceName(catalog_.log(), object->name);
    if (!id || !unrecorded_.contains(id->folder)) continue;
    if (const auto table = sent_.find(id->file);
        table != sent_.end() && table->second.folder == id->folder) {
      kept.insert(id->folder);
    } else {
      RETURN_IF_ERROR(catalog_.store().Delete(object->name));
    }
  }
  unrecorded_ = std::move(kept);
  return OkStatus();
}

Status BaseUpload::ReadPrevious() {
  previous_.reset();
  ASSIGN_OR_RETURN(const BaseNumbers numbers, catalog_.ListBases());
  const std::uint64_t newest = numbers.newest();
  // Once a base has this number, pruning may delete the pieces that it does not list.
  if (folder_.number != newest + 1) sent_.clear();
  folder_ = {newest + 1, environment_.Seed()};
  unrecorded_.insert(folder_);
  if (newest == 0) return OkStatus();
  Result<std::optional<BaseRecord>> record = catalog_.ReadBase(newest);
  // A damaged record must not stop the backups. The next base is then a complete one.
  if (!record.ok() && record.error().code() == Code::kCorruption) return OkStatus();
  ASSIGN_OR_RETURN(previous_, std::move(record));
  return OkStatus();
}

Result<BaseUpload::FilesByName> BaseUpload::FindReusable(const CheckpointSummary& summary) const {
  FilesByName tables = sent_;
  if (previous_ && !is_complete_) {
    for (const BaseFile& file : previous_->files) tables.emplace(file.name, file);
  }
  std::erase_if(tables, [&](const auto& entry) {
    const auto table = summary.tables.find(entry.first);
    return table == summary.tables.end() || table->second.size != entry.second.size;
  });
  if (tables.empty()) return tables;

  std::map<std::string, std::uint64_t> pieces;
  ObjectLister lister(catalog_.store(), PiecesFolder(catalog_.log()));
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) break;
    const std::optional<PieceId> id = ParsePieceName(catalog_.log(), object->name);
    const auto table = id ? tables.find(id->file) : tables.end();
    if (table == tables.end()) continue;
    const BaseFile& file = table->second;
    if (id->folder == file.folder && id->piece < file.pieces() &&
        object->size == file.PieceSize(id->piece))
      ++pieces[file.name];
  }
  std::erase_if(tables,
                [&](const auto& entry) { return pieces[entry.first] != entry.second.pieces(); });
  return tables;
}

Result<bool> BaseUpload::MayReuse(CheckpointFiles& files, const BaseFile& stored) {
  ASSIGN_OR_RETURN(const bool is_same, BeginsLikeStored(files, stored));
  // The hash spreads the tables over the bases, and gives every process the same schedule.
  const bool is_due = stored.hash % kBasesPerCheck == folder_.number % kBasesPerCheck;
  if (!is_same || !is_due || sent_.contains(stored.name)) return is_same;
  if (!IsStoredIntact(catalog_, stored)) {
    ++progress_.replaced_files;
    return false;
  }
  sent_[stored.name] = stored;
  return true;
}

Status BaseUpload::UploadFiles(CheckpointFiles& files, const CheckpointSummary& summary,
                               PieceSender& sender, const Observer& observer) {
  ASSIGN_OR_RETURN(const std::vector<CheckpointFile> listed, ListFilesToUpload(files));
  for (const CheckpointFile& file : listed) progress_.total_bytes += file.size;
  ASSIGN_OR_RETURN(const FilesByName reusable, FindReusable(summary));
  for (const CheckpointFile& file : listed) {
    if (const auto stored = reusable.find(file.name); stored != reusable.end()) {
      RETURN_IF_ERROR(Observe(sender, observer));
      ASSIGN_OR_RETURN(const bool reuses, MayReuse(files, stored->second));
      if (reuses) {
        files_.push_back(stored->second);
        progress_.reused_bytes += file.size;
        continue;
      }
    }
    const auto found = summary.tables.find(file.name);
    const CheckpointSummary::Table* table =
        found == summary.tables.end() ? nullptr : &found->second;
    ASSIGN_OR_RETURN(const BaseFile sent, SendFile(files, file, table, sender, observer));
    if (table != nullptr) sent_[file.name] = sent;
    files_.push_back(sent);
    ++progress_.uploaded_files;
  }
  return OkStatus();
}

Result<BaseFile> BaseUpload::SendFile(CheckpointFiles& files, const CheckpointFile& file,
                                      const CheckpointSummary::Table* table, PieceSender& sender,
                                      const Observer& observer) {
  BaseFile stored{.name = file.name, .size = file.size, .folder = folder_};
  FileHasher hasher;
  std::uint32_t checksum = 0;
  for (std::uint64_t piece = 0; piece < stored.pieces(); ++piece) {
    RETURN_IF_ERROR(Observe(sender, observer));
    std::string bytes(stored.PieceSize(piece), '\0');
    RETURN_IF_ERROR(files.Read(file.name, piece * kPieceBytes, bytes));
    hasher.Add(bytes);
    checksum = crc32c::Extend(checksum, bytes);
    if (table != nullptr && piece + 1 == stored.pieces() && checksum != table->checksum) {
      return Error(Code::kCorruption,
                   fmt::format("the table {} is damaged: its checksum is {:08x}, but the MANIFEST "
                               "records {:08x}: run `beach verify` on the database",
                               file.name, checksum, table->checksum));
    }
    RETURN_IF_ERROR(
        sender.Send(PieceName(catalog_.log(), folder_, file.name, piece), std::move(bytes)));
  }
  stored.head_hash = hasher.head_hash();
  stored.hash = hasher.hash();
  return stored;
}

Status BaseUpload::Observe(const PieceSender& sender, const Observer& observer) {
  progress_.uploaded_bytes = sender.confirmed_bytes();
  return observer ? observer(progress_) : OkStatus();
}

Result<BaseRecord> BaseUpload::Record(const BasePlace& place) {
  BaseRecord record{.log = catalog_.log(),
                    .number = folder_.number,
                    .position = place.position,
                    .time_ms = place.time_ms,
                    .segment = place.segment,
                    .files = files_};
  // Even a request that fails can create the record, which then needs the pieces.
  unrecorded_.clear();
  // The condition alone is not enough, because the name is free again once it has been pruned.
  ASSIGN_OR_RETURN(const BaseNumbers numbers, catalog_.ListBases());
  if (numbers.newest() + 1 == record.number) {
    ASSIGN_OR_RETURN(
        const objects::Creation creation,
        catalog_.store().Create(BaseName(record.log, record.number), EncodeBaseRecord(record)));
    if (creation == objects::Creation::kCreated) {
      is_complete_ = false;
      return record;
    }
  }
  // The record may be this writer's own, if a reply was lost.
  ASSIGN_OR_RETURN(const std::optional<BaseRecord> stored, catalog_.ReadBase(record.number));
  if (stored == record) {
    is_complete_ = false;
    return record;
  }
  return Error(Code::kConflict,
               fmt::format("another writer has changed the bases of {} during the upload of base "
                           "{}: try again",
                           LogText(record.log), record.number));
}

}  // namespace beachdb::archive
