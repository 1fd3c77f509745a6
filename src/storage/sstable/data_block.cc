#include "sstable/data_block.h"

#include <algorithm>
#include <cstring>

#include <fmt/format.h>

#include "base/bytes.h"
#include "beachdb/options.h"
#include "kv/expiry.h"
#include "kv/reference.h"

namespace beachdb {
namespace {

std::string_view Tail(std::string_view rest) {
  return rest.size() > 4 ? rest.substr(4) : std::string_view();
}

Error Bad(std::string message) {
  return Error(Code::kCorruption, "data block: " + std::move(message));
}

struct Shape {
  std::uint32_t entries = 0;
  std::uint32_t prefix_size = 0;
  std::uint32_t width = 0;
  std::size_t offsets_at = 0;
  std::size_t entries_at = 0;
};

Result<Shape> ReadShape(std::string_view raw) {
  if (raw.size() < kDataBlockHeaderSize) {
    return Bad(fmt::format("{} bytes are too few for its header", raw.size()));
  }
  Shape shape;
  shape.entries = LoadFixed32(raw.data());
  shape.prefix_size = LoadFixed32(raw.data() + 4);
  shape.width = static_cast<unsigned char>(raw[8]);
  if ((shape.width != 2 && shape.width != 4) || raw.substr(9, 3) != std::string_view("\0\0\0", 3)) {
    return Bad(fmt::format("offset width {} is invalid, or the padding after it is not zero",
                           shape.width));
  }
  if (shape.entries == 0 || shape.prefix_size > kMaxKeySize) {
    return Bad(fmt::format("{} entries, prefix of {} bytes", shape.entries, shape.prefix_size));
  }
  // The entry count comes from the file and may be huge. The two offsets below are computed in 64
  // bits, so they cannot overflow.
  shape.offsets_at = kDataBlockHeaderSize + shape.prefix_size + std::size_t{4} * shape.entries;
  shape.entries_at = shape.offsets_at + std::size_t{shape.width} * (std::size_t{shape.entries} + 1);
  if (shape.entries_at > raw.size()) {
    return Bad(fmt::format("{} entries do not fit into {} bytes", shape.entries, raw.size()));
  }
  return shape;
}

// Checks one encoded entry of a data block. Returns a description of the problem, or nullptr if the
// entry is well formed. `key_prefix` holds the 4 bytes of the entry's key that follow the block's
// common prefix. The block stores those bytes in a separate array and not in the entry.
const char* EntryFault(std::string_view entry, std::uint32_t key_prefix,
                       std::uint32_t prefix_size) {
  std::uint32_t remainder = 0;
  if (!GetVarint32(entry, remainder)) return "has a malformed key size";
  const std::uint64_t key_size = std::uint64_t{prefix_size} + remainder;
  if (key_size < kMinKeySize || key_size > kMaxKeySize) return "has a key beyond the limits";
  const std::size_t tail = remainder > 4 ? remainder - 4 : 0;
  if (entry.size() < tail + 8) return "is too short for its key";
  if (entry.size() - tail - 8 > kMaxValueSize) return "has a value beyond the limit";
  if (remainder < 4 && (key_prefix << (8 * remainder)) != 0) return "has a head beyond its key";
  const Kind kind = TrailerKind(LoadFixed64(entry.data() + tail));
  if (kind == Kind::kPut || kind == Kind::kDelete) return nullptr;
  if (kind == kSeparatedValue) return nullptr;
  if (IsReference(kind)) {
    return DecodeReference(kind, entry.substr(tail + 8)) ? nullptr : "has a malformed reference";
  }
  if (!IsExpiring(kind)) return "has a kind that this build cannot read";
  if (entry.size() - tail - 8 < kExpirySize) return "is too short to hold its expiry time";
  return nullptr;
}

// Returns true if the entry is a put or a deletion with a short key, and is well formed. This
// check is much faster than EntryFault, which must examine all other entries.
// REQUIRES: prefix_size + 0x7f <= kMaxKeySize.
bool IsPlainEntry(const char* entry, std::uint64_t size, std::uint32_t key_prefix,
                  std::uint32_t prefix_size) {
  if (size < 1 + 8 || size > kMaxValueSize) return false;
  const std::uint32_t remainder = static_cast<unsigned char>(*entry);
  const std::uint32_t tail = std::max(remainder, 4u) - 4;
  if (remainder >= 0x80 || prefix_size + remainder < kMinKeySize || size < 1 + tail + 8)
    return false;
  const bool key_prefix_fits =
      static_cast<std::uint32_t>(std::uint64_t{key_prefix} << 8 * (remainder - tail)) == 0;
  const Kind kind = TrailerKind(LoadFixed64(entry + 1 + tail));
  return key_prefix_fits && (kind == Kind::kPut || kind == Kind::kDelete);
}

}  // namespace

Status DataBlock::Validate(std::string_view raw) {
  auto shape = ReadShape(raw);
  if (!shape.ok()) return shape.error();
  const DataBlock block(raw.data());
  std::uint64_t begin = block.Offset(0);
  if (begin != shape->entries_at) {
    return Bad(fmt::format("entries begin at {}, want {}", begin, shape->entries_at));
  }
  const std::uint32_t prefix_size = block.prefix_size_;
  const bool has_short_prefix = prefix_size + 0x7f <= kMaxKeySize;
  for (std::uint32_t i = 0; i < block.size(); ++i) {
    const std::uint64_t end = block.Offset(i + 1);
    if (end < begin || end > raw.size()) {
      return Bad(
          fmt::format("entry {} from {} to {} in a block of {} bytes", i, begin, end, raw.size()));
    }
    const std::uint32_t key_prefix = block.KeyPrefix(i);
    if (!has_short_prefix ||
        !IsPlainEntry(raw.data() + begin, end - begin, key_prefix, prefix_size)) [[unlikely]] {
      if (const char* fault = EntryFault(raw.substr(begin, end - begin), key_prefix, prefix_size))
        return Bad(fmt::format("entry {} at {} {}", i, begin, fault));
    }
    begin = end;
  }
  if (begin != raw.size()) {
    return Bad(fmt::format("entries end at {} of {} bytes", begin, raw.size()));
  }
  return OkStatus();
}

const char* DataBlock::LoadLongSize(const char* p, std::uint32_t* size) {
  std::uint32_t value = static_cast<unsigned char>(p[-1]) & 0x7f;
  for (int shift = 7;; shift += 7) {
    const auto byte = static_cast<unsigned char>(*p++);
    value |= std::uint32_t{byte & 0x7fu} << shift;
    if (byte < 0x80) break;
  }
  *size = value;
  return p;
}

void DataBlock::CopyKey(std::uint32_t i, std::string* key) const {
  const Entry entry = At(i);
  const std::uint32_t key_prefix = __builtin_bswap32(KeyPrefix(i));
  char bytes[4];
  std::memcpy(bytes, &key_prefix, sizeof bytes);
  key->assign(prefix());
  key->append(bytes, std::min(entry.remainder_size, 4u));
  key->append(entry.tail, entry.tail_size());
}

// Compares entry i with a search target. `rest` is the target's key without the block's common
// prefix, and the caller has checked that its first 4 bytes match KeyPrefix(i). Returns a negative
// number if the entry sorts before the target, zero if they are equal, and a positive number
// otherwise.
int DataBlock::Compare(std::uint32_t i, std::string_view rest, std::uint64_t trailer) const {
  const Entry entry = At(i);
  const int order = std::string_view(entry.tail, entry.tail_size()).compare(Tail(rest));
  if (order != 0) return order;
  // All key bytes compared so far are equal, but the keys can still differ in length, because
  // KeyPrefix() pads a short key with zeros. In that case the shorter key is a prefix of the longer
  // one, and sorts first.
  if (entry.remainder_size != rest.size()) return entry.remainder_size < rest.size() ? -1 : 1;
  return entry.trailer > trailer ? -1 : entry.trailer < trailer ? 1 : 0;
}

// Returns the index of the first entry i for which KeyPrefix(i) >= key_prefix. KeyPrefix(i) is the
// first 4 bytes of the entry's key after the block's common prefix.
//
// The binary search turns each comparison into a bit mask. For a plain `if`, compilers would emit a
// branch, which the CPU would often mispredict.
std::uint32_t DataBlock::FirstByKeyPrefix(std::uint32_t key_prefix) const {
  std::uint32_t first = 0;
  for (std::uint32_t length = size_; length > 1;) {
    const std::uint32_t half = length / 2;
    first += half & (0u - std::uint32_t{KeyPrefix(first + half - 1) < key_prefix});
    length -= half;
  }
  return first + (KeyPrefix(first) < key_prefix ? 1 : 0);
}

std::uint32_t DataBlock::Aim(std::string_view key) const {
  if (!EqualBytes(key.substr(0, prefix_size_), prefix())) return size_;
  const std::uint32_t first = FirstByKeyPrefix(KeyPrefix32(key.substr(prefix_size_)));
  if (first == size_) return size_;
  const char* entry = base_ + Offset(first);
  __builtin_prefetch(entry);
  __builtin_prefetch(entry + 64);
  return first;
}

bool DataBlock::Find(std::uint32_t aim, std::string_view key, std::uint64_t trailer,
                     Entry* entry) const {
  if (aim == size_) return false;
  const std::string_view rest = key.substr(prefix_size_);
  const auto is_at = [&](std::uint32_t i) {
    *entry = At(i);
    return entry->remainder_size == rest.size() &&
           EqualBytes({entry->tail, entry->tail_size()}, Tail(rest));
  };
  const std::uint32_t key_prefix = KeyPrefix32(rest);
  if (KeyPrefix(aim) != key_prefix) return false;
  // `aim` is the first entry whose leading key bytes match those of `key`. It is almost always the
  // wanted entry, so check it before searching further.
  if (is_at(aim) && entry->trailer <= trailer) return true;
  const std::uint32_t i = LowerBoundAmongEqualPrefixes(aim, rest, trailer);
  return i < size_ && KeyPrefix(i) == key_prefix && is_at(i);
}

std::uint32_t DataBlock::LowerBound(std::string_view key, std::uint64_t trailer) const {
  const std::string_view shared = key.substr(0, prefix_size_);
  if (!EqualBytes(shared, prefix())) return shared < prefix() ? 0 : size_;
  const std::uint32_t first = FirstByKeyPrefix(KeyPrefix32(key.substr(prefix_size_)));
  return first == size_ ? first : LowerBound(first, key, trailer);
}

std::uint32_t DataBlock::LowerBound(std::uint32_t aim, std::string_view key,
                                    std::uint64_t trailer) const {
  if (aim == size_) return LowerBound(key, trailer);
  const std::string_view rest = key.substr(prefix_size_);
  return KeyPrefix(aim) == KeyPrefix32(rest) ? LowerBoundAmongEqualPrefixes(aim, rest, trailer)
                                             : aim;
}

// Returns the index of the first entry at or after the search target. `first` is the first entry
// whose KeyPrefix(), the 4 key bytes after the block's common prefix, matches the target. That
// entry is usually the answer. Otherwise the function does a binary search, because thousands of
// entries (such as the versions of one key) may have the same KeyPrefix().
std::uint32_t DataBlock::LowerBoundAmongEqualPrefixes(std::uint32_t first, std::string_view rest,
                                                      std::uint64_t trailer) const {
  if (Compare(first, rest, trailer) >= 0) return first;
  const std::uint32_t key_prefix = KeyPrefix(first);
  std::uint32_t low = first + 1;
  std::uint32_t high = size_;
  while (low < high) {
    const std::uint32_t middle = low + (high - low) / 2;
    if (KeyPrefix(middle) == key_prefix && Compare(middle, rest, trailer) < 0) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

bool DataBlock::NextHasSameTail(std::uint32_t i) const {
  const Entry a = At(i);
  const Entry b = At(i + 1);
  return a.remainder_size == b.remainder_size &&
         EqualBytes({a.tail, a.tail_size()}, {b.tail, b.tail_size()});
}

bool DataBlock::KeyEquals(std::uint32_t i, std::string_view key) const {
  if (key.size() < prefix_size_ || key.substr(0, prefix_size_) != prefix()) return false;
  const std::string_view rest = key.substr(prefix_size_);
  const Entry entry = At(i);
  return entry.remainder_size == rest.size() && KeyPrefix(i) == KeyPrefix32(rest) &&
         std::string_view(entry.tail, entry.tail_size()) == Tail(rest);
}

}  // namespace beachdb
