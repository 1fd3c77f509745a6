// Reads one value as a sequence of rows. A row is a list of strings, and the rows of a collection
// are exactly those of the export format (docs/internals/formats/export.md):
//
//   string       value                        (exactly one row)
//   hash         field value [expires-at-ms]
//   list, set    element
//   sorted set   member score
//   stream       "entry" id (field value)+
//                "counters" last-id max-deleted-id entries-added
//                "group" name last-delivered-id entries-read
//                "consumer" group name seen-at-ms active-at-ms
//                "pending" group id consumer delivered-at-ms deliveries
//                "released" group id deliveries
//                "producers" duration-seconds messages-max messages-added duplicates
//                "message" producer name id
//   JSON         text                         (exactly one row)
//   Bloom filter "layout" bytes               (the first row)
//                "bits" chunk-index bytes
//
// The reader does not detect repeated fields or members, because that needs unbounded memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "rdb/format.h"
#include "rdb/input.h"

namespace beachdb::rdb {

using Row = std::span<const std::string_view>;

// Collects the strings of a row in one buffer.
class RowBuilder {
 public:
  void Clear();
  // Starts the next string, and returns the buffer to which the caller appends it.
  std::string& Start();
  void Add(std::string_view text) { Start() += text; }
  std::size_t bytes() const { return bytes_.size(); }
  // Returns the row, which is valid until the next change.
  Row Finish();

 private:
  std::string bytes_;
  std::vector<std::size_t> starts_;
  std::vector<std::string_view> row_;
};

class ValueReader {
 public:
  // Returns a reader for the value that `input` continues with. Returns null if the value is
  // unsupported and was stepped over. The input must outlive the result.
  static Result<std::unique_ptr<ValueReader>> Open(Input& input, Encoding encoding);

  explicit ValueReader(ValueType type) : type_(type) {}
  virtual ~ValueReader() = default;

  ValueType type() const { return type_; }
  // Builds the next row in `row` and returns it, or returns an empty row after the last one.
  Result<Row> NextRow(RowBuilder& row);

 private:
  // Adds the strings of the next row to `row`, or nothing after the last row.
  virtual Status Read(RowBuilder& row) = 0;

  const ValueType type_;
};

}  // namespace beachdb::rdb
