#include "service/session/downloads.h"

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "server_base/data_directory.h"
#include "service/errors.h"
#include "service/service.h"

namespace beachdb::service {
namespace {

// Returns an error unless at least `bytes_min` are known to be free.
Status CheckSpaceForDownload(const Result<std::uint64_t>& free_bytes, std::uint64_t bytes_min) {
  if (!free_bytes.ok()) return free_bytes.error();
  if (*free_bytes >= bytes_min) return OkStatus();
  return Error(
      Code::kNoSpace,
      fmt::format("only {} of its disk space was left: free some space there, and download "
                  "the backup again",
                  FormatBytes(*free_bytes)));
}

}  // namespace

Result<std::vector<Downloads::FileSize>> Downloads::Open(std::uint64_t connection, Db& db) {
  End(connection);
  RemoveEnded();
  ASSIGN_OR_RETURN(const std::string folder, Reserve(connection));
  // A connection that closes from now on finds the download, and ends it.
  Result<Download> created = TryAgain("the connection is closed");
  if (IsConnected(connection)) created = CreateCheckpoint(db, folder);
  MutexLock lock(mu_);
  Download& download = by_folder_.at(folder);
  download.is_busy = false;
  download.used_at = service_.clock.MonotonicNanos();
  if (!created.ok()) {
    download.has_ended = true;
    return created.error();
  }
  download.files = std::move(created->files);
  download.free_bytes_min = created->free_bytes_min;
  return download.files;
}

Result<std::string> Downloads::Reserve(std::uint64_t connection) {
  MutexLock lock(mu_);
  if (by_folder_.size() >= kCheckpointsMax) {
    return TryAgain(
        fmt::format("{} clients are already downloading a backup; retry when one has finished",
                    kCheckpointsMax));
  }
  std::string folder = fmt::format("{}/{}{}", service_.settings.dir, OwnPrefix(), ++opened_);
  by_folder_.emplace(folder, Download{.connection = connection});
  return folder;
}

std::string Downloads::OwnPrefix() const {
  return fmt::format("{}{:016x}-", kFolderPrefix, service_.run_id);
}

bool Downloads::IsConnected(std::uint64_t connection) const {
  bool is_open = false;
  service_.clients.Visit(connection, connection, [&is_open](const ClientInfo& client) {
    is_open = client.activity->closed == 0;
    return false;
  });
  return is_open;
}

Result<Downloads::Download> Downloads::CreateCheckpoint(Db& db, const std::string& folder) const {
  FileSystem& fs = service_.environment.file_system();
  RETURN_IF_ERROR(db.Checkpoint(folder));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(folder));
  std::vector<FileSize> files;
  files.reserve(names.size());
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(const std::uint64_t bytes, fs.FileSize(fmt::format("{}/{}", folder, name)));
    files.push_back({name, bytes});
  }
  ASSIGN_OR_RETURN(const std::uint64_t free_bytes, fs.FreeSpace(folder));
  return Download{.files = std::move(files),
                  .free_bytes_min = FreeBytesMinForCheckpoint(free_bytes)};
}

// The path consists only of names that the server has chosen or listed, so no name from a client
// can lead out of the checkpoint.
Result<std::string> Downloads::PathOf(std::uint64_t connection, std::string_view name) {
  MutexLock lock(mu_);
  for (auto& [folder, download] : by_folder_) {
    if (download.connection != connection || download.has_ended || download.is_busy) continue;
    const auto file = std::lower_bound(
        download.files.begin(), download.files.end(), name,
        [](const FileSize& listed, std::string_view wanted) { return listed.name < wanted; });
    if (file == download.files.end() || file->name != name)
      return InvalidArgument("not the name of a file that BEACH.DOWNLOAD has listed");
    download.used_at = service_.clock.MonotonicNanos();
    return folder + "/" + file->name;
  }
  if (const auto dropped = dropped_.find(connection); dropped != dropped_.end())
    return dropped->second;
  return InvalidArgument(
      "this connection has no download: BEACH.DOWNLOAD opens one, which ends with its connection "
      "or when it is idle for longer than scan-timeout");
}

