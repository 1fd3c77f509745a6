#include "archive/timeline_file.h"

#include <string_view>

#include <fmt/format.h>

#include "archive/names.h"
#include "archive/node_file.h"
#include "base/try.h"
#include "format/text_line.h"

namespace beachdb::archive {
namespace {

constexpr NodeFile kTimelineFile{"TIMELINE", "beachdb-timeline "};

std::string EncodeTimelineFile(const TimelineHome& home, std::uint64_t timeline) {
  return EncodeTextLine(fmt::format("{}1 {} {} {} {}", kTimelineFile.label, TimelineText(timeline),
                                    home.database, home.directory_inode, home.identity_inode));
}

}  // namespace

Result<std::optional<std::uint64_t>> ReadTimelineFile(FileSystem& fs, const TimelineHome& home) {
  constexpr std::size_t kOffset = kTimelineFile.label.size() + 2;
  constexpr std::size_t kDigits = 16;
  ASSIGN_OR_RETURN(const std::optional<std::string> line, kTimelineFile.Read(fs, home.directory));
  if (!line || line->size() < kOffset) return std::optional<std::uint64_t>();
  const std::optional<std::uint64_t> timeline = ParseTimeline(line->substr(kOffset, kDigits));
  return timeline && *line == EncodeTimelineFile(home, *timeline) ? timeline : std::nullopt;
}

Status WriteTimelineFile(FileSystem& fs, const TimelineHome& home, std::uint64_t timeline) {
  return kTimelineFile.Write(fs, home.directory, EncodeTimelineFile(home, timeline));
}

Result<bool> HasTimelineFile(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::optional<std::string> line, kTimelineFile.Read(fs, directory));
  return line.has_value();
}

Status RemoveTimelineFile(FileSystem& fs, const std::string& directory) {
  // The file may return after a power cut. The change feed is off by then, so the server could not
  // continue that timeline.
  return fs.RemoveFile(kTimelineFile.PathIn(directory));
}

}  // namespace beachdb::archive
