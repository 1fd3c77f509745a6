// Writes an export to a newly created file, or to the console.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "base/try.h"
#include "beachdb/result.h"
#include "io/file_system.h"
#include "tools/cli/console.h"
#include "tools/cli/descriptor.h"

namespace beachdb::tools {

class ExportOutput {
 public:
  explicit ExportOutput(Console& console) : console_(console) {}
  ~ExportOutput() {
    if (fd_ >= 0) ::close(fd_);
  }
  ExportOutput(const ExportOutput&) = delete;
  ExportOutput& operator=(const ExportOutput&) = delete;

  Status Open(const std::string& path) {
    if (path == "-") return OkStatus();
    path_ = path;
    fd_ = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd_ >= 0) return OkStatus();
    if (errno == EEXIST) return AlreadyExists(path);
    return Error(Code::kInvalidArgument,
                 fmt::format("cannot create {}: {}", path, std::strerror(errno)));
  }

  // Works like Open, but writes to a temporary name, which Finish changes to `path`.
  Status OpenTemporary(const std::string& path) {
    if (path == "-") return OkStatus();
    RETURN_IF_ERROR(CheckAbsent(path));
    final_path_ = path;
    return Open(fmt::format("{}.partial-{}", path, ::getpid()));
  }

  Status Write(std::string_view bytes) {
    bytes_ += bytes.size();
    if (path_.empty()) {
      console_.WriteBytes(bytes);
      return OkStatus();
    }
    constexpr std::size_t kBuffer = 1u << 20;
    buffer_ += bytes;
    return buffer_.size() < kBuffer ? OkStatus() : Flush();
  }

  // Flushes the output. If the output is a file, also syncs the file and its directory.
  Status Finish() {
    if (path_.empty()) return console_.Flush();
    RETURN_IF_ERROR(Flush());
    if (::fsync(fd_) != 0) return Failed("syncing");
    if (!final_path_.empty()) {
      RETURN_IF_ERROR(CheckAbsent(final_path_));
      RETURN_IF_ERROR(PosixFileSystem().Rename(path_, final_path_));
      path_ = final_path_;
    }
    const std::size_t slash = path_.rfind('/');
    const std::string parent = slash == std::string::npos ? "." : path_.substr(0, slash + 1);
    return PosixFileSystem().SyncDirectory(parent);
  }

  // Removes the output file of a failed export. A partial file could be mistaken for a complete
  // export, and would make the next export to the same path fail.
  Status Discard() { return path_.empty() ? OkStatus() : PosixFileSystem().RemoveFile(path_); }

  bool to_file() const { return !path_.empty(); }
  bool closed() const { return path_.empty() && console_.closed(); }
  std::uint64_t bytes() const { return bytes_; }

 private:
  static Error AlreadyExists(const std::string& path) {
    return {Code::kInvalidArgument,
            path + " already exists and is not overwritten: name another file"};
  }
  static Status CheckAbsent(const std::string& path) {
    ASSIGN_OR_RETURN(const bool exists, PosixFileSystem().Exists(path));
    return exists ? AlreadyExists(path) : OkStatus();
  }
  Status Flush() {
    if (!WriteAll(fd_, buffer_)) return Failed("writing");
    buffer_.clear();
    return OkStatus();
  }
  Error Failed(const char* doing) const {
    return {errno == ENOSPC ? Code::kNoSpace : Code::kIoError,
            fmt::format("{} {}: {}{}", doing, path_, std::strerror(errno),
                        final_path_.empty()
                            ? "; the file is incomplete, and its last record may be cut short"
                            : "")};
  }

  Console& console_;
  std::string path_;        // empty when writing to the console
  std::string final_path_;  // empty unless path_ is temporary
  int fd_ = -1;
  std::string buffer_;
  std::uint64_t bytes_ = 0;
};

}  // namespace beachdb::tools
