#include "archive/source_support.h"

#include <algorithm>

#include "base/try.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "format/text_line.h"

namespace beachdb::archive {
namespace {

constexpr std::uint64_t kSpareBytesPerLogByte = 4;

}  // namespace

Result<std::string> ReadDatabaseUuid(const ServedDb& served) {
  return ReadDatabaseUuid(served.fs(), served.path());
}

Result<std::string> ReadDatabaseUuid(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const std::string line,
                   fs.ReadFile(JoinPath(path, kIdentityName), kTextLineSizeMax));
  ASSIGN_OR_RETURN(const DatabaseId id, DecodeIdentity(line));
  return FormatDatabaseId(id);
}

Result<CheckpointSummary> CreateCheckpoint(const ServedDb& served, const std::string& directory) {
  RETURN_IF_ERROR(served.Current()->Checkpoint(directory));
  LocalCheckpoint files(served.fs(), directory);
  return ReadCheckpointSummary(files);
}

std::uint64_t UnarchivedBytesMax(std::uint64_t buffer_bytes, const LogSpace& space) {
  const std::uint64_t available =
      space.free_bytes + std::min(space.log_bytes, UINT64_MAX - space.free_bytes);
  return std::min(buffer_bytes,
                  (available - std::min(available, space.reserve_bytes)) / kSpareBytesPerLogByte);
}

std::uint64_t FreeBytesToKeep(std::uint64_t log_bytes, std::uint64_t reserve_bytes) {
  return reserve_bytes + kSpareBytesPerLogByte * log_bytes;
}

}  // namespace beachdb::archive
