// Produces an annotated hex dump, which shows every byte once, in order, next to its meaning (see
// DumpLine::Hex). wal/log_dump.cc and sstable/table_labels.h use it to annotate their formats.
//
//   ByteLabels bytes(out, 4096, record);
//   bytes.TakeFixed32("checksum", ByteLabels::Base::kHex);
//   const auto length = bytes.TakeFixed32("length");
//
// The input may be corrupt. If a Take method needs more bytes than remain, it labels the remaining
// bytes as cut short and returns false or nullopt. Only one output line is in memory at a time.
//
// This class is not thread-safe. The sink and the bytes must outlive it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "format/dump_line.h"

namespace beachdb {

class ByteLabels {
 public:
  enum class Base : std::uint8_t { kDecimal, kHex };

  // Creates an object that prints `bytes` to `out`. `offset` is the offset to print next to the
  // first byte. This offset is usually counted from the start of the file. It may instead be
  // counted from the start of a part of the file, such as a decompressed block, if the caller has
  // printed which part it means.
  ByteLabels(const DumpSink& out, std::uint64_t offset, std::string_view bytes)
      : out_(out), offset_(offset), rest_(bytes) {}

  // offset() returns the offset of the next byte to print, and rest() returns the bytes that have
  // not been printed yet.
  std::uint64_t offset() const { return offset_; }
  std::string_view rest() const { return rest_; }

  // Prints the next `size` bytes with the label `meaning`. Returns false if fewer bytes remain.
  bool Take(std::size_t size, std::string_view meaning);
  // Prints the next `size` bytes, which the format requires to be zero. Their label is "zero" if
  // they are all zero, and "expected zeros" otherwise. Returns false if fewer bytes remain.
  bool TakeZeros(std::size_t size);
  // Prints the next `size` bytes. Their label is `name`, followed by the same bytes as quoted text.
  // Returns false if fewer bytes remain.
  bool TakeText(std::size_t size, std::string_view name);
  // Each of these four methods decodes the next integer and prints its bytes, labelled with `name`
  // and the decoded value. Each returns that value, or nullopt if the integer cannot be decoded.
  std::optional<std::uint8_t> TakeByte(std::string_view name);
  std::optional<std::uint32_t> TakeFixed32(std::string_view name, Base base = Base::kDecimal);
  std::optional<std::uint64_t> TakeFixed64(std::string_view name);
  std::optional<std::uint64_t> TakeVarint(std::string_view name);
  // Prints all remaining bytes with the label `meaning`.
  void TakeRest(std::string_view meaning) { Take(rest_.size(), meaning); }

 private:
  const DumpSink& out_;
  std::uint64_t offset_;
  std::string_view rest_;
};

// Prints the fields of the 64-byte file header (format/file_header.h), even if it is corrupt.
void LabelFileHeader(ByteLabels& bytes);

}  // namespace beachdb
