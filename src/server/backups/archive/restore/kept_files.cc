#include "archive/restore/kept_files.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>

#include "base/try.h"
#include "format/file_names.h"
#include "server_base/data_directory.h"

namespace beachdb::archive {
namespace {

Result<bool> SyncIfMatching(FileSystem& fs, const std::string& path, const BaseFile& wanted,
                            const std::function<Status(File&)>& sync) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs.Open(path, OpenMode::kReadWrite));
  ASSIGN_OR_RETURN(const std::uint64_t size, file->Size());
  if (size != wanted.size) return false;
  FileHasher hasher;
  std::string buffer(std::min<std::uint64_t>(size, 1u << 20), '\0');
  for (std::uint64_t offset = 0; offset < size; offset += buffer.size()) {
    ASSIGN_OR_RETURN(const std::size_t read, file->ReadAt(offset, buffer));
    hasher.Add({buffer.data(), read});
  }
  if (hasher.hash() != wanted.hash) return false;
  RETURN_IF_ERROR(sync(*file));
  return true;
}

}  // namespace

Result<std::vector<BaseFile>> KeepMatchingFiles(FileSystem& fs, const std::string& folder,
                                                const BaseRecord& record,
                                                const std::function<Status(File&)>& sync) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(folder));
  std::set<std::string> kept;
  for (const std::string& name : names) {
    const std::string path = JoinPath(folder, name);
    const BaseFile* const wanted = record.Find(name);
    ASSIGN_OR_RETURN(const bool matches, wanted != nullptr ? SyncIfMatching(fs, path, *wanted, sync)
                                                           : Result<bool>(false));
    if (matches) {
      kept.insert(name);
    } else {
      RETURN_IF_ERROR(RemoveTree(fs, path));
    }
  }
  std::vector<BaseFile> missing = record.files;
  std::erase_if(missing, [&](const BaseFile& file) { return kept.contains(file.name); });
  return missing;
}

}  // namespace beachdb::archive
