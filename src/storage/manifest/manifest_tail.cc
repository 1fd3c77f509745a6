#include "manifest/manifest_tail.h"

#include <string_view>
#include <utility>

#include "base/try.h"
#include "format/current.h"
#include "format/file_names.h"
#include "format/text_line.h"
#include "record/record_format.h"
#include "record/record_tail.h"

namespace beachdb {
namespace {

Result<std::string> ReadHeaderBytes(File& file) {
  std::string header(kFileHeaderSize, '\0');
  RETURN_IF_ERROR(file.ReadAt(0, header));
  return header;
}

// Applies the edits in `records`, whose checksums have been verified.
Result<ManifestState> WithEdits(const ManifestState& state, std::string_view records) {
  StateBuilder builder(state, 0);
  while (!records.empty()) {
    const RecordHeader header = LoadRecordHeader(records.data());
    ASSIGN_OR_RETURN(const VersionEdit edit,
                     DecodeVersionEdit(records.substr(kRecordHeaderSize, header.length)));
    RETURN_IF_ERROR(builder.Apply(edit));
    records.remove_prefix(RecordSize(header.length));
  }
  RETURN_IF_ERROR(CheckValueCounts(builder.version()));
  return std::move(builder).Finish();
}

}  // namespace

ManifestTail::ManifestTail(FileSystem& fs, std::string directory, const FileIdentity& identity)
    : fs_(fs), directory_(std::move(directory)), identity_(identity) {}

Result<std::unique_ptr<ManifestTail>> ManifestTail::Open(FileSystem& fs,
                                                         const std::string& directory,
                                                         const DatabaseId& database,
                                                         const Manifest& recovered) {
  const std::uint64_t number = recovered.file_number();
  std::unique_ptr<ManifestTail> tail(new ManifestTail(fs, directory, {database, number}));
  ASSIGN_OR_RETURN(tail->file_,
                   fs.Open(JoinPath(directory, ManifestName(number)), OpenMode::kRead));
  ASSIGN_OR_RETURN(tail->header_, ReadHeaderBytes(*tail->file_));
  tail->end_ = recovered.end();
  tail->state_ = recovered.state();
  return tail;
}

Result<bool> ManifestTail::Poll() {
  std::string records;
  ASSIGN_OR_RETURN(const bool intact, ReadRecordTail(*file_, identity_, end_, records));
  if (records.empty()) return intact;
  ASSIGN_OR_RETURN(state_, WithEdits(state_, records).WithContext(file_->path() + ": "));
  end_ += records.size();
  return intact;
}

Result<bool> ManifestTail::IsLive() const {
  // A file that cannot be read or opened was probably removed. If there is another cause, the
  // caller gets the error when it reads the manifest from the start.
  const auto current = fs_.ReadFile(JoinPath(directory_, kCurrentName), kTextLineSizeMax);
  if (!current.ok() || *current != EncodeCurrent(identity_.number)) return false;
  const auto named = fs_.Open(file_->path(), OpenMode::kRead);
  if (!named.ok()) return false;
  ASSIGN_OR_RETURN(const std::string header, ReadHeaderBytes(**named));
  ASSIGN_OR_RETURN(const std::uint64_t size, (*named)->Size());
  return header == header_ && size >= end_;
}

}  // namespace beachdb
