#include "objects/directory_store.h"

#include <algorithm>
#include <atomic>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/failpoint.h"
#include "base/mutex.h"
#include "base/random.h"
#include "base/try.h"
#include "objects/number_folders.h"
#include "objects/object_names.h"

namespace beachdb::objects {
namespace {

// A step is tried this many times if another process keeps removing or recreating its folder.
constexpr int kFolderRaceAttempts = 8;
// A temporary file of this age is left over from a crash. If its writer is still alive after all,
// removing the file only makes that writer's creation fail.
constexpr std::uint64_t kTemporaryLifeSeconds = 3600;

// Returns the part of `name` before its last slash, or an empty string if it has none.
std::string FolderOf(const std::string& name) {
  const std::size_t slash = name.rfind('/');
  return slash == std::string::npos ? std::string() : name.substr(0, slash);
}

class DirectoryStore final : public ObjectStore {
 public:
  DirectoryStore(std::string root, Environment& environment)
      : root_(std::move(root)),
        fs_(environment.file_system()),
        clock_(environment.clock()),
        random_(environment.Seed()) {}

  Result<Creation> Create(const std::string& name, std::string_view bytes) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    RETURN_IF_ERROR(CheckObjectSize(name, bytes.size()));
    return Serve<Creation>([&] { return CreateObject(name, bytes); });
  }

  Result<std::optional<std::string>> ReadRange(const std::string& name, std::uint64_t offset,
                                               std::size_t bytes_max) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    return Serve<std::optional<std::string>>([&] { return ReadObject(name, offset, bytes_max); });
  }

  Result<std::vector<ObjectInfo>> List(const std::string& folder, const std::string& after,
                                       std::size_t count_max) override {
    RETURN_IF_ERROR(CheckFolderName(folder));
    return Serve<std::vector<ObjectInfo>>([&] { return ListObjects(folder, after, count_max); });
  }

