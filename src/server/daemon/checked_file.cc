#include "daemon/checked_file.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/try.h"
#include "format/file_names.h"
#include "server_base/data_directory.h"

namespace beachdb::server {
namespace {

std::string CheckedFileTrailer(std::string_view covered) {
  return fmt::format("{:08x}\n", crc32c::Value(covered));
}

}  // namespace

std::string CheckedFile::Frame(std::string_view body) const {
  const std::string covered = fmt::format("{}{}", label, body);
  return covered + CheckedFileTrailer(covered);
}

std::optional<std::string_view> CheckedFile::Unframe(std::string_view contents) const {
  constexpr std::size_t kTrailerSize = 9;
  if (!contents.starts_with(label) || contents.size() < label.size() + kTrailerSize)
    return std::nullopt;
  const std::string_view covered = contents.substr(0, contents.size() - kTrailerSize);
  if (!contents.ends_with(CheckedFileTrailer(covered))) return std::nullopt;
  return covered.substr(label.size());
}

Result<std::optional<std::string>> CheckedFile::Read(FileSystem& fs,
                                                     const std::string& directory) const {
  constexpr std::uint64_t kFileBytesMax = 64u << 20;
  const std::string path = JoinPath(directory, name);
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (!exists) return std::optional<std::string>();
  ASSIGN_OR_RETURN(std::string contents, fs.ReadFile(path, kFileBytesMax));
  return std::optional(std::move(contents));
}

Status CheckedFile::Write(FileSystem& fs, const std::string& directory,
                          std::string_view contents) const {
  constexpr std::uint64_t kReservedBytesMin = 8u << 10;
  RETURN_IF_ERROR(ReplaceFileDurably(fs, directory, name, contents));
  // The file is written, so a lack of space only puts the next change at risk of a retry.
  Status reserved = ReserveReplacement(
      fs, directory, name, std::max<std::uint64_t>(kReservedBytesMin, 2 * contents.size()));
  return reserved.ok() || reserved.error().code() == Code::kNoSpace ? OkStatus() : reserved;
}

}  // namespace beachdb::server
