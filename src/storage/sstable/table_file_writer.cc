#include "sstable/table_file_writer.h"

#include <algorithm>
#include <cstring>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/failpoint.h"
#include "base/huge_pages.h"
#include "base/round_up.h"
#include "base/try.h"
#include "format/file_header.h"

namespace beachdb {
namespace {

constexpr std::size_t kPiece = 1u << 20;  // the usual number of bytes per write

// The buffer is written to the file once it holds kPiece bytes. Its capacity is a little larger,
// so that the last block before a write usually fits without a reallocation.
constexpr std::size_t kWriteBufferBytes = kPiece + kPiece / 4;

}  // namespace

TableFileWriter::TableFileWriter(std::unique_ptr<File> file)
    : file_(std::move(file)), buffer_(kWriteBufferBytes) {
  CHECK(AlignedBuffer::kAlignment % file_->alignment() == 0);
}

char* TableFileWriter::Reserve(std::size_t size) {
  if (used_ + size > buffer_.size()) {
    // Finish pads the last write to the file's alignment. That padding needs no extra space here,
    // because AlignedBuffer rounds its size up to whole pages.
    AlignedBuffer buffer(used_ + size);
    std::memcpy(buffer.data(), buffer_.data(), used_);
    buffer_ = std::move(buffer);
  }
  return buffer_.data() + used_;
}

Status TableFileWriter::Commit(std::size_t size) {
  checksum_ = crc32c::Extend(checksum_, {buffer_.data() + used_, size});
  used_ += size;
  if (used_ < kPiece) return OkStatus();
  // Write only whole pieces, so that the kernel's page cache can hold each piece in one large folio
  // (a group of pages that it manages as a unit).
  return WriteFront(used_ / kPiece * kPiece);
}

Status TableFileWriter::Append(std::string_view bytes) {
  std::memcpy(Reserve(bytes.size()), bytes.data(), bytes.size());
  return Commit(bytes.size());
}

// AddFeature rewrites the file header, but need not update checksum_, the CRC of the whole file.
// The header ends with its own CRC, and any data followed by its own CRC always has the same CRC.
// The checksum of the file is therefore the same for every valid header.
Status TableFileWriter::AddFeature(std::uint32_t feature) {
  const auto patch = [feature](char* bytes) -> Status {
    ASSIGN_OR_RETURN(FileHeader header, DecodeFileHeader({bytes, kFileHeaderSize}, kTableMagic));
    header.incompatible_features |= feature;
    EncodeFileHeader(header).copy(bytes, kFileHeaderSize);
    return OkStatus();
  };
  if (written_ == 0) return patch(buffer_.data());
  const AlignedBuffer page(AlignedBuffer::kAlignment);
  ASSIGN_OR_RETURN(const std::size_t read, file_->ReadAt(0, {page.data(), page.size()}));
  if (read != page.size()) return Error(Code::kIoError, file_->path() + ": short read at offset 0");
  RETURN_IF_ERROR(patch(page.data()));
  return file_->WriteAt(0, {page.data(), page.size()});
}

// Writes the first `size` bytes of the buffer to the file.
Status TableFileWriter::WritePiece(std::size_t size) {
  RETURN_IF_ERROR(ErrorPoint("sst_write_error"));  // FAILPOINT: sst_write_error
  return file_->WriteAt(written_, {buffer_.data(), size});
}

// Writes the first `size` bytes of the buffer to the file, and moves the remaining bytes (fewer
// than a piece) to the start of the buffer.
Status TableFileWriter::WriteFront(std::size_t size) {
  RETURN_IF_ERROR(WritePiece(size));
  RETURN_IF_ERROR(file_->StartWriteback(written_, size));
  written_ += size;
  used_ -= size;
  std::memmove(buffer_.data(), buffer_.data() + size, used_);
  // A direct write from a huge page needs one scatter-gather segment instead of 256, which can
  // double its speed. The buffer moves there only after the first write, so that small files do not
  // pay for the page. The buffer also shrinks again if a very large block has grown it.
  const std::size_t capacity = file_->alignment() > 1 ? kHugePage : kWriteBufferBytes;
  if (buffer_.size() < capacity || buffer_.size() > 4 * kPiece) {
    AlignedBuffer buffer(capacity);
    std::memcpy(buffer.data(), buffer_.data(), used_);
    buffer_ = std::move(buffer);
  }
  return OkStatus();
}

Status TableFileWriter::Finish() {
  const std::uint64_t size = offset();
  const std::size_t rest = used_;
  if (rest > 0) {
    const std::size_t padded = RoundUp(rest, file_->alignment());
    std::memset(buffer_.data() + rest, 0, padded - rest);
    RETURN_IF_ERROR(WritePiece(padded));
    // FAILPOINT: sst_truncate
    if (padded != rest) {
      RETURN_IF_ERROR(Step("sst_truncate", [&] { return file_->Truncate(size); }));
    }
  }
  // FAILPOINT: sst_sync
  RETURN_IF_ERROR(SyncStep("sst_sync", [&] { return file_->Sync(); }));
  file_.reset();
  return OkStatus();
}

}  // namespace beachdb
