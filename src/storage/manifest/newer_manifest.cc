#include "manifest/newer_manifest.h"

#include <vector>

#include "base/try.h"
#include "format/file_names.h"
#include "manifest/manifest_reader.h"

namespace beachdb {
namespace {

bool IsAhead(const LoadedManifest& other, bool has_higher_number, const ManifestState& live) {
  // An edit is appended only after CURRENT durably names the file, so CURRENT has gone back.
  if (has_higher_number && !other.last_edit.empty()) return true;
  // A release up to 0.5.0 drops the edit count, so the predecessor of its MANIFEST may have more
  // edits. A predecessor never has more writes.
  if (!has_higher_number && other.state.last_seqno <= live.last_seqno) return false;
  // A leftover can be ahead by one edit, which was not synced and which a power cut has removed
  // from the live MANIFEST.
  return other.has_edit_count && other.state.edit_count > live.edit_count + 1;
}

}  // namespace

Result<std::optional<std::uint64_t>> FindNewerManifest(FileSystem& fs, const std::string& directory,
                                                       const FileIdentity& live,
                                                       const ManifestState& state) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  std::optional<std::uint64_t> newest;
  std::uint64_t most_edits = 0;
  for (const std::string& name : names) {
    const auto file = ParseFileName(name);
    if (!file || file->type != FileType::kManifest || file->number == live.number) continue;
    // An entry that cannot be opened counts as another program's, and recovery leaves it alone.
    const std::string path = JoinPath(directory, name);
    const auto kind = fs.KindOf(path);
    if (!kind.ok() || *kind != NameKind::kFile || !fs.Open(path, OpenMode::kRead).ok()) continue;
    const auto other = LoadManifest(fs, directory, file->number, live.database);
    if (!other.ok()) {
      const Code code = other.error().code();
      if (code == Code::kCorruption || code == Code::kNotSupported) continue;
      return other.error();
    }
    if (!IsAhead(*other, file->number > live.number, state)) continue;
    if (other->state.edit_count < most_edits) continue;
    newest = file->number;
    most_edits = other->state.edit_count;
  }
  return newest;
}

}  // namespace beachdb
