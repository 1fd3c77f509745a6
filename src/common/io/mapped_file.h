// A file without a file descriptor: mapped, and copied from. A process may have far more mappings
// than open files, and a file that is mapped stays after its name has gone, as an open one does.
//
// It reads at the page cache's pace what that holds, and slower than read(2) what it does not.
//
// Thread safety: as File. Errors: kIoError; the kernel does not tell why a page of a mapping is
// missing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "io/file_mapping.h"
#include "io/read_only_file.h"

namespace beachdb {

class MappedFile final : public ReadOnlyFile {
 public:
  MappedFile(std::string path, std::unique_ptr<FileMapping> file)
      : ReadOnlyFile(std::move(path)), file_(std::move(file)) {}

  Result<std::size_t> ReadAt(std::uint64_t offset, std::span<char> out) override;
  Result<std::uint64_t> Size() override { return std::uint64_t{file_->bytes().size()}; }
  void Prefetch(std::uint64_t offset, std::uint64_t size) override;
  std::size_t alignment() const override { return 1; }

 private:
  const std::unique_ptr<FileMapping> file_;
};

}  // namespace beachdb
