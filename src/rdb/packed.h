// Decodes the four formats that pack several elements into one RDB string. In each, 0xff marks the
// end, except in an intset.
//
//   listpack = size (4), count (2), (header, data, the size of both in 1 to 5 bytes)*, 0xff
//   ziplist  = size (4), last offset (4), count (2), (previous size, header, data)*, 0xff
//   intset   = width (4), count (4), integer*
//   zipmap   = count (1), (size, field, size, padding size (1), value, padding)*, 0xff
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "rdb/input.h"

namespace beachdb::rdb {

enum class Packing : std::uint8_t { kListpack, kZiplist, kIntset, kZipmap };

// An element is stored either as text or as an integer.
struct PackedElement {
  std::string_view text = {};
  std::optional<std::int64_t> integer = std::nullopt;

  void AppendTo(std::string& out) const;
};

// Lifetime: the input must outlive it. An element is valid until the next call of Load.
class PackedElements {
 public:
  explicit PackedElements(Input& input) : input_(input) {}

  // Reads the next string of the input, and checks its header.
  Status Load(Packing packing);
  // Returns true before the first Load, and after the last element.
  bool empty() const { return rest_.empty(); }
  // These return kCorruption if no element is left.
  Result<PackedElement> Next();
  Result<std::int64_t> NextInteger();
  Status AppendNext(std::string& out);  // is faster than Next, whose result is copied

 private:
  bool TakeHeader();
  // The following functions set is_malformed_ if too few bytes are left.
  std::string_view Take(std::uint64_t size);
  std::uint64_t TakeFixed(std::size_t size);
  PackedElement TakeElement();
  PackedElement TakeInteger(std::size_t size);
  PackedElement TakeFromListpack();
  PackedElement TakeListpackData();
  PackedElement TakeFromZiplist();
  PackedElement TakeFromZipmap();
  Status CheckTaken();
  Error Malformed() const;

  Input& input_;
  Packing packing_ = Packing::kListpack;
  std::string bytes_;
  std::string_view rest_;  // excludes the end marker
  std::uint64_t taken_ = 0;
  std::optional<std::uint64_t> count_;  // A header cannot hold a large count.
  std::size_t integer_size_ = 0;        // in an intset
  bool is_malformed_ = false;
};

// Returns the number of bytes in which a listpack stores `size` after an element of that size.
std::size_t ListpackTrailerSize(std::uint64_t size);

}  // namespace beachdb::rdb
