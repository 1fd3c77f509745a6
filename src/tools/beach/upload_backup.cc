#include "tools/beach/upload_backup.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "archive/backup_log.h"
#include "archive/base_upload.h"
#include "archive/checkpoint_files.h"
#include "archive/names.h"
#include "base/try.h"
#include "beachdb/client.h"
#include "engine/pinned_tables.h"
#include "format/current.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "io/environment.h"
#include "manifest/manifest.h"
#include "net/network.h"
#include "objects/open_store.h"
#include "tools/beach/backup_keys.h"
#include "tools/beach/remote.h"
#include "tools/cli/progress.h"
#include "tools/inspect/closed_database.h"

namespace beachdb::tools {
namespace {

constexpr std::size_t kServerPieceBytesMax = 1u << 20;
// A server sends a reply of this size even if its client-memory is used up.
constexpr std::size_t kServerPieceBytesMin = 8u << 10;
constexpr std::size_t kServerPiecesInFlight = 64;

// Presents the pinned tables of an open database as the files of a checkpoint. The other files
// exist only in memory, so an interrupted backup leaves nothing in the database's directory.
//
// Thread safety: none. Lifetime: the database must stay open until this object is destroyed.
class PinnedCheckpoint final : public archive::CheckpointFiles {
 public:
  explicit PinnedCheckpoint(PinnedTables pinned);

  Result<std::vector<archive::CheckpointFile>> List() override;
  Status Read(const std::string& name, std::uint64_t offset, std::span<char> out) override;

 private:
  const PinnedTables pinned_;
  archive::LocalCheckpoint tables_;
  std::map<std::string, std::string> small_files_;  // the contents, by name
};

PinnedCheckpoint::PinnedCheckpoint(PinnedTables pinned)
    : pinned_(std::move(pinned)), tables_(pinned_.fs(), pinned_.directory()) {
  const std::uint64_t number = pinned_.file_number();
  small_files_.emplace(kIdentityName, EncodeIdentity(pinned_.database()));
  small_files_.emplace(kCurrentName, EncodeCurrent(number));
  small_files_.emplace(
      ManifestName(number),
      Manifest::Encode(pinned_.clock(), {pinned_.database(), number}, pinned_.state(), number + 1));
}

Result<std::vector<archive::CheckpointFile>> PinnedCheckpoint::List() {
  std::vector<archive::CheckpointFile> files;
  files.reserve(small_files_.size());
  for (const auto& [name, contents] : small_files_) files.push_back({name, contents.size()});
  for (const FileRef& table : pinned_.state().version->AllFiles())
    files.push_back({TableName(table->number), table->size});
  return files;
}

Status PinnedCheckpoint::Read(const std::string& name, std::uint64_t offset, std::span<char> out) {
  const auto small = small_files_.find(name);
  if (small == small_files_.end()) return tables_.Read(name, offset, out);
  small->second.copy(out.data(), out.size(), offset);
  return OkStatus();
}

// Reads a checkpoint of the server that --connect names, with BEACH.DOWNLOAD and BEACH.PIECE.
//
// Thread safety: none. Lifetime: the connection must outlive this object. The checkpoint is lost
// if the client reconnects, and all later reads then fail with kIoError.
class ServerCheckpoint final : public archive::CheckpointFiles {
 public:
  explicit ServerCheckpoint(Client& client) : client_(client) {}
  ~ServerCheckpoint() override;  // Releases the checkpoint, unless ReportSaved has done so.
  ServerCheckpoint(const ServerCheckpoint&) = delete;
  ServerCheckpoint& operator=(const ServerCheckpoint&) = delete;

  // Makes the server create the checkpoint. Returns kNotSupported if the server is too old.
  Status Open();
  // Returns the server's time after it has made the checkpoint, in milliseconds since 1970.
  std::uint64_t time_ms() const { return time_ms_; }

  Result<std::vector<archive::CheckpointFile>> List() override { return files_; }
  Status Read(const std::string& name, std::uint64_t offset, std::span<char> out) override;

  // Releases the checkpoint, and lets the server count the backup in its metrics.
  Status ReportSaved();

 private:
  // Sends the requests for the first pieces of a range together, and returns their replies.
  std::vector<Answer> RequestPieces(const std::string& name, std::uint64_t offset,
                                    std::size_t bytes, std::size_t piece_bytes);
  // Sends a form of BEACH.RELEASE once, without the retries of Client::Call.
  Answer Release(const Client::Words& words);

