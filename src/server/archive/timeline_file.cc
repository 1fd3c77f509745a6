#include "archive/timeline_file.h"

#include <string_view>

#include <fmt/format.h>

#include "archive/names.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/text_line.h"
#include "io/labelled_file.h"
#include "server_base/data_directory.h"

namespace beachdb::archive {
namespace {

constexpr std::string_view kTimelineFileName = "TIMELINE";
constexpr std::string_view kTimelineFileLabel = "beachdb-timeline ";

std::string EncodeTimelineFile(const TimelineHome& home, std::uint64_t timeline) {
  return EncodeTextLine(fmt::format("{}1 {} {} {} {}", kTimelineFileLabel, TimelineText(timeline),
                                    home.database, home.directory_inode, home.identity_inode));
}

}  // namespace

Result<std::optional<std::uint64_t>> ReadTimelineFile(FileSystem& fs, const TimelineHome& home) {
  constexpr std::size_t kOffset = kTimelineFileLabel.size() + 2;
  constexpr std::size_t kDigits = 16;
  ASSIGN_OR_RETURN(
      const std::optional<std::string> line,
      ReadLabelledFile(fs, JoinPath(home.directory, kTimelineFileName), kTimelineFileLabel));
  if (!line || line->size() < kOffset) return std::optional<std::uint64_t>();
  const std::optional<std::uint64_t> timeline = ParseTimeline(line->substr(kOffset, kDigits));
  return timeline && *line == EncodeTimelineFile(home, *timeline) ? timeline : std::nullopt;
}

Status WriteTimelineFile(FileSystem& fs, const TimelineHome& home, std::uint64_t timeline) {
  const std::string path = JoinPath(home.directory, kTimelineFileName);
  ASSIGN_OR_RETURN(const bool is_ours, HasTimelineFile(fs, home.directory));
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(path));
  if (!is_ours && kind != NameKind::kNothing) {
    return Error(Code::kInvalidArgument,
                 path + " is not a file of beachd, but the archive needs that name: move it away");
  }
  return ReplaceFileDurably(fs, home.directory, kTimelineFileName,
                            EncodeTimelineFile(home, timeline));
}

Result<bool> HasTimelineFile(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(
      const std::optional<std::string> line,
      ReadLabelledFile(fs, JoinPath(directory, kTimelineFileName), kTimelineFileLabel));
  return line.has_value();
}

Status RemoveTimelineFile(FileSystem& fs, const std::string& directory) {
  // The file may return after a power cut. The change feed is off by then, so the server could not
  // continue that timeline.
  return fs.RemoveFile(JoinPath(directory, kTimelineFileName));
}

}  // namespace beachdb::archive
