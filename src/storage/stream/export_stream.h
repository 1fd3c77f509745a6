// An export stream is a sequence of write batches. `beach export --format batches` writes it and
// `beach load` reads it, from a file or a pipe. The format is specified in
// docs/internals/formats/export.md, and export_stream_test.cc checks that page.
//
//   offset  size  field
//        0    64  file header   format/file_header.h, magic BEACHEXP, number 0, creation time 0
//       64     n  records       record/record_format.h, type kBatch
//
// Each record has the same payload as a WAL record (see wal/log_format.h). The operations in the
// stream are numbered from 1, and the "first seqno" field of a record holds the number of its first
// operation. The last record holds an empty batch, and no bytes may follow it.
//
// The output is deterministic: exporting the same data from the same database gives the same bytes.
//
// The writer and the reader each keep one batch in memory. Neither is thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "beachdb/write_batch.h"
#include "format/file_header.h"

namespace beachdb {

inline constexpr std::string_view kExportMagic = "BEACHEXP";
// The writer starts a new batch once the current one has reached this size.
inline constexpr std::size_t kExportBatchBytes = 64u << 10;

class ExportWriter {
 public:
  using Sink = std::function<Status(std::string_view bytes)>;

  // `database` is the identity of the exported database. `sink` receives the bytes of the stream.
  ExportWriter(const DatabaseId& database, Sink sink)
      : identity_{database, 0}, sink_(std::move(sink)) {}

  // Adds a key and its value. `expires_at` is the expiry time in seconds, or 0 for no TTL. If
  // `expires_at_ms` is not 0, it is used instead.
  Status Put(std::string_view key, std::string_view value, std::uint64_t expires_at,
             std::uint64_t expires_at_ms = 0);
  // Adds a chunk of a collection as a marked put. `expires_at_ms` is 0 for no TTL.
  Status PutChunk(std::string_view key, std::string_view chunk, std::uint64_t expires_at_ms);
  // Writes the remaining data and the end marker. Without the marker, a reader reports the stream
  // as truncated.
  Status Finish();

 private:
  Status WriteBatchRecord();

  const FileIdentity identity_;
  Sink sink_;
  WriteBatch batch_;
  std::string record_;
  std::uint64_t offset_ = 0;  // bytes written
  std::uint64_t operations_ = 0;
};

// Reads and validates an export stream. Errors from the source are passed on. If the input is not
// an export stream, or is damaged or truncated, the reader returns kInvalidArgument with the
// source's name, the offset, and the expected and actual values. It returns kNotSupported for a
// newer format version.
class ExportReader {
 public:
  // Reads into `out` and returns the number of bytes read. A short read is allowed, and 0 means the
  // end of the input.
  using Source = std::function<Result<std::size_t>(std::span<char> out)>;

  // `name` identifies the source in error messages.
  ExportReader(std::string name, Source source)
      : name_(std::move(name)), source_(std::move(source)) {}

  // Reads the next batch and returns true, or returns false at the stream's end marker.
  Result<bool> Next();
  // Returns the encoded batch, which is valid until the next call to Next. REQUIRES: Next has
  // returned true.
  std::string_view batch() const { return batch_; }
  // Returns all bytes that the last call to Next consumed, including headers.
  std::string_view bytes() const { return bytes_; }
  // Returns the stream offset just after the last record that was read.
  std::uint64_t offset() const { return offset_; }

  // Resets the reader. Call it after rewinding the source to its first byte.
  void Restart();

 private:
  Status ReadHeader();
  // Reads exactly `size` bytes from the source, and appends them to bytes_.
  Status Take(std::uint64_t size);
  Error Bad(std::uint64_t offset, std::string_view what) const;

  std::string name_;
  Source source_;
  FileIdentity identity_;
  std::string bytes_;
  std::string_view batch_;
  std::uint64_t offset_ = 0;
  std::uint64_t operations_ = 0;
  bool at_end_ = false;
};

}  // namespace beachdb
