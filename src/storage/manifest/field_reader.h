// Writes and reads the fields of a manifest record's payload. A payload is a sequence of fields
// with this layout, as specified in docs/internals/formats/manifest.md:
//
//   varint32  tag       identifies the field
//   varint32  length    size of the contents in bytes
//   length    contents
//
// The fields of a payload are sorted by tag, so that a given change has only one encoding. Even
// tags mark required fields. A reader that finds an unknown even tag must reject the payload,
// because ignoring the field would produce a wrong state. Odd tags mark optional fields, which a
// reader skips if it does not know them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb {

void PutField(std::string& out, std::uint32_t tag, std::string_view contents);
void PutVarintField(std::string& out, std::uint32_t tag, std::uint64_t value);

// Reads the fields of one payload in order.
//
// Thread safety: not thread-safe.
// Lifetime: the payload must outlive the reader.
// Errors: returns kCorruption with the offset in the payload, or kNotSupported for an unknown even
// tag.
class FieldReader {
 public:
  explicit FieldReader(std::string_view payload) : payload_(payload), rest_(payload) {}

  bool AtEnd() const { return rest_.empty(); }
  // Moves to the next field. REQUIRES: !AtEnd().
  Status Next();

  std::uint32_t tag() const { return tag_; }
  // Returns the unread part of the current field. The Take functions consume it from the front.
  std::string_view contents() const { return contents_; }

  Status TakeVarint(std::string_view what, std::uint64_t& value);
  Status TakeByte(std::string_view what, unsigned char& value);
  Status TakeFixed32(std::string_view what, std::uint32_t& value);
  Status TakeLengthPrefixed(std::string_view what, std::string& value);
  // Returns kCorruption unless the whole field has been consumed.
  Status Finish() const;
  // Reads a field that consists of one varint and may appear only once in a payload. The caller
  // sets `seen` to true if it has already read a field with this tag. In that case the field is a
  // duplicate, and the function returns kCorruption.
  Status OnlyVarint(std::string_view what, bool seen, std::uint64_t& value);

  // Handles a field whose tag the caller does not recognize. Returns OK if the field is optional
  // (its tag is odd) and may be skipped. Otherwise returns kNotSupported.
  Status Unknown() const;
  // Returns a kCorruption error that names the current field and its offset in the payload.
  Error Damage(std::string_view what) const;

 private:
  std::string_view payload_;
  std::string_view rest_;
  std::string_view contents_;
  std::uint32_t tag_ = 0;
  std::uint64_t offset_ = 0;  // offset of the current field in the payload
};

}  // namespace beachdb
