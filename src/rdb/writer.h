// Writes an RDB file, or the payload of DUMP, in the encodings of kWrittenVersion. It does not
// compress. The caller calls StartFile, then SelectDatabase and the keys of each database, and then
// FinishFile. After StartKey or StartPayload, the caller writes the value:
//
//   string       String
//   list, set    Length, String*
//   hash         Length, (String, String)*
//   sorted set   Length, (String, Score)*
//   stream       the fields of version 2 in stream_reader.h
//
// These functions only append to a buffer. Call FlushIfFull after each element to bound its size.
//
// Thread safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "rdb/format.h"
#include "rdb/stream_node.h"

namespace beachdb::rdb {

// Receives the next piece of the output. An error stops the writer's caller.
using ByteSink = std::function<Status(std::string_view)>;

class Writer {
 public:
  explicit Writer(ByteSink sink) : sink_(std::move(sink)) {}

  void StartFile();
  void AuxField(std::string_view name, std::string_view value);
  void SelectDatabase(std::uint64_t database);
  void StartKey(std::string_view name, ValueType type, std::optional<std::uint64_t> expires_at_ms);
  // Writes the end marker and the checksum, and passes the rest of the file to the sink.
  Status FinishFile();

  void StartPayload(ValueType type);
  // Writes the version and the checksum, and passes the rest of the payload to the sink.
  Status FinishPayload();

  void Length(std::uint64_t length);
  void String(std::string_view text);
  void Score(double score);
  void Time(std::uint64_t unix_ms);
  void Id(StreamId id);
  void RawId(StreamId id);
  // Writes a node that is not empty, and makes it empty.
  void Node(StreamNode& node);

  // Passes the buffer to the sink if it holds at least 64 KiB.
  Status FlushIfFull();

 private:
  Status FinishWithChecksum();

  const ByteSink sink_;
  std::string buffer_;
  std::uint64_t checksum_ = 0;  // of the bytes that the sink has received
};

}  // namespace beachdb::rdb
