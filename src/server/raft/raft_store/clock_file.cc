#include "raft_store/clock_file.h"

#include <charconv>
#include <string_view>

#include <fmt/format.h>

#include "base/try.h"
#include "format/file_names.h"
#include "format/text_line.h"
#include "io/labelled_file.h"
#include "raft_store/member_directory.h"
#include "server_base/data_directory.h"

namespace beachdb::cluster {
namespace {

constexpr std::string_view kClockName = "CLOCK";
constexpr std::string_view kClockLabel = "beachdb-clock 1 ";

std::string ClockLine(std::int64_t ahead_ms) { return fmt::format("{}{}", kClockLabel, ahead_ms); }

}  // namespace

Result<std::int64_t> ReadClockFile(FileSystem& fs, const std::string& directory) {
  const std::string path = JoinPath(RaftDirectory(directory), kClockName);
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  std::int64_t ahead_ms = 0;
  if (!exists) return ahead_ms;
  ASSIGN_OR_RETURN(const auto contents, ReadLabelledFile(fs, path, kClockLabel));
  ASSIGN_OR_RETURN(const std::string line, DecodeTextLine(contents.value_or(""), path));
  if (line.starts_with(kClockLabel))
    std::from_chars(line.data() + kClockLabel.size(), line.data() + line.size(), ahead_ms);
  if (ClockLine(ahead_ms) != line) return Error(Code::kCorruption, path + ": malformed line");
  return ahead_ms;
}

Status WriteClockFile(FileSystem& fs, const std::string& directory, std::int64_t ahead_ms) {
  return ReplaceFileDurably(fs, RaftDirectory(directory), kClockName,
                            EncodeTextLine(ClockLine(ahead_ms)));
}

}  // namespace beachdb::cluster