  Client& client_;
  bool is_open_ = false;
  std::uint64_t time_ms_ = 0;
  std::vector<archive::CheckpointFile> files_;
};

// Returns the value of a field of a map, or an empty answer.
const Answer& FieldOfAnswer(const Answer& map, std::string_view name) {
  static const Answer kMissing = {};
  for (std::size_t i = 0; i + 1 < map.items.size(); i += 2) {
    if (map.items[i].bytes == name) return map.items[i + 1];
  }
  return kMissing;
}

Error InterruptedDownload(const std::string& name, const std::string& why) {
  return {Code::kIoError, fmt::format("cannot download {} from the server: {}", name, why)};
}

ServerCheckpoint::~ServerCheckpoint() {
  // If this fails, the connection has ended, and the server removes the checkpoint by itself.
  if (is_open_) Release({"BEACH.RELEASE"});
}

Status ServerCheckpoint::Open() {
  const Answer opened = client_.Call({"BEACH.DOWNLOAD"});
  if (!opened.status.ok() &&
      opened.status.error().message().find("unknown command") != std::string::npos) {
    return Error(Code::kNotSupported,
                 "the server is too old to send a backup: upgrade it, or name a directory on its "
                 "machine and omit --download");
  }
  RETURN_IF_ERROR(opened.status);
  is_open_ = true;

  const Error malformed(Code::kIoError, "the server's reply to BEACH.DOWNLOAD is malformed");
  const std::int64_t time_ms = FieldOfAnswer(opened, "time-ms").integer.value_or(-1);
  const std::vector<Answer>& listed = FieldOfAnswer(opened, "files").items;
  if (time_ms < 0 || listed.empty() || listed.size() % 2 != 0) return malformed;
  time_ms_ = static_cast<std::uint64_t>(time_ms);
  for (std::size_t i = 0; i < listed.size(); i += 2) {
    std::string name = listed[i].bytes.value_or("");
    const std::int64_t size = listed[i + 1].integer.value_or(-1);
    if (!archive::IsBaseFileName(name) || size < 0) return malformed;
    files_.push_back({std::move(name), static_cast<std::uint64_t>(size)});
  }
  return OkStatus();
}

std::vector<Answer> ServerCheckpoint::RequestPieces(const std::string& name, std::uint64_t offset,
                                                    std::size_t bytes, std::size_t piece_bytes) {
  std::deque<std::string> numbers;  // The requests point into these strings.
  const auto text_of = [&numbers](std::uint64_t number) -> std::string_view {
    return numbers.emplace_back(std::to_string(number));
  };
  std::vector<Client::Words> requests;
  for (std::size_t at = 0; at < bytes && requests.size() < kServerPiecesInFlight;
       at += piece_bytes) {
    requests.push_back(
        {"BEACH.PIECE", name, text_of(offset + at), text_of(std::min(piece_bytes, bytes - at))});
  }
  return client_.Pipeline(requests);
}

// The pieces become smaller if the server shortens one because of max-request-size, or refuses one
// because of client-memory. The replies after that piece are then discarded.
Status ServerCheckpoint::Read(const std::string& name, std::uint64_t offset, std::span<char> out) {
  std::size_t piece_bytes = kServerPieceBytesMax;
  while (!out.empty()) {
    for (const Answer& piece : RequestPieces(name, offset, out.size(), piece_bytes)) {
      if (!piece.status.ok()) {
        if (piece.status.error().code() != Code::kBusy || piece_bytes <= kServerPieceBytesMin)
          return InterruptedDownload(name, piece.status.error().message());
        piece_bytes /= 2;
        break;
      }
      const std::size_t wanted = std::min(piece_bytes, out.size());
      if (!piece.bytes || piece.bytes->empty() || piece.bytes->size() > wanted)
        return InterruptedDownload(name, "the file does not have its listed size");
      const std::size_t got = piece.bytes->copy(out.data(), wanted);
      out = out.subspan(got);
      offset += got;
      if (got < wanted) {
        piece_bytes = got;
        break;
      }
    }
  }
  return OkStatus();
}

Answer ServerCheckpoint::Release(const Client::Words& words) {
  is_open_ = false;
  return client_.Pipeline({&words, 1}).front();
}

Status ServerCheckpoint::ReportSaved() {
  const Answer released = Release({"BEACH.RELEASE", "SAVED"});
  RETURN_IF_ERROR(released.status);
  if (released.integer == 1) return OkStatus();
  return Error(Code::kIoError, "the server has already ended the download");
}

// Refuses to start an archive among other files, such as those of a repository or a database.
Status CheckMayBecomeArchive(const std::string& directory) {
  if (!CheckMayBeDirectory(directory).ok())
    return Error(Code::kInvalidArgument, directory + " is not a directory: name one");
  ASSIGN_OR_RETURN(const std::string name, archive::FindForeignName(PosixFileSystem(), directory));
  if (name.empty()) return OkStatus();
  return Error(
      Code::kInvalidArgument,
      fmt::format(
          "{} is neither empty ({}) nor a directory of downloaded or encrypted backups: name "
          "a directory that does not exist yet",
          directory, name));
}

// `time_ms` is a time at or after the last write of the checkpoint.
Result<BackupInfo> UploadCheckpoint(archive::CheckpointFiles& files, std::uint64_t time_ms,
                                    objects::ObjectStore& store, const Console& console) {
  ASSIGN_OR_RETURN(const archive::CheckpointSummary summary, archive::ReadCheckpointSummary(files));
  ASSIGN_OR_RETURN(const archive::LogId log,
                   archive::RegisterBackups(store, summary.database, cluster::kRootShard, time_ms));

  archive::BaseUpload upload(store, log, SystemEnvironment(), net::PosixNetwork());
  Progress progress(console, "copying", Progress::kBytes);
  const auto show = [&progress](const archive::UploadProgress& done) {
    progress.Show(done.uploaded_bytes, done.uploaded_bytes + done.reused_bytes, done.total_bytes);
    return OkStatus();
  };
  RETURN_IF_ERROR(upload.Upload(files, show).WithContext("no backup was created: "));
  const Result<archive::BaseRecord> base =
      upload.Record({.position = summary.last_seqno, .time_ms = time_ms});
  if (!base.ok() && base.error().code() == Code::kConflict) {
    return Error(Code::kBusy, "another process has added a backup of this database to " +
                                  store.url() + " meanwhile: run the command again");
  }
  if (!base.ok()) return base.error();
  return BackupInfo{.id = base->number,
                    .created_micros = base->time_ms * 1000,
                    .database = summary.database,
                    .last_seqno = summary.last_seqno,
                    .durable_index = summary.applied_index,
                    .files = base->files.size(),
                    .bytes = base->bytes(),
                    .new_files = upload.progress().uploaded_files,
                    .new_bytes = upload.progress().uploaded_bytes};
}

Result<BackupInfo> UploadServerBackup(Client& client, objects::ObjectStore& store,
                                      const Console& console) {
  ServerCheckpoint checkpoint(client);
  RETURN_IF_ERROR(checkpoint.Open());
  ASSIGN_OR_RETURN(BackupInfo made,
                   UploadCheckpoint(checkpoint, checkpoint.time_ms(), store, console));
  if (const Status reported = checkpoint.ReportSaved(); !reported.ok()) {
    Say("beach", "note: the backup is complete, but the server's metrics may not show it: " +
                     reported.error().message());
  }
  return made;
}

}  // namespace

Result<bool> IsUploadedBackup(const Common& common, const BackupArguments& arguments) {
  if (arguments.download && common.remote == nullptr) {
    return Error(Code::kInvalidArgument,
                 "--download requires --connect: with --db, the backup is already written here");
  }
  const std::string& address = arguments.repository;
  const bool is_url = objects::IsUrl(address);
  ASSIGN_OR_RETURN(const bool is_sharded,
                   common.remote != nullptr ? common.remote->IsSharded() : Result<bool>(false));
  if (is_sharded) {
    if (!arguments.download && (is_url || address.starts_with('/'))) return false;
    return Error(Code::kInvalidArgument,
                 "the nodes of a sharded cluster store its backup themselves: omit --download, and "
                 "name a bucket, or the absolute path of a directory that all nodes share");
  }
  if (is_url) return true;
  if (common.remote != nullptr && !arguments.download) {
    if (address.starts_with('/')) return false;
    return Error(Code::kInvalidArgument,
                 "expected an absolute path on the server's machine: add --download to write the "
                 "backup on this machine");
  }
  ASSIGN_OR_RETURN(const bool is_archive, archive::HoldsLogDescription(PosixFileSystem(), address));
  const bool needs_archive = arguments.download || !arguments.key_file.empty();
  if (!is_archive && needs_archive) RETURN_IF_ERROR(CheckMayBecomeArchive(address));
  return is_archive || needs_archive;
}

Result<BackupInfo> UploadBackup(const Common& common, DatabaseUse& db,
                                const BackupArguments& arguments, const Console& console) {
  ASSIGN_OR_RETURN(const std::unique_ptr<objects::ObjectStore> store, OpenBackupStore(arguments));
  if (common.remote != nullptr) return UploadServerBackup(common.remote->client(), *store, console);
  ASSIGN_OR_RETURN(PinnedTables pinned, PinnedTables::Of(db.local()));
  const std::uint64_t time_ms = pinned.clock().WallMicros() / 1000;
  PinnedCheckpoint checkpoint(std::move(pinned));
  return UploadCheckpoint(checkpoint, time_ms, *store, console);
}

}  // namespace beachdb::tools
