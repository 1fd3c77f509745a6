#include "importer/files.h"

#include <ftw.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "base/strings.h"
#include "base/try.h"
#include "io/file_system.h"
#include "io/posix_error.h"

namespace beachdb::importer {

Descriptor::~Descriptor() {
  if (number_ >= 0) ::close(number_);
}

Result<std::vector<std::string>> ListSorted(const std::string& directory) {
  ASSIGN_OR_RETURN(auto names, PosixFileSystem().List(directory));
  std::sort(names.begin(), names.end());
  return names;
}

Result<std::string> ReadStart(const std::string& path, std::size_t size) {
  ASSIGN_OR_RETURN(const auto file, PosixFileSystem().Open(path, OpenMode::kRead));
  std::string bytes(size, '\0');
  ASSIGN_OR_RETURN(const std::size_t got, file->ReadAt(0, bytes));
  bytes.resize(got);
  return bytes;
}

Status RemoveTree(const std::string& directory) {
  constexpr int kOpenDirectoriesMax = 8;
  const auto remove = [](const char* path, const struct stat*, int, FTW*) {
    return std::remove(path);
  };
  if (::nftw(directory.c_str(), remove, kOpenDirectoriesMax, FTW_DEPTH | FTW_PHYS) != 0) {
    return PosixError("removing " + directory, errno);
  }
  return OkStatus();
}

std::string Quoted(std::string_view bytes) { return '"' + EscapeBytes(bytes) + '"'; }

void Say(std::string_view message) {
  std::fprintf(stderr, "beach_import: %.*s\n", static_cast<int>(message.size()), message.data());
}

}  // namespace beachdb::importer
