#include "tools/inspect/closed_database.h"

#include <filesystem>
#include <system_error>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "compaction/level_shape.h"
#include "engine/find_database.h"
#include "engine/tree_stats.h"
#include "format/current.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "format/member_files.h"
#include "manifest/manifest_reader.h"
#include "recovery/recovery.h"
#include "sstable/table.h"
#include "tree/sizes.h"

namespace beachdb::tools {
namespace {

constexpr std::uint64_t kLineMax = 4096;  // the maximum size of CURRENT and IDENTITY, in bytes
// The size of a temporary block cache, which exists only because Table::Open requires one.
constexpr std::size_t kCacheBytes = 4u << 20;

Result<ClosedDatabase> ReadOnce(FileSystem& fs, const std::string& directory) {
  ClosedDatabase database;
  ASSIGN_OR_RETURN(const std::string identity,
                   fs.ReadFile(JoinPath(directory, kIdentityName), kLineMax));
  const auto id = DecodeIdentity(identity);
  if (!id.ok()) return id.error().WithContext(directory + "/");
  database.identity = *id;
  ASSIGN_OR_RETURN(const std::string current,
                   fs.ReadFile(JoinPath(directory, kCurrentName), kLineMax));
  const auto number = DecodeCurrent(current);
  if (!number.ok()) return number.error().WithContext(directory + "/");
  ASSIGN_OR_RETURN(LoadedManifest loaded, LoadManifest(fs, directory, *number, *id));
  database.state = std::move(loaded.state);
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  for (const std::string& name : names) {
    const auto file = ParseFileName(name);
    if (file && file->type == FileType::kLog && file->number >= database.state.log_number) {
      ++database.logs;
    }
  }
  return database;
}

}  // namespace

Status CheckMayBeDirectory(const std::string& path) {
  std::error_code unknown;
  const auto status = std::filesystem::status(path, unknown);
  if (std::filesystem::exists(status) && !std::filesystem::is_directory(status)) {
    return Error(Code::kInvalidArgument, path + " is a file: expected the directory of a database");
  }
  if (status.type() == std::filesystem::file_type::not_found &&
      std::filesystem::is_symlink(std::filesystem::symlink_status(path, unknown))) {
    return Error(Code::kInvalidArgument,
                 path + " is a broken symbolic link: create its target, or name another directory");
  }
  return OkStatus();
}

Result<std::string> DatabasePath(const std::string& directory) {
  return beachdb::FindDatabase(PosixFileSystem(), directory).WithContext(directory + ": ");
}

std::string LockPath(const std::string& directory) {
  const std::string path = JoinPath(directory, kLockName);
  std::error_code unknown;
  return std::filesystem::is_directory(path, unknown) ? JoinPath(directory, kInnerLockName) : path;
}

Status FindDatabase(const std::string& directory) {
  RETURN_IF_ERROR(CheckMayBeDirectory(directory));
  FileSystem& fs = PosixFileSystem();
  ASSIGN_OR_RETURN(const std::string path, DatabasePath(directory));
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(JoinPath(path, kCurrentName)));
  if (exists) return OkStatus();
  ASSIGN_OR_RETURN(const bool has_files, fs.Exists(path));
  if (has_files) RETURN_IF_ERROR(CheckCurrentNotLost(fs, path));
  // A server that starts like Redis keeps its database in one of these folders.
  for (const char* name : {"beachd-data", "db"}) {
    const std::string inner = JoinPath(directory, name);
    const Result<bool> found = fs.Exists(JoinPath(inner, kCurrentName));
    if (found.ok() && *found)
      return Error(
          Code::kInvalidArgument,
          fmt::format("{} holds no database, but {} does: name that directory", directory, inner));
  }
  return Error(Code::kInvalidArgument,
               directory + " holds no database: the commands put and load create one");
}

Result<ClosedDatabase> ClosedDatabase::Read(FileSystem& fs, const std::string& directory) {
  if (&fs == &PosixFileSystem()) RETURN_IF_ERROR(FindDatabase(directory));
  // If reading fails, retry once. A process that is writing to the database may have replaced the
  // MANIFEST just after we read its name from CURRENT.
  auto database = ReadOnce(fs, directory);
  return database.ok() ? std::move(database) : ReadOnce(fs, directory);
}

Stats ClosedDatabase::ToStats() const {
  const Version& version = *state.version;
  const LevelShape shape = ShapeOf(version, CompactionLimitsOf(Options()));
  Stats stats;
  AddTree(version, shape, stats);
  stats.last_seqno = state.last_seqno;
  stats.durable_index = state.durable_index;
  stats.pending_compaction_bytes = shape.debt_bytes;
  return stats;
}

Result<TableProperties> ReadTableProperties(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, fs.Open(path, OpenMode::kRead));
  std::string bytes(kFileHeaderSize, '\0');
  RETURN_IF_ERROR(ReadExactly(*file, 0, bytes).WithContext(path + ": "));
  const auto header = DecodeFileHeader(bytes, kTableMagic);
  if (!header.ok()) return header.error().WithContext(path + ": ");
  BlockCache cache(kCacheBytes);
  ASSIGN_OR_RETURN(const std::unique_ptr<Table> table,
                   Table::Open(std::move(file), header->identity, 0, cache, nullptr));
  return table->properties();
}

}  // namespace beachdb::tools
