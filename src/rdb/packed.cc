#include "rdb/packed.h"

#include <array>

#include <fmt/format.h>

#include "base/try.h"

namespace beachdb::rdb {

void PackedElement::AppendTo(std::string& out) const {
  if (integer) {
    const fmt::format_int digits(*integer);
    out.append(digits.data(), digits.size());
  } else {
    out += text;
  }
}

std::size_t ListpackTrailerSize(std::uint64_t size) {
  std::size_t bytes = 1;
  while ((size >>= 7) != 0) ++bytes;
  return bytes;
}

Status PackedElements::Load(Packing packing) {
  packing_ = packing;
  rest_ = {};
  bytes_.clear();
  RETURN_IF_ERROR(input_.AppendString(bytes_));
  rest_ = bytes_;
  taken_ = 0;
  count_.reset();
  if (!TakeHeader() || is_malformed_ || (empty() && count_.value_or(0) != 0)) return Malformed();
  return OkStatus();
}

bool PackedElements::TakeHeader() {
  if (packing_ == Packing::kIntset) {
    integer_size_ = TakeFixed(4);
    count_ = TakeFixed(4);
    return integer_size_ == 2 || integer_size_ == 4 || integer_size_ == 8;
  }
  if (!rest_.ends_with('\xff')) return false;
  rest_.remove_suffix(1);
  if (packing_ == Packing::kZipmap) {
    if (const std::uint64_t pairs = TakeFixed(1); pairs < 254) count_ = 2 * pairs;
    return true;
  }
  if (TakeFixed(4) != bytes_.size()) return false;
  if (packing_ == Packing::kZiplist) Take(4);
  if (const std::uint64_t count = TakeFixed(2); count != UINT16_MAX) count_ = count;
  return true;
}

PackedElement PackedElements::TakeElement() {
  ++taken_;
  if (packing_ == Packing::kListpack) return TakeFromListpack();
  if (packing_ == Packing::kZiplist) return TakeFromZiplist();
  return packing_ == Packing::kIntset ? TakeInteger(integer_size_) : TakeFromZipmap();
}

Status PackedElements::CheckTaken() {
  if (is_malformed_ || (count_ && empty() != (taken_ == *count_))) return Malformed();
  return input_.CountElement();
}

Result<PackedElement> PackedElements::Next() {
  const PackedElement element = TakeElement();
  RETURN_IF_ERROR(CheckTaken());
  return element;
}

Status PackedElements::AppendNext(std::string& out) {
  TakeElement().AppendTo(out);
  return CheckTaken();
}

Result<std::int64_t> PackedElements::NextInteger() {
  ASSIGN_OR_RETURN(const PackedElement element, Next());
  if (!element.integer) return input_.Damaged("a listpack has text where an integer must be");
  return *element.integer;
}

std::string_view PackedElements::Take(std::uint64_t size) {
  if (size > rest_.size()) is_malformed_ = true;
  const std::string_view taken = rest_.substr(0, size);
  rest_.remove_prefix(taken.size());
  return taken;
}

std::uint64_t PackedElements::TakeFixed(std::size_t size) {
  const std::string_view bytes = Take(size);
  std::uint64_t number = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i)
    number |= std::uint64_t{static_cast<std::uint8_t>(bytes[i])} << (8 * i);
  return number;
}

PackedElement PackedElements::TakeInteger(std::size_t size) {
  return {.integer = SignExtend(TakeFixed(size), 8 * size)};
}

PackedElement PackedElements::TakeFromListpack() {
  const std::size_t before = rest_.size();
  const PackedElement element = TakeListpackData();
  const std::size_t size = before - rest_.size();
  // Older servers put a zero before the largest size that fits into a given number of bytes.
  if (rest_.starts_with('\0')) Take(1);
  std::uint64_t stored_size = 0;
  for (const char byte : Take(ListpackTrailerSize(size)))
    stored_size = stored_size << 7 | (static_cast<std::uint8_t>(byte) & 0x7fu);
  if (stored_size != size) is_malformed_ = true;
  return element;
}

PackedElement PackedElements::TakeListpackData() {
  const std::uint64_t header = TakeFixed(1);
  if (header < 0x80) return {.integer = static_cast<std::int64_t>(header)};
  if (header < 0xc0) return {Take(header & 0x3f)};
  if (header < 0xe0) return {.integer = SignExtend((header & 0x1f) << 8 | TakeFixed(1), 13)};
  if (header < 0xf0) return {Take((header & 0x0f) << 8 | TakeFixed(1))};
  if (header == 0xf0) return {Take(TakeFixed(4))};
  if (header <= 0xf3) return TakeInteger(header - 0xf1 + 2);
  if (header != 0xf4) is_malformed_ = true;
  return TakeInteger(8);
}

PackedElement PackedElements::TakeFromZiplist() {
  if (TakeFixed(1) == 0xfe) Take(4);  // the size of the previous element
  const std::uint64_t header = TakeFixed(1);
  if (header < 0x40) return {Take(header)};
  if (header < 0x80) return {Take((header & 0x3f) << 8 | TakeFixed(1))};
  if (header < 0xc0) return {Take(__builtin_bswap64(TakeFixed(4)) >> 32)};
  if (header == 0xc0) return TakeInteger(2);
  if (header == 0xd0) return TakeInteger(4);
  if (header == 0xe0) return TakeInteger(8);
  if (header == 0xf0) return TakeInteger(3);
  if (header == 0xfe) return TakeInteger(1);
  if (header < 0xf1 || header > 0xfd) is_malformed_ = true;
  return {.integer = static_cast<std::int64_t>(header) - 0xf1};
}

PackedElement PackedElements::TakeFromZipmap() {
  std::uint64_t size = TakeFixed(1);
  if (size == 0xff) is_malformed_ = true;
  if (size == 0xfe) size = TakeFixed(4);
  const bool is_value = taken_ % 2 == 0;
  const std::uint64_t padding = is_value ? TakeFixed(1) : 0;
  const std::string_view text = Take(size);
  Take(padding);
  return {text};
}

Error PackedElements::Malformed() const {
  constexpr std::array kNames = {"a listpack", "a ziplist", "an intset", "a zipmap"};
  return input_.Damaged(std::string(kNames.at(static_cast<std::size_t>(packing_))) +
                        " is malformed");
}

}  // namespace beachdb::rdb
