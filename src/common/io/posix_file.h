// Implements File with a POSIX file descriptor.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <string>

#include "io/file_system.h"
#include "io/mapped_reader.h"
#include "io/posix_path.h"

namespace beachdb {

class PosixFile final : public File {
 public:
  // Implements FileSystem::Open. Falls back to buffered I/O if the mode `io` is not available.
  static Result<std::unique_ptr<File>> Open(const PosixPath& path, OpenMode mode, IoMode io);

  ~PosixFile() override;

  // Implements FileSystem::ReadMany. REQUIRES: every file is a PosixFile.
  static void ReadMany(std::span<ReadRequest> requests);

  Result<std::size_t> ReadAt(std::uint64_t offset, std::span<char> out) override;
  Status WriteAt(std::uint64_t offset, std::string_view data) override;
  Status WriteZeros(std::uint64_t offset, std::uint64_t size) override;
  Status StartWriteback(std::uint64_t offset, std::uint64_t size) override;
  Status Sync() override;
  Status SyncRange(std::uint64_t offset, std::uint64_t size) override;
  Status Allocate(std::uint64_t size) override;
  Status Truncate(std::uint64_t size) override;
  Result<std::uint64_t> Size() override;
  bool IsUnlinked() override;
  Result<std::span<char>> Map(std::uint64_t size) override;
  std::uint64_t SkipUnwritten(std::uint64_t offset) override;
  bool ReadWithoutWaiting(std::uint64_t offset, std::span<char> out) override;
  bool ReadCached(std::uint64_t offset, std::span<char> out) override;
  bool ReadCachedWithCrc(std::uint64_t offset, std::span<char> out, std::uint32_t* crc) override;
  void Prefetch(std::uint64_t offset, std::uint64_t size) override;
  void Fetch(std::uint64_t offset, std::uint64_t size) override;
  bool IsMostlyCached() override;
  std::size_t alignment() const override { return alignment_; }

 private:
  PosixFile(std::string path, int fd, std::size_t alignment)
      : File(std::move(path)), fd_(fd), alignment_(alignment) {}

  // Returns the file's MappedReader, which is created on first use. Returns nullptr if the file
  // uses direct I/O or cannot be mapped.
  MappedReader* Reader();
  // Returns whether the arguments have the alignment that File::alignment requires.
  bool Aligned(std::uint64_t offset, const void* data, std::size_t size) const;
  // Finishes a ReadAt whose first `done` bytes have already been read. Returns the total bytes
  // read.
  Result<std::size_t> ReadRest(std::uint64_t offset, std::span<char> out, std::size_t done);
  // These two methods implement WriteAt and WriteZeros, without checking the alignment.
  Status Write(std::uint64_t offset, std::string_view data);
  Status WriteZeroPieces(std::uint64_t offset, std::uint64_t size);

  const int fd_;
  const std::size_t alignment_;
  std::span<char> mapping_;
  std::once_flag reader_made_;
  std::unique_ptr<MappedReader> reader_;
};

}  // namespace beachdb
