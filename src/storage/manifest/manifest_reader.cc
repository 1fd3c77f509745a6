#include "manifest/manifest_reader.h"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <utility>

#include "base/try.h"
#include "format/file_names.h"
#include "manifest/manifest_snapshot.h"
#include "record/record_reader.h"

namespace beachdb {

namespace {

// Verifies the file header and returns its incompatible feature bits.
Result<std::uint32_t> CheckHeader(File& file, const FileIdentity& want) {
  std::array<char, kFileHeaderSize> bytes{};
  ASSIGN_OR_RETURN(const std::size_t size, file.ReadAt(0, bytes));
  const auto header = CheckFileHeader(std::string_view(bytes.data(), size), kManifestMagic, want);
  if (!header.ok()) return header.error().WithContext(file.path() + ": ");
  return header->incompatible_features;
}

Status ApplyRecord(const Record& record, std::uint64_t index, StateBuilder& builder,
                   std::uint64_t& snapshot_records) {
  if (index == 0) {
    if (record.type != RecordType::kManifestSnapshot) {
      return Error(Code::kCorruption, "the first record must be a snapshot, found type " +
                                          std::to_string(static_cast<int>(record.type)));
    }
    ASSIGN_OR_RETURN(const ManifestSnapshot snapshot, DecodeSnapshot(record.payload));
    RETURN_IF_ERROR(CheckSnapshot(snapshot));
    snapshot_records = snapshot.records;
    return builder.Apply(snapshot.edit);
  }
  if (record.type != RecordType::kManifestEdit) {
    return Error(Code::kCorruption, "only edits may follow the snapshot, found type " +
                                        std::to_string(static_cast<int>(record.type)));
  }
  ASSIGN_OR_RETURN(const VersionEdit edit, DecodeVersionEdit(record.payload));
  return builder.Apply(edit);
}

// Decides whether the bytes after the last valid record are a torn edit or corruption. Returns a
// description of a torn edit, an empty string if there are no such bytes, or kCorruption.
//
// A crash can tear only the last edit, because each edit is synced before the next begins. Bad
// bytes are therefore corruption if a valid record follows them. An incomplete snapshot is always
// corruption, because the snapshot was synced before CURRENT named the file.
Result<std::string> JudgeTail(RecordReader& reader, std::uint64_t records,
                              std::uint64_t snapshot_records) {
  const RecordStop stop = reader.stop();
  if (records == 0 || records < snapshot_records) {
    return Error(Code::kCorruption,
                 stop.message + "; the snapshot that every MANIFEST begins with is incomplete (" +
                     std::to_string(records) + " of " +
                     (records == 0 ? "its" : std::to_string(snapshot_records)) +
                     " records): restore the file from a backup");
  }
  if (stop.offset == reader.file_size()) return std::string();
  const std::uint64_t next_place = stop.offset + kRecordAlignment;
  if (next_place < reader.file_size()) {
    ASSIGN_OR_RETURN(const auto next, reader.FindNextValid(next_place));
    if (next) {
      return Error(Code::kCorruption, stop.message + "; a valid record follows at offset " +
                                          std::to_string(*next) +
                                          ", so this is damage, not a torn end: restore the file "
                                          "from a backup");
    }
  }
  return stop.message;
}

}  // namespace

Result<LoadedManifest> LoadManifest(FileSystem& fs, const std::string& directory,
                                    std::uint64_t number, const DatabaseId& database) {
  return LoadManifestFile(fs, JoinPath(directory, ManifestName(number)), {database, number});
}

Result<LoadedManifest> LoadManifestFile(FileSystem& fs, const std::string& path,
                                        const FileIdentity& identity) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const std::uint32_t features, CheckHeader(*file, identity));
  ASSIGN_OR_RETURN(RecordReader reader, RecordReader::Open(*file, identity, kFileHeaderSize));

  StateBuilder builder;
  LoadedManifest loaded;
  std::uint64_t snapshot_records = 0;
  Record record;
  for (;; ++loaded.records) {
    ASSIGN_OR_RETURN(const bool found, reader.Next(record));
    if (!found) break;
    if (loaded.records > 0 && loaded.records >= snapshot_records) {
      loaded.last_edit = record.payload;
      loaded.last_edit_offset = record.offset;
      loaded.durable_index_before = builder.durable_index();
    }
    RETURN_IF_ERROR(
        ApplyRecord(record, loaded.records, builder, snapshot_records)
            .WithContext(path + ": record at offset " + std::to_string(record.offset) + ": "));
  }
  if (loaded.last_edit.empty()) loaded.durable_index_before = builder.durable_index();
  loaded.end = reader.stop().offset;
  ASSIGN_OR_RETURN(loaded.torn, JudgeTail(reader, loaded.records, snapshot_records));
  RETURN_IF_ERROR(CheckVersion(builder.version()).WithContext(path + ": "));
  loaded.next_file_number = builder.next_file_number();
  loaded.state = std::move(builder).Finish();
  loaded.state.features = features;
  loaded.has_edit_count = loaded.state.edit_count != 0;
  loaded.state.edit_count =
      std::max<std::uint64_t>(loaded.state.edit_count, 1) + (loaded.records - snapshot_records);
  return loaded;
}

}  // namespace beachdb
