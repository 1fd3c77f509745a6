#include "rdb/input.h"

#include <algorithm>

#include <fmt/format.h>
extern "C" {
#include <liblzf/lzf.h>
}

#include "base/strings.h"
#include "base/try.h"

namespace beachdb::rdb {
namespace {

constexpr std::uint8_t kInt8String = 0xc0;  // The next two bytes introduce an int16 and an int32.
constexpr std::uint8_t kCompressedString = 0xc3;
// The highest compression ratio of LZF: 3 compressed bytes expand to at most 264.
constexpr std::uint64_t kLzfExpansionMax = 88;

// Returns the size of the integer that `first` introduces, or 0 if it introduces something else.
std::size_t IntegerStringSize(std::uint8_t first) {
  if (first < kInt8String || first >= kCompressedString) return 0;
  return std::size_t{1} << (first - kInt8String);
}

}  // namespace

std::string Unsupported::ToString() const {
  const std::string owner =
      key ? fmt::format("the key '{}' in database {}", EscapeBytes(*key), database) : "the input";
  return fmt::format("{} has {}, which BeachDB does not support", owner, what);
}

Status Input::Refill() {
  checksum_ = Checksum();
  piece_offset_ = offset();
  piece_ = {};
  position_ = 0;
  ASSIGN_OR_RETURN(piece_, source_());
  if (!piece_.empty()) return OkStatus();
  return Error(Code::kCorruption,
               Place() + "the RDB data is truncated; copy it again after it is completely written");
}

Status Input::Consume(std::uint64_t size, std::string* out) {
  while (size > 0) {
    if (position_ == piece_.size()) RETURN_IF_ERROR(Refill());
    const std::string_view part = piece_.substr(position_, size);
    if (out != nullptr) out->append(part);
    position_ += part.size();
    size -= part.size();
  }
  return OkStatus();
}

Result<std::uint8_t> Input::Byte() {
  if (position_ == piece_.size()) RETURN_IF_ERROR(Refill());
  return static_cast<std::uint8_t>(piece_[position_++]);
}

Result<std::uint64_t> Input::Fixed(std::size_t size) {
  std::uint64_t number = 0;
  for (std::size_t i = 0; i < size; ++i) {
    ASSIGN_OR_RETURN(const std::uint64_t byte, Byte());
    number |= byte << (8 * i);
  }
  return number;
}

Result<std::uint64_t> Input::LengthStartingWith(std::uint8_t first) {
  if (first < 0x40) return std::uint64_t{first};
  if (first < 0x80) {
    ASSIGN_OR_RETURN(const std::uint8_t low, Byte());
    return std::uint64_t{first & 0x3fu} << 8 | low;
  }
  if (first > 0x81) return Damaged(fmt::format("expected a length, found the byte {:#x}", first));
  const std::size_t size = first == 0x80 ? 4 : 8;
  ASSIGN_OR_RETURN(const std::uint64_t reversed, Fixed(size));
  return __builtin_bswap64(reversed) >> (64 - 8 * size);
}

Result<std::uint64_t> Input::Length() {
  ASSIGN_OR_RETURN(const std::uint8_t first, Byte());
  return LengthStartingWith(first);
}

Status Input::SkipLengths(int count) {
  for (int i = 0; i < count; ++i) RETURN_IF_ERROR(Length());
  return OkStatus();
}

Status Input::CountElement() {
  constexpr std::size_t kInterval = 256;
  if (++elements_ % kInterval != 0 || !options_.on_progress) return OkStatus();
  return options_.on_progress(kInterval);
}

Status Input::AppendString(std::string& out) {
  RETURN_IF_ERROR(CountElement());
  ASSIGN_OR_RETURN(const std::uint8_t first, Byte());
  if (first == kCompressedString) return AppendCompressed(out);
  if (const std::size_t size = IntegerStringSize(first); size != 0) {
    ASSIGN_OR_RETURN(const std::uint64_t number, Fixed(size));
    out += std::to_string(SignExtend(number, 8 * size));
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const std::uint64_t size, LengthStartingWith(first));
  if (size > options_.bytes_max) return TooLarge("a string", size);
  return Consume(size, &out);
}

Status Input::AppendCompressed(std::string& out) {
  ASSIGN_OR_RETURN(const std::uint64_t stored, Length());
  ASSIGN_OR_RETURN(const std::uint64_t size, Length());
  if (size == 0 || std::max(stored, size) > UINT32_MAX || size > kLzfExpansionMax * stored)
    return Damaged("a compressed string has an impossible size");
  if (std::max(stored, size) > options_.bytes_max)
    return TooLarge("a compressed string", std::max(stored, size));
  // The compressed bytes are copied only if they span several pieces.
  const bool is_in_piece = stored <= unread().size();
  const char* const in_piece = unread().data();
  compressed_.clear();
  RETURN_IF_ERROR(Consume(stored, is_in_piece ? nullptr : &compressed_));
  if (options_.before_decompression) RETURN_IF_ERROR(options_.before_decompression(size));
  const std::size_t start = out.size();
  out.resize(start + size);
  if (lzf_decompress(is_in_piece ? in_piece : compressed_.data(), static_cast<unsigned>(stored),
                     &out[start], static_cast<unsigned>(size)) != size) {
    return Damaged("a compressed string cannot be decompressed");
  }
  return OkStatus();
}

Status Input::SkipString() {
  ASSIGN_OR_RETURN(const std::uint8_t first, Byte());
  if (const std::size_t size = IntegerStringSize(first); size != 0) return Consume(size, nullptr);
  const bool is_compressed = first == kCompressedString;
  ASSIGN_OR_RETURN(const std::uint64_t size, is_compressed ? Length() : LengthStartingWith(first));
  if (is_compressed) RETURN_IF_ERROR(Length());
  return Consume(size, nullptr);
}

std::string Input::Place() const {
  if (!key) return fmt::format("at offset {}: ", offset());
  return fmt::format("at offset {}, in the key '{}' of database {}: ", offset(), EscapeBytes(*key),
                     database);
}

Error Input::Damaged(std::string_view cause) const {
  return {Code::kCorruption,
          fmt::format("{}{}; the RDB data is damaged, so save or copy it again", Place(), cause)};
}

Error Input::Unreadable(std::string_view what) const {
  return {Code::kNotSupported,
          fmt::format("{}RDB version {} has {}, which BeachDB can neither read nor skip; remove "
                      "it from the source, or upgrade BeachDB",
                      Place(), version, what)};
}

Error Input::TooLarge(std::string_view what, std::uint64_t bytes) const {
  return {Code::kInvalidArgument,
          fmt::format("{}{} of {} exceeds the limit of {}; split or delete the key in the source",
                      Place(), what, FormatBytes(bytes), FormatBytes(options_.bytes_max))};
}

Status Input::Report(Unsupported::Kind kind, std::string what) const {
  const Unsupported data{kind, std::move(what), key, database, offset()};
  if (options_.on_unsupported) return options_.on_unsupported(data);
  return Error(Code::kNotSupported, fmt::format("at offset {}: {}; remove it from the source",
                                                offset(), data.ToString()));
}

}  // namespace beachdb::rdb
