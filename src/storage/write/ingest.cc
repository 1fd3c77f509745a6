#include "write/ingest.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/failpoint.h"
#include "base/strings.h"
#include "base/try.h"
#include "compaction/table_writer.h"
#include "format/file_names.h"
#include "sstable/table.h"
#include "sstable/table_file_writer.h"

namespace beachdb {
namespace {

constexpr std::size_t kCopyPiece = 1u << 20;  // bytes

struct Candidate {
  std::string path;
  FileMetadata file;
};

// Opens the table file at `path`, verifies all of its contents, and returns its metadata. The file
// was built elsewhere, so its database ID and file number are taken from its own header.
Result<Candidate> Examine(EngineContext& context, FileSystem& outside, const std::string& path) {
  ASSIGN_OR_RETURN(auto file, outside.Open(path, OpenMode::kRead));
  char bytes[kFileHeaderSize];
  RETURN_IF_ERROR(ReadExactly(*file, 0, bytes).WithContext(path + ": header: "));
  auto header = DecodeFileHeader({bytes, sizeof bytes}, kTableMagic);
  if (!header.ok()) return header.error().WithContext(path + ": ");
  ASSIGN_OR_RETURN(const auto table,
                   Table::Open(std::move(file), header->identity, 0, context.blocks, nullptr));
  const TableProperties& properties = table->properties();
  if (properties.job.origin != TableOrigin::kIngest || properties.largest_seqno != 0 ||
      properties.range_tombstones != 0) {
    return Error(Code::kInvalidArgument, path +
                                             ": it is a table of a database and was not built for "
                                             "ingestion: export and load it, or use a checkpoint");
  }
  Table::VerifyResult found = table->Verify();
  if (!found.problems.empty()) return Error(Code::kCorruption, found.problems.front());
  if (properties.job.is_value_table || found.references.values > 0) {
    return Error(
        Code::kInvalidArgument,
        path + ": it belongs to the value tables of a database: export and load that database");
  }
  ASSIGN_OR_RETURN(const std::uint64_t size, outside.FileSize(path));
  Candidate candidate{
      .path = path,
      .file = MetadataOf(
          0, {.properties = properties, .file_size = size, .file_checksum = found.file_checksum})};
  candidate.file.origin = FileOrigin{.identity = header->identity};
  // Take the summary of expiry times from Verify's scan of the entries, because table files from
  // older releases do not store that summary.
  candidate.file.endings = found.endings;
  return candidate;
}

Status CheckDisjoint(std::vector<Candidate>& candidates) {
  std::sort(candidates.begin(), candidates.end(), [](const Candidate& a, const Candidate& b) {
    return a.file.smallest < b.file.smallest;
  });
  for (std::size_t i = 1; i < candidates.size(); ++i) {
    const Candidate& left = candidates[i - 1];
    const Candidate& right = candidates[i];
    if (left.file.largest < right.file.smallest) continue;
    return Error(Code::kInvalidArgument, left.path + " and " + right.path + " overlap at key '" +
                                             EscapeBytes(right.file.smallest) +
                                             "': files that are ingested together must not "
                                             "overlap; ingest them one after the other");
  }
  return OkStatus();
}

Status Copy(EngineContext& context, FileSystem& outside, const Candidate& candidate,
            const std::string& to) {
  ASSIGN_OR_RETURN(auto from, outside.Open(candidate.path, OpenMode::kRead));
  ASSIGN_OR_RETURN(auto file, context.fs.Open(to, OpenMode::kCreate));
  TableFileWriter writer(std::move(file));
  std::string piece;
  for (std::uint64_t offset = 0; offset < candidate.file.size; offset += piece.size()) {
    piece.resize(std::min<std::uint64_t>(kCopyPiece, candidate.file.size - offset));
    RETURN_IF_ERROR(ReadExactly(*from, offset, piece).WithContext(candidate.path + ": "));
    RETURN_IF_ERROR(writer.Append(piece));
  }
  RETURN_IF_ERROR(writer.Finish());
  if (writer.checksum() == candidate.file.checksum) return OkStatus();
  return Error(Code::kCorruption, candidate.path + ": it changed while it was being copied");
}

// Creates a hard link to the table file at the path `to`, and syncs the file because its creator
// may not have done so. The file is copied instead if hard links are not supported. It is also
// copied if it already has other hard links, through which it could be modified later.
Status LinkOrCopy(EngineContext& context, FileSystem& outside, const Candidate& candidate,
                  const std::string& to) {
  ASSIGN_OR_RETURN(const bool shared, outside.HasOtherNames(candidate.path));
  if (shared) return Copy(context, outside, candidate, to);
  // FAILPOINT: ingest_link
  const Status linked =
      Step("ingest_link", [&] { return outside.LinkInto(context.fs, candidate.path, to); });
  if (!linked.ok() && linked.error().code() == Code::kNotSupported) {
    return Copy(context, outside, candidate, to);
  }
  RETURN_IF_ERROR(linked);
  ASSIGN_OR_RETURN(auto file, context.fs.Open(to, OpenMode::kRead));
  // FAILPOINT: ingest_sync
  return SyncStep("ingest_sync", [&] { return file->Sync(); });
}

}  // namespace

NewFiles::~NewFiles() {
  for (const std::uint64_t number : numbers_) {
    // Ignore a failed removal. The manifest does not refer to the file, so the next open removes
    // it.
    // FAILPOINT: ingest_discard
    static_cast<void>(Step("ingest_discard", [&] {
      return context_.fs.RemoveFile(JoinPath(context_.directory, TableName(number)));
    }));
  }
}

Result<std::vector<FileMetadata>> PrepareIngest(EngineContext& context, LsmTree& tree,
                                                FileSystem& outside,
                                                std::span<const std::string> paths, IngestMode mode,
                                                NewFiles& made) {
  std::vector<Candidate> candidates;
  for (const std::string& path : paths) {
    ASSIGN_OR_RETURN(Candidate candidate, Examine(context, outside, path));
    candidates.push_back(std::move(candidate));
  }
  RETURN_IF_ERROR(CheckDisjoint(candidates));
  IngestedTables::Notes notes;
  for (Candidate& candidate : candidates) {
    candidate.file.number = tree.NewFileNumber();
    notes.emplace(candidate.file.number, candidate.file.origin->identity);
  }
  RETURN_IF_ERROR(context.ingested.Note(notes));
  std::vector<FileMetadata> files;
  for (Candidate& candidate : candidates) {
    const std::string to = JoinPath(context.directory, TableName(candidate.file.number));
    made.Add(candidate.file.number);
    RETURN_IF_ERROR(mode == IngestMode::kMove ? LinkOrCopy(context, outside, candidate, to)
                                              : Copy(context, outside, candidate, to));
    files.push_back(std::move(candidate.file));
  }
  // FAILPOINT: ingest_directory_sync
  RETURN_IF_ERROR(SyncStep("ingest_directory_sync",
                           [&] { return context.fs.SyncDirectory(context.directory); }));
  return files;
}

}  // namespace beachdb
