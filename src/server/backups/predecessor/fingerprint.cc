#include "predecessor/fingerprint.h"

#include <algorithm>
#include <cstdint>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/try.h"
#include "format/file_names.h"

namespace beachdb::predecessor {
namespace {

Result<std::string> ReadFingerprint(FileSystem& fs, const std::string& path) {
  constexpr std::uint64_t kEndBytes = 4096;
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const std::uint64_t size, file->Size());
  std::string end(std::min(size, kEndBytes), '\0');
  std::uint32_t checksum = 0;
  for (const std::uint64_t offset : {std::uint64_t{0}, size - end.size()}) {
    RETURN_IF_ERROR(file->ReadAt(offset, end));
    checksum = crc32c::Extend(checksum, end);
  }
  return fmt::format("{:08x} {}", checksum, size);
}

}  // namespace

std::string FingerprintOf(FileSystem& fs, const std::string& path) {
  const Result<std::string> fingerprint = ReadFingerprint(fs, path);
  return fingerprint.ok() ? *fingerprint : "unreadable";
}

std::vector<std::string> ListAppendOnlyFiles(FileSystem& fs, const RedisFolder& folder) {
  std::vector<std::string> paths;
  if (!folder.single_aof.empty()) paths.push_back(folder.single_aof);
  if (folder.aof_folder.empty()) return paths;
  const Result<std::vector<std::string>> names = fs.List(folder.aof_folder);
  if (!names.ok()) return paths;
  for (const std::string& name : *names) {
    if (name.ends_with(".rdb") || name.ends_with(".aof"))
      paths.push_back(JoinPath(folder.aof_folder, name));
  }
  return paths;
}

Fingerprints FingerprintsOf(FileSystem& fs, const service::Settings& settings,
                            const RedisFolder& folder) {
  Fingerprints prints;
  if (!folder.snapshot.empty()) prints.snapshot = FingerprintOf(fs, folder.snapshot);
  if (folder.aof().empty()) return prints;
  // The files of a damaged manifest may still be new. Their load reports the damage.
  const Result<std::vector<std::string>> listed = PathsOfAof(fs, settings, folder);
  const std::vector<std::string> paths = listed.ok() ? *listed : ListAppendOnlyFiles(fs, folder);
  for (const std::string& path : paths) {
    const std::string print = FingerprintOf(fs, path);
    if (!print.ends_with(" 0"))
      prints.append_only += (prints.append_only.empty() ? "" : " ") + print;
  }
  // Without a preamble, Redis rewrites an empty keyspace as empty files, and those are a state too.
  if (prints.append_only.empty() && !paths.empty())
    prints.append_only = FingerprintOf(fs, paths.front());
  return prints;
}

}  // namespace beachdb::predecessor
