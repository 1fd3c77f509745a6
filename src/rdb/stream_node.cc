#include "rdb/stream_node.h"

#include <algorithm>

#include "base/coding.h"
#include "rdb/packed.h"

namespace beachdb::rdb {
namespace {

// Ends the element that starts at `start` with its size, so that Redis can iterate backwards.
// Older servers expect one more byte if all bits of the size are set, as in 16383. No form suits
// both, so this is the form of current servers (see docs/internals/formats/rdb.md).
void AppendTrailer(std::string& out, std::size_t start) {
  const std::size_t size = out.size() - start;
  const std::size_t bytes = ListpackTrailerSize(size);
  for (std::size_t i = 0; i < bytes; ++i)
    out += static_cast<char>((size >> (7 * (bytes - 1 - i)) & 0x7f) | (i == 0 ? 0 : 0x80));
}

void AppendListpackInteger(std::string& out, std::uint64_t integer) {
  const std::size_t start = out.size();
  if (integer < 0x80) {
    out += static_cast<char>(integer);
  } else if (integer <= INT16_MAX) {
    PutFixed16(out += '\xf1', static_cast<std::uint16_t>(integer));
  } else if (integer <= INT32_MAX) {
    PutFixed32(out += '\xf3', static_cast<std::uint32_t>(integer));
  } else {
    PutFixed64(out += '\xf4', integer);
  }
  AppendTrailer(out, start);
}

}  // namespace

void StreamNode::AddInteger(std::uint64_t integer) {
  AppendListpackInteger(elements_, integer);
  ++element_count_;
}

void StreamNode::AddText(std::string_view text) {
  const std::size_t start = elements_.size();
  if (text.size() < 64) {
    elements_ += static_cast<char>(0x80 | text.size());
  } else if (text.size() < 4096) {
    elements_ += static_cast<char>(0xe0 | text.size() >> 8);
    elements_ += static_cast<char>(text.size());
  } else {
    PutFixed32(elements_ += '\xf0', static_cast<std::uint32_t>(text.size()));
  }
  AppendTrailer(elements_ += text, start);
  ++element_count_;
}

void StreamNode::Add(StreamId id, std::span<const std::string_view> fields) {
  const std::size_t pairs = fields.size() / 2;
  if (empty()) {
    id_ = id;
    AddInteger(0);
    AddInteger(pairs);
    for (std::size_t i = 0; i < pairs; ++i) AddText(names_.emplace_back(fields[2 * i]));
    AddInteger(0);
  }
  bool has_node_fields = pairs == names_.size();
  for (std::size_t i = 0; has_node_fields && i < pairs; ++i)
    has_node_fields = fields[2 * i] == names_[i];
  const std::size_t first_element = element_count_;
  AddInteger(has_node_fields ? kEntryHasNodeFields : 0);
  AddInteger(id.ms - id_.ms);
  AddInteger(id.sequence - id_.sequence);
  if (!has_node_fields) AddInteger(pairs);
  for (std::size_t i = 0; i < pairs; ++i) {
    if (!has_node_fields) AddText(fields[2 * i]);
    AddText(fields[2 * i + 1]);
  }
  AddInteger(element_count_ - first_element);
  ++entries_;
}

std::string StreamNode::Finish() {
  std::string listpack(6, '\0');
  AppendListpackInteger(listpack, entries_);
  listpack.append(elements_) += '\xff';
  StoreFixed32(listpack.data(), static_cast<std::uint32_t>(listpack.size()));
  StoreFixed16(&listpack[4],
               static_cast<std::uint16_t>(std::min<std::size_t>(element_count_ + 1, UINT16_MAX)));
  *this = StreamNode();
  return listpack;
}

}  // namespace beachdb::rdb
