#include "io/file_system.h"

#include "base/failpoint.h"
#include "base/try.h"

namespace beachdb {

Status File::WriteZeros(std::uint64_t offset, std::uint64_t size) {
  return WriteAt(offset, std::string(static_cast<std::size_t>(size), '\0'));
}

Result<std::shared_ptr<FileSystem>> FileSystem::Enter(const std::string& /*directory*/) {
  // Return a shared_ptr that points to this object but does not own it.
  return std::shared_ptr<FileSystem>(std::shared_ptr<void>(), this);
}

Result<NameKind> FileSystem::KindOf(const std::string& path) {
  ASSIGN_OR_RETURN(const bool exists, Exists(path));
  return exists ? NameKind::kFile : NameKind::kNothing;
}

Result<bool> FileSystem::HasOtherNames(const std::string& /*path*/) { return false; }

Status FileSystem::RemoveDirectory(const std::string& path) {
  return Error(Code::kNotSupported, path + ": this file system cannot remove directories");
}

Status FileSystem::LinkInto(FileSystem& /*there*/, const std::string& from, const std::string& to) {
  return Link(from, to);
}

void FileSystem::ReadMany(std::span<ReadRequest> requests) {
  for (ReadRequest& request : requests) {
    File& file = *request.file;
    if (request.memory_only) {
      request.got = file.ReadWithoutWaiting(request.offset, request.out) ? request.out.size() : 0;
    } else {
      request.got = file.ReadAt(request.offset, request.out);
    }
  }
}

Result<std::unique_ptr<FileLock>> FileSystem::LockBeside(const std::string& /*path*/) {
  return std::unique_ptr<FileLock>();
}

Result<std::string> FileSystem::ReadFile(const std::string& path, std::uint64_t limit) {
  ASSIGN_OR_RETURN(const auto file, Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const std::uint64_t size, file->Size());
  if (size > limit) {
    return Error(Code::kCorruption, path + " is " + std::to_string(size) +
                                        " bytes long, want at most " + std::to_string(limit));
  }
  std::string contents(static_cast<std::size_t>(size), '\0');
  ASSIGN_OR_RETURN(const std::size_t read, file->ReadAt(0, contents));
  contents.resize(read);
  return contents;
}

Status FileSystem::WriteFileSynced(const std::string& path, std::string_view contents) {
  ASSIGN_OR_RETURN(const auto file, Open(path, OpenMode::kReplace));
  RETURN_IF_ERROR(file->WriteAt(0, contents));
  return file->Sync();
}

Status FileSystem::WriteFileSynced(const std::string& path, std::string_view contents,
                                   Failpoint sync) {
  ASSIGN_OR_RETURN(const auto file, Open(path, OpenMode::kReplace));
  RETURN_IF_ERROR(file->WriteAt(0, contents));
  return SyncStep(sync, [&] { return file->Sync(); });
}

}  // namespace beachdb
