#include "tools/import/input_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "tools/cli/descriptor.h"

namespace beachdb::tools {

InputFile::InputFile(std::string name, int fd) : name_(std::move(name)), fd_(fd) {
  struct stat info {};
  if (::fstat(fd, &info) != 0 || !S_ISREG(info.st_mode)) return;
  const off_t begin = ::lseek(fd, 0, SEEK_CUR);
  if (begin < 0) return;
  is_file_ = true;
  begin_ = static_cast<std::uint64_t>(begin);
  total_bytes_ = static_cast<std::uint64_t>(std::max(info.st_size - begin, off_t{0}));
}

InputFile::InputFile(InputFile&& other) noexcept
    : name_(std::move(other.name_)),
      fd_(std::exchange(other.fd_, -1)),
      is_file_(other.is_file_),
      begin_(other.begin_),
      total_bytes_(other.total_bytes_),
      bytes_read_(other.bytes_read_) {}

InputFile::~InputFile() {
  if (fd_ > STDIN_FILENO) ::close(fd_);
}

Result<InputFile> InputFile::Open(const std::string& path) {
  if (path == "-") return InputFile("standard input", STDIN_FILENO);
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) {
    return Error(Code::kInvalidArgument,
                 fmt::format("cannot open {}: {}", path, std::strerror(errno)));
  }
  InputFile file(path, fd);
  struct stat info {};
  if (::fstat(fd, &info) != 0 || S_ISDIR(info.st_mode)) {
    return Error(Code::kInvalidArgument, fmt::format("{} is not a file but a directory", path));
  }
  return file;
}

Result<std::size_t> InputFile::Read(std::span<char> out) {
  const ssize_t got = ReadSome(fd_, out);
  if (got < 0) {
    return Error(Code::kIoError, fmt::format("reading {}: {}", name_, std::strerror(errno)));
  }
  bytes_read_ += static_cast<std::uint64_t>(got);
  return static_cast<std::size_t>(got);
}

Status InputFile::Rewind() {
  if (::lseek(fd_, static_cast<off_t>(begin_), SEEK_SET) < 0) {
    return Error(Code::kIoError, fmt::format("reading {} again: {}", name_, std::strerror(errno)));
  }
  bytes_read_ = 0;
  return OkStatus();
}

}  // namespace beachdb::tools
