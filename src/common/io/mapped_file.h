// A read-only File that reads from a memory mapping and holds no file descriptor. A process may
// have far more mappings than open files. Like an open file, a mapped file remains readable after
// it is deleted.
//
// Reads are fast if the data is in the page cache, and slower than read(2) if it is not. A failed
// read returns kIoError without a cause, because the kernel does not report why a mapped page is
// unavailable. The thread-safety rules are those of File.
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
