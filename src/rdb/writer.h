// Writes an RDB file, or the payload of DUMP, with the simplest encoding of each type. It does not
// compress. The caller calls StartFile, then SelectDatabase and the keys of each database, and then
// FinishFile. After StartKey or StartPayload, the caller writes the value:
//
//   string       String
//   list, set    Length, String*
//   hash         Length, (String, String)*
//   with TTLs    Time (the earliest), Length, (Length, String, String)*, where the inner Length is
//                0 without a TTL, and otherwise 1 plus the distance from the earliest time
//   for Valkey   Length, (String, String, Time)*
//   sorted set   Length, (String, Score)*
//   stream       the fields of version 2 in stream_reader.h, of version 3 if has_active_times(), or
//                of version 5 if has_producers()
//   JSON, Bloom  the fields at OpenModuleValue in value_reader.cc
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

// Receives the next piece of the output, which may be empty. An error stops the writer's caller.
using ByteSink = std::function<Status(std::string_view)>;

class Writer {
 public:
  explicit Writer(ByteSink sink) : sink_(std::move(sink)) {}

  void StartFile(std::uint16_t version = kWrittenVersion);
  void AuxField(std::string_view name, std::string_view value);
  // Writes a library of functions. Libraries followed by FinishPayload are the payload of FUNCTION
  // DUMP.
  void Library(std::string_view text);
  void SelectDatabase(std::uint64_t database);
  void StartKey(std::string_view name, ValueType type, std::optional<std::uint64_t> expires_at_ms);
  // Takes back the latest key and returns true, unless the sink has received a part of it. That
  // happens only to a key of at least 64 KiB.
  bool DropKey();
  // Writes the end marker and the checksum, and passes the rest of the file to the sink.
  Status FinishFile();

  // REQUIRES: `version` has an encoding for the type (see format.h).
  void StartPayload(ValueType type, std::uint16_t version);
  // Writes the version and the checksum, and passes the rest of the payload to the sink.
  Status FinishPayload();

  bool is_valkey() const { return version_ >= kFirstValkeyVersion; }
  bool has_active_times() const { return version_ >= kFirstVersionWithStream3; }
  bool has_producers() const { return version_ >= kFirstVersionWithStream5 && !is_valkey(); }

  void Length(std::uint64_t length);
  void String(std::string_view text);
  void Tag(ModuleTag tag) { Length(static_cast<std::uint64_t>(tag)); }
  void Score(double score);
  void Time(std::optional<std::uint64_t> unix_ms);  // The time may be unknown.
  void Id(StreamId id);
  void RawId(StreamId id);
  // Writes a node that is not empty, and makes it empty.
  void Node(StreamNode& node);

  // Passes the buffer to the sink if it holds at least 64 KiB, but keeps a smaller latest key.
  Status FlushIfFull();
  // Passes an empty piece to the sink, so that it can stop a caller that is not writing yet.
  Status PollSink() const { return sink_({}); }

 private:
  void AppendEncoding(ValueType type);
  Status FinishWithChecksum();

  const ByteSink sink_;
  std::uint16_t version_ = kWrittenVersion;
  std::string buffer_;
  std::optional<std::size_t> key_start_;  // where the latest key begins, if that is in buffer_
  std::uint64_t checksum_ = 0;            // of the bytes that the sink has received
};

}  // namespace beachdb::rdb