Result<std::size_t> Downloads::Read(std::uint64_t connection, std::string_view name,
                                    std::uint64_t offset, std::span<char> out) {
  ASSIGN_OR_RETURN(const std::string path, PathOf(connection, name));
  Result<std::unique_ptr<File>> opened =
      service_.environment.file_system().Open(path, OpenMode::kRead);
  // If the download has ended just now, its reason is the better error.
  if (!opened.ok()) RETURN_IF_ERROR(PathOf(connection, name));
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, std::move(opened));
  ASSIGN_OR_RETURN(const std::uint64_t size, file->Size());
  if (offset >= size) return std::size_t{0};
  return file->ReadAt(offset, out);
}

bool Downloads::End(std::uint64_t connection) {
  MutexLock lock(mu_);
  bool was_open = dropped_.erase(connection) != 0;
  for (auto& [folder, download] : by_folder_) {
    if (download.connection == connection && !std::exchange(download.has_ended, true))
      was_open = true;
  }
  return was_open;
}

bool Downloads::empty() {
  MutexLock lock(mu_);
  return by_folder_.empty();
}

void Downloads::Sweep() {
  FileSystem& fs = service_.environment.file_system();
  for (const Error& error : EndOverdue(fs.FreeSpace(service_.settings.dir)))
    service_.logger.Warning(error.message());
  RemoveEnded();
}

std::vector<Error> Downloads::EndOverdue(const Result<std::uint64_t>& free_bytes) {
  std::vector<Error> errors;
  MutexLock lock(mu_);
  for (auto& [folder, download] : by_folder_) {
    if (download.is_busy || download.has_ended) continue;
    const Status space = CheckSpaceForDownload(free_bytes, download.free_bytes_min);
    if (!space.ok()) {
      errors.push_back(
          space.error().WithContext("the server has ended the download of a backup: "));
      dropped_.emplace(download.connection, errors.back());
    }
    download.has_ended = !space.ok() || service_.clock.MonotonicNanos() - download.used_at >
                                            service_.settings.scan_timeout;
  }
  return errors;
}

void Downloads::RemoveEnded() {
  MutexLock lock(mu_);
  for (auto entry = by_folder_.begin(); entry != by_folder_.end();) {
    Download& download = entry->second;
    if (download.is_busy || !download.has_ended) {
      ++entry;
      continue;
    }
    download.is_busy = true;  // No other thread erases a busy entry, so the iterator stays valid.
    {
      const MutexUnlock unlock(mu_);
      RemoveFolder(entry->first);
    }
    entry = by_folder_.erase(entry);
  }
}

void Downloads::RemoveAll() {
  {
    MutexLock lock(mu_);
    for (auto& [folder, download] : by_folder_) download.has_ended = true;
  }
  RemoveEnded();
}

void Downloads::RemoveLeftovers() const {
  const std::string& directory = service_.settings.dir;
  const Result<std::vector<std::string>> names = service_.environment.file_system().List(directory);
  if (!names.ok()) {
    return service_.logger.Warning("cannot look for the checkpoints of earlier downloads: " +
                                   names.error().message());
  }
  for (const std::string& name : *names) {
    if (name.starts_with(kFolderPrefix) && !name.starts_with(OwnPrefix()))
      RemoveFolder(fmt::format("{}/{}", directory, name));
  }
}

void Downloads::RemoveFolder(const std::string& folder) const {
  if (const Status removed = RemoveTree(service_.environment.file_system(), folder);
      !removed.ok()) {
    service_.logger.Warning(
        fmt::format("cannot remove the checkpoint of a download: {}; remove {}, or the next start "
                    "of the server does so",
                    removed.error().message(), folder));
  }
}

}  // namespace beachdb::service