  Status Delete(const std::string& name) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    return Serve<void>([&] { return DeleteObject(name); });
  }

  void Cancel() override { cancelled_ = true; }
  std::string url() const override { return root_; }
  std::uint64_t requests() const override { return requests_; }

 private:
  struct Found {
    ObjectInfo object;
    std::string file;
  };
  struct Listing {
    bool is_full() const { return found.size() == count_max; }

    std::string_view after;
    std::size_t count_max = 0;
    std::vector<Found> found;
  };

  // Runs a request between two checks of the directory (invariant 4).
  template <typename T, typename Request>
  Result<T> Serve(const Request& request) {
    RETURN_IF_ERROR(CheckRunning());
    ++requests_;
    RETURN_IF_ERROR(CheckHasNotVanished());
    Result<T> result = request();
    RETURN_IF_ERROR(CheckHasNotVanished());
    return result;
  }

  Result<Creation> CreateObject(const std::string& name, std::string_view bytes) {
    RETURN_IF_ERROR(PrepareTemporaryFolder());
    ASSIGN_OR_RETURN(const std::string file, FileOf(name));
    ASSIGN_OR_RETURN(const std::string temporary, WriteTemporary(bytes));
    Result<Creation> creation = LinkToName(temporary, file);
    // After a failed sync, the temporary file stays (invariant 2).
    if (creation.ok()) RETURN_IF_ERROR(SyncName(file));
    RemoveTemporary(temporary);
    if (!creation.ok()) RemoveEmptyFolders(file);
    return creation;
  }

  Result<std::optional<std::string>> ReadObject(const std::string& name, std::uint64_t offset,
                                                std::size_t bytes_max) {
    ASSIGN_OR_RETURN(const std::string file, FileOf(name));
    ASSIGN_OR_RETURN(const bool exists, IsObject(file));
    if (!exists) return std::optional<std::string>();
    Result<std::string> bytes = ReadPart(file, offset, bytes_max);
    if (!bytes.ok()) {
      RETURN_IF_ERROR(UnlessDeleted(file, bytes.error()));
      return std::optional<std::string>();
    }
    ASSIGN_OR_RETURN(const std::vector<std::string> unfinished, TemporaryFiles());
    if (!unfinished.empty()) RETURN_IF_ERROR(SyncName(file));
    return std::optional<std::string>(std::move(*bytes));
  }

  Result<std::vector<ObjectInfo>> ListObjects(const std::string& folder, const std::string& after,
                                              std::size_t count_max) {
    Listing listing{.after = after, .count_max = count_max};
    RETURN_IF_ERROR(ListFolder(folder, listing));
    ASSIGN_OR_RETURN(const std::vector<std::string> unfinished, TemporaryFiles());
    if (!unfinished.empty()) RETURN_IF_ERROR(SyncNames(listing.found));
    std::vector<ObjectInfo> objects;
    objects.reserve(listing.found.size());
    for (Found& found : listing.found) objects.push_back(std::move(found.object));
    return objects;
  }

  Status DeleteObject(const std::string& name) {
    // A copy from a bucket can have added a second file for the object.
    const std::string spread = SpreadPath(name);
    if (spread != name) RETURN_IF_ERROR(RemoveName(spread));
    return RemoveName(name);
  }

  // Returns the relative path of the file that holds the object, or that would hold it. Except for
  // the listings, the functions below take such a path as their `name`.
  Result<std::string> FileOf(const std::string& name) {
    std::string spread = SpreadPath(name);
    if (spread == name) return spread;
    ASSIGN_OR_RETURN(const bool is_copied, IsObject(name));
    return is_copied ? name : spread;
  }

  std::string PathOf(std::string_view name) const {
    if (name.empty()) return root_;
    return fmt::format("{}{}{}", root_, root_.ends_with('/') ? "" : "/", name);
  }
  std::string TemporaryPath(std::string_view file) const {
    return fmt::format("{}/{}", PathOf(kTemporaryFolder), file);
  }

  Status CheckRunning() const {
    if (cancelled_) return Error(Code::kShutDown, root_ + ": the request was cancelled");
    return OkStatus();
  }
  Status CheckHasNotVanished() {
    // This order tolerates another thread that creates the directory meanwhile.
    const bool has_existed = has_existed_;
    ASSIGN_OR_RETURN(const bool exists, IsFolder(root_));
    if (exists) has_existed_ = true;
    if (exists || !has_existed) return OkStatus();
    return Error(Code::kIoError, root_ +
                                     ": the directory has vanished: mount its volume again, or "
                                     "create the directory if its files are lost");
  }

  // The file system also creates the missing parents of a folder, which must not include a
  // directory that has vanished.
  Status CreateFolder(const std::string& path) {
    ASSIGN_OR_RETURN(const bool exists, IsFolder(path));
    if (exists) return OkStatus();
    RETURN_IF_ERROR(CheckHasNotVanished());
    return fs_.CreateDirectory(path);
  }

  Result<bool> IsObject(const std::string& name) {
    ASSIGN_OR_RETURN(const NameKind kind, fs_.KindOf(PathOf(name)));
    return kind == NameKind::kFile;
  }
  // Returns `error`, unless the absence of the object explains it.
  Status UnlessDeleted(const std::string& name, const Error& error) {
    ASSIGN_OR_RETURN(const bool exists, IsObject(name));
    if (exists) return error;
    return OkStatus();
  }
  // Returns the sorted entries of the folder `path`, or none if there is no such folder.
  Result<std::vector<std::string>> EntriesOf(const std::string& path) {
    for (int attempt = 1;; ++attempt) {
      Result<std::vector<std::string>> entries = fs_.List(path);
      if (entries.ok() || attempt == kFolderRaceAttempts) return entries;
      ASSIGN_OR_RETURN(const NameKind kind, fs_.KindOf(path));
      if (kind == NameKind::kNothing || kind == NameKind::kFile) return std::vector<std::string>();
    }
  }

  // ---- temporary files --------------------------------------------------------------------------

  Result<std::vector<std::string>> TemporaryFiles() { return EntriesOf(PathOf(kTemporaryFolder)); }

  // Creates the directory if it is new, and otherwise removes the leftovers of crashes.
  Status PrepareTemporaryFolder() {
    const Result<std::vector<std::string>> files = fs_.List(PathOf(kTemporaryFolder));
    if (!files.ok()) {
      RETURN_IF_ERROR(CreateFolder(root_));
      has_existed_ = true;
      RETURN_IF_ERROR(SyncParentsOfRoot());
      return CreateFolder(PathOf(kTemporaryFolder));
    }
    const std::uint64_t now = clock_.WallMicros() / 1'000'000;
    for (const std::string& file : *files) {
      // A name without a time, such as the ".nfs" file of an NFS client, counts as old.
      std::uint64_t created = 0;
      std::from_chars(file.data(), file.data() + file.size(), created);
      if (std::max(now, created) - std::min(now, created) > kTemporaryLifeSeconds) {
        RemoveTemporary(TemporaryPath(file));
      }
    }
    return OkStatus();
  }

  Status SyncParentsOfRoot() {
    for (std::string folder = root_; folder != "/" && folder != ".";) {
      const bool absolute = folder.starts_with('/');
      folder = FolderOf(folder);
      if (folder.empty()) folder = absolute ? "/" : ".";
      // FAILPOINT: object_root_sync
      Status synced = SyncStep("object_root_sync", [&] { return fs_.SyncDirectory(folder); });
      // A folder that this user may not read cannot be synced, and belongs to the administrator.
      if (!synced.ok() && fs_.List(folder).ok()) return synced;
    }
    return OkStatus();
  }

  // Writes and syncs a new temporary file, and returns its path.
  Result<std::string> WriteTemporary(std::string_view bytes) {
    std::uint64_t number = 0;
    {
      MutexLock lock(mu_);
      number = random_.Next();
    }
    std::string path =
        TemporaryPath(fmt::format("{}-{:016x}", clock_.WallMicros() / 1'000'000, number));
    ASSIGN_OR_RETURN(std::unique_ptr<File> file, fs_.Open(path, OpenMode::kCreate));
    // FAILPOINT: object_write
    Status written = Step("object_write", [&] { return file->WriteAt(0, bytes); });
    // FAILPOINT: object_file_sync
    if (written.ok()) written = SyncStep("object_file_sync", [&] { return file->Sync(); });
    file.reset();
    if (written.ok()) return path;
    RemoveTemporary(path);
    return written.error();
  }

  // Ignores a failure, because the file holds no object and a later creation removes it.
  void RemoveTemporary(const std::string& path) {
    // FAILPOINT: object_temporary_remove
    static_cast<void>(Step("object_temporary_remove", [&] { return fs_.RemoveFile(path); }));
  }

  // ---- names ------------------------------------------------------------------------------------

  Result<Creation> LinkToName(const std::string& temporary, const std::string& name) {
    const std::string path = PathOf(name);
    for (int attempt = 1;; ++attempt) {
      RETURN_IF_ERROR(CheckRunning());
      Status linked = CreateFolder(PathOf(FolderOf(name)));
      // FAILPOINT: object_link
      if (linked.ok()) linked = Step("object_link", [&] { return fs_.Link(temporary, path); });
      if (linked.ok()) return Creation::kCreated;
      ASSIGN_OR_RETURN(const NameKind kind, fs_.KindOf(path));
      if (kind == NameKind::kFile) return Creation::kExists;
      if (kind != NameKind::kNothing) {
        return Error(Code::kInvalidArgument,
                     path + " exists, but is not a regular file: remove it, or name another place");
      }
      const Error& error = linked.error();
      if (error.code() == Code::kNotSupported) {
        return Error(Code::kInvalidArgument,
                     error.message() +
                         ": the directory must be on one file system that has "
                         "hard links, such as ext4, XFS or NFS");
      }
      if (error.code() != Code::kIoError || attempt == kFolderRaceAttempts) return error;
    }
  }

  // Makes the name of an object durable. It syncs every folder on the way, because the process
  // that has created one of them may not have synced it yet. It skips the folders on the way to
  // `done`, which the caller has just synced.
  Status SyncName(const std::string& name, std::string_view done = {}) {
    for (std::size_t end = 0; end != std::string::npos; end = name.find('/', end + 1)) {
      if (end == 0 ? !done.empty() : done.starts_with(name.substr(0, end + 1))) continue;
      const std::string folder = PathOf(name.substr(0, end));
      // FAILPOINT: object_folder_sync
      const Status synced =
          SyncStep("object_folder_sync", [&] { return fs_.SyncDirectory(folder); });
      if (!synced.ok()) return UnlessDeleted(name, synced.error());
    }
    return OkStatus();
  }

  Status SyncNames(const std::vector<Found>& listed) {
    std::string_view done;
    for (const Found& found : listed) {
      RETURN_IF_ERROR(SyncName(found.file, done));
      done = found.file;
    }
    return OkStatus();
  }

  Status RemoveName(const std::string& name) {
    // FAILPOINT: object_remove
    const Status removed = Step("object_remove", [&] { return fs_.RemoveFile(PathOf(name)); });
    if (!removed.ok()) RETURN_IF_ERROR(UnlessDeleted(name, removed.error()));
    // A missing object needs the sync too, because an interrupted call may have removed it.
    RETURN_IF_ERROR(SyncRemoval(name));
    RemoveEmptyFolders(name);
    return OkStatus();
  }

  // Makes the absence of an object durable, by syncing the deepest of its folders that exists.
  Status SyncRemoval(const std::string& name) {
    for (std::string folder = name; !folder.empty();) {
      folder = FolderOf(folder);
      const std::string path = PathOf(folder);
      ASSIGN_OR_RETURN(const bool existed, IsFolder(path));
      if (!existed) continue;
      // FAILPOINT: object_remove_sync
      Status synced = SyncStep("object_remove_sync", [&] { return fs_.SyncDirectory(path); });
      if (synced.ok()) break;
      ASSIGN_OR_RETURN(const bool exists, IsFolder(path));
      if (exists) return synced;
    }
    return OkStatus();
  }

  // Returns true also for a symbolic link, because the directory of the store may be one.
  Result<bool> IsFolder(const std::string& path) {
    ASSIGN_OR_RETURN(const NameKind kind, fs_.KindOf(path));
    return kind == NameKind::kDirectory || kind == NameKind::kLink;
  }

  // Tries to remove each folder of `name`. The file system refuses that for a folder with entries.
  void RemoveEmptyFolders(const std::string& name) {
    for (std::string folder = FolderOf(name); !folder.empty(); folder = FolderOf(folder)) {
      static_cast<void>(fs_.RemoveDirectory(PathOf(folder)));
    }
  }

  // ---- reading ----------------------------------------------------------------------------------

  Result<std::string> ReadPart(const std::string& name, std::uint64_t offset,
                               std::size_t bytes_max) {
    ASSIGN_OR_RETURN(const auto file, fs_.Open(PathOf(name), OpenMode::kRead));
    ASSIGN_OR_RETURN(const std::uint64_t size, file->Size());
    if (offset >= size) return std::string();
    const std::size_t wanted = std::min<std::uint64_t>(size - offset, bytes_max);
    RETURN_IF_ERROR(CheckObjectSize(name, wanted));
    std::string bytes(wanted, '\0');
    ASSIGN_OR_RETURN(const std::size_t read, file->ReadAt(offset, bytes));
    if (read == wanted) return bytes;
    return Error(Code::kIoError, fmt::format("read {}: expected {} bytes, but the file ends at {}",
                                             file->path(), offset + wanted, offset + read));
  }

  // ---- listing ----------------------------------------------------------------------------------

  // Adds the objects below `folder`, which is empty or ends in a slash.
  Status ListFolder(const std::string& folder, Listing& listing) {
    if (listing.is_full()) return OkStatus();
    RETURN_IF_ERROR(CheckRunning());
    ASSIGN_OR_RETURN(const std::vector<std::string> entries, EntriesOf(PathOf(FolderOf(folder))));
    Listing plain{.after = listing.after, .count_max = listing.count_max - listing.found.size()};
    Listing spread = plain;
    RETURN_IF_ERROR(ListPlain(folder, entries, plain));
    RETURN_IF_ERROR(ListSpread(folder, folder, entries, spread));
    std::set_union(plain.found.begin(), plain.found.end(), spread.found.begin(), spread.found.end(),
                   std::back_inserter(listing.found),
                   [](const Found& a, const Found& b) { return a.object.name < b.object.name; });
    listing.found.resize(std::min(listing.found.size(), listing.count_max));
    return OkStatus();
  }

  // Adds the objects below `folder`, except those in its own number folders.
  Status ListPlain(const std::string& folder, const std::vector<std::string>& entries,
                   Listing& listing) {
    // The entry "a" precedes "a.b", but the object "a/c" follows it. A subfolder therefore waits
    // here until a greater name appears. The last one is always the smallest.
    std::vector<std::string> waiting;
    for (const std::string& entry : entries) {
      const std::string name = folder + entry;
      // The objects of an entry precede `name` + '0', because '0' follows the slash.
      if (name + '0' <= listing.after || !CheckObjectName(name).ok()) continue;
      for (; !waiting.empty() && waiting.back() < name; waiting.pop_back()) {
        RETURN_IF_ERROR(ListFolder(waiting.back(), listing));
      }
      if (listing.is_full()) return OkStatus();
      ASSIGN_OR_RETURN(const NameKind kind, fs_.KindOf(PathOf(name)));
      if (kind == NameKind::kDirectory) waiting.push_back(name + '/');
      if (kind == NameKind::kFile && name > listing.after) {
        RETURN_IF_ERROR(ListFile(name, name, listing));
      }
    }
    for (; !waiting.empty(); waiting.pop_back()) {
      RETURN_IF_ERROR(ListFolder(waiting.back(), listing));
    }
    return OkStatus();
  }

  // Adds the objects in and below the number folders among `entries`, which are the entries of
  // `place`. The names of these objects begin with `start`.
  Status ListSpread(const std::string& place, const std::string& start,
                    const std::vector<std::string>& entries, Listing& listing) {
    const std::string folder = start.substr(0, start.rfind('/') + 1);
    for (const std::string& entry : entries) {
      if (listing.is_full()) break;
      const std::string path = place + entry;
      if (IsNumberFolder(entry)) {
        RETURN_IF_ERROR(
            ListNumberFolder(path, start + std::string(DigitsOfFolder(entry)), listing));
        continue;
      }
      const std::string name = folder + entry;
      if (name == path || name <= listing.after || SpreadPath(name) != path) continue;
      ASSIGN_OR_RETURN(const bool is_file, IsObject(path));
      if (is_file && CheckObjectName(name).ok()) RETURN_IF_ERROR(ListFile(name, path, listing));
    }
    return OkStatus();
  }

  // Adds the objects below the number folder `path`, whose names begin with `start`.
  Status ListNumberFolder(const std::string& path, const std::string& start, Listing& listing) {
    if (start < listing.after.substr(0, start.size())) return OkStatus();
    RETURN_IF_ERROR(CheckRunning());
    ASSIGN_OR_RETURN(const NameKind kind, fs_.KindOf(PathOf(path)));
    if (kind != NameKind::kDirectory) return OkStatus();
    ASSIGN_OR_RETURN(const std::vector<std::string> entries, EntriesOf(PathOf(path)));
    return ListSpread(path + '/', start, entries, listing);
  }

  Status ListFile(const std::string& name, const std::string& file, Listing& listing) {
    const Result<std::uint64_t> size = fs_.FileSize(PathOf(file));
    if (!size.ok()) return UnlessDeleted(file, size.error());
    listing.found.push_back({.object = {.name = name, .size = *size}, .file = file});
    return OkStatus();
  }

  const std::string root_;
  FileSystem& fs_;
  Clock& clock_;
  Mutex mu_;
  Random random_ GUARDED_BY(mu_);
  std::atomic<bool> cancelled_ = false;
  std::atomic<bool> has_existed_ = false;  // the directory (invariant 4)
  std::atomic<std::uint64_t> requests_ = 0;
};

}  // namespace

Result<std::unique_ptr<ObjectStore>> OpenDirectoryStore(std::string path,
                                                        Environment& environment) {
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  // A file system that is out of order may recover, so the requests report that error instead.
  const Result<NameKind> kind = environment.file_system().KindOf(path);
  if (kind.ok() && (*kind == NameKind::kFile || *kind == NameKind::kOther)) {
    return Error(Code::kInvalidArgument,
                 path + ": expected a directory, found a file: name another path");
  }
  return std::unique_ptr<ObjectStore>(
      std::make_unique<DirectoryStore>(std::move(path), environment));
}

}  // namespace beachdb::objects
