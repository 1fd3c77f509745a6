#include "predecessor/saved_position.h"

#include <cstddef>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/try.h"
#include "format/file_names.h"
#include "predecessor/marker.h"
#include "server_base/data_directory.h"
#include "service/write/own_writes.h"

namespace beachdb::predecessor {

bool SavedPosition::IsCurrentIn(const Db& db) const {
  return service::LastChangeOfData(db) <= seqno && seqno <= db.GetSnapshot().seqno();
}

Result<std::optional<SavedPosition>> ReadSavedPosition(FileSystem& fs,
                                                       const std::string& directory) {
  const std::string path = JoinPath(directory, kSavedPositionName);
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (!exists) return std::optional<SavedPosition>();
  ASSIGN_OR_RETURN(const std::string text, fs.ReadFile(path, kMarkerBytesMax));
  std::string_view rest = text;
  std::string lines[3];
  for (std::string& line : lines) {
    const std::size_t end = rest.find('\n');
    if (end == std::string_view::npos) return std::optional<SavedPosition>();
    line = rest.substr(0, end);
    rest.remove_prefix(end + 1);
  }
  const std::optional<std::uint64_t> seqno = ParseNumber<std::uint64_t>(lines[0]);
  if (!seqno) return std::optional<SavedPosition>();
  return std::optional(SavedPosition{*seqno, {lines[1], lines[2]}});
}

Status WriteSavedPosition(FileSystem& fs, const std::string& directory,
                          const SavedPosition& position) {
  return ReplaceFileDurably(fs, directory, kSavedPositionName,
                            fmt::format("{}\n{}\n{}\n", position.seqno, position.files.snapshot,
                                        position.files.append_only));
}

}  // namespace beachdb::predecessor
