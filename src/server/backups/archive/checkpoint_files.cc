#include "archive/checkpoint_files.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include <fmt/format.h>

#include "archive/base_record.h"
#include "base/try.h"
#include "format/current.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "io/heap_file_system.h"
#include "manifest/manifest_reader.h"

namespace beachdb::archive {
namespace {

using CheckpointSizes = std::map<std::string, std::uint64_t>;

// A MANIFEST of this size lists millions of tables.
constexpr std::uint64_t kCheckpointMetadataBytesMax = 256u << 20;

Result<std::string> ReadCheckpointMetadata(CheckpointFiles& files, const CheckpointSizes& sizes,
                                           const std::string& name) {
  const auto listed = sizes.find(name);
  if (listed == sizes.end()) return Error(Code::kCorruption, "the checkpoint has no file " + name);
  if (listed->second > kCheckpointMetadataBytesMax) {
    return Error(Code::kCorruption,
                 fmt::format("{} of the checkpoint has {} bytes: the limit is {}", name,
                             listed->second, kCheckpointMetadataBytesMax));
  }
  std::string bytes(listed->second, '\0');
  for (std::size_t offset = 0; offset < bytes.size(); offset += kPieceBytes) {
    const std::size_t size = std::min<std::size_t>(kPieceBytes, bytes.size() - offset);
    RETURN_IF_ERROR(files.Read(name, offset, {bytes.data() + offset, size}));
  }
  return bytes;
}

Result<ManifestState> ReadCheckpointManifest(CheckpointFiles& files, const CheckpointSizes& sizes,
                                             const DatabaseId& database) {
  ASSIGN_OR_RETURN(const std::string current,
                   ReadCheckpointMetadata(files, sizes, std::string(kCurrentName)));
  ASSIGN_OR_RETURN(const std::uint64_t number, DecodeCurrent(current));
  const std::string name = ManifestName(number);
  ASSIGN_OR_RETURN(const std::string bytes, ReadCheckpointMetadata(files, sizes, name));
  const std::shared_ptr<FileSystem> memory = MakeHeapFileSystem();
  ASSIGN_OR_RETURN(const std::unique_ptr<File> copy, memory->Open(name, OpenMode::kCreate));
  RETURN_IF_ERROR(copy->WriteAt(0, bytes));
  ASSIGN_OR_RETURN(LoadedManifest loaded, LoadManifestFile(*memory, name, {database, number}));
  if (!loaded.torn.empty()) return Error(Code::kCorruption, loaded.torn);
  return std::move(loaded.state);
}

}  // namespace

Result<std::vector<CheckpointFile>> LocalCheckpoint::List() {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(directory_));
  std::vector<CheckpointFile> files;
  for (const std::string& name : names) {
    const std::optional<ParsedName> parsed = ParseFileName(name);
    if (!parsed || (parsed->type != FileType::kTable && parsed->type != FileType::kManifest &&
                    parsed->type != FileType::kCurrent && parsed->type != FileType::kIdentity))
      continue;
    ASSIGN_OR_RETURN(const std::uint64_t size, fs_.FileSize(JoinPath(directory_, name)));
    files.push_back({name, size});
  }
  return files;
}

Status LocalCheckpoint::Read(const std::string& name, std::uint64_t offset, std::span<char> out) {
  const std::string path = JoinPath(directory_, name);
  if (file_ == nullptr || file_->path() != path) {
    ASSIGN_OR_RETURN(file_, fs_.Open(path, OpenMode::kRead));
  }
  ASSIGN_OR_RETURN(const std::size_t got, file_->ReadAt(offset, out));
  if (got == out.size()) return OkStatus();
  return Error(Code::kCorruption,
               fmt::format("{} ends at offset {}, before its listed size", path, offset + got));
}

Result<CheckpointSummary> ReadCheckpointSummary(CheckpointFiles& files) {
  ASSIGN_OR_RETURN(const std::vector<CheckpointFile> listed, files.List());
  CheckpointSizes sizes;
  for (const CheckpointFile& file : listed) sizes[file.name] = file.size;
  ASSIGN_OR_RETURN(const std::string identity,
                   ReadCheckpointMetadata(files, sizes, std::string(kIdentityName)));
  ASSIGN_OR_RETURN(const DatabaseId database, DecodeIdentity(identity));
  ASSIGN_OR_RETURN(const ManifestState state, ReadCheckpointManifest(files, sizes, database));

  CheckpointSummary summary;
  summary.database = FormatDatabaseId(database);
  summary.last_seqno = state.last_seqno;
  summary.applied_index = state.durable_index;
  for (const FileRef& table : state.version->AllFiles()) {
    const std::string name = TableName(table->number);
    const auto found = sizes.find(name);
    if (found == sizes.end() || found->second != table->size) {
      return Error(Code::kCorruption,
                   fmt::format("the table {} is missing, or does not have the {} bytes that the "
                               "MANIFEST records: run `beach verify` on the database",
                               name, table->size));
    }
    summary.tables[name] = {table->size, table->checksum};
  }
  return summary;
}

}  // namespace beachdb::archive
