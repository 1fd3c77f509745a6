// Reads an RDB file as the pieces that BeachDB stores: strings, and chunks of collections (see
// types/transfer/chunk.h). It holds only one piece in memory.
//
// This class is not thread-safe. It returns the errors of rdb::Reader.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "rdb/reader.h"

namespace beachdb::rdb_keys {

struct RdbPiece {
  int database = 0;
  std::string key;
  std::uint64_t offset = 0;         // the position of the key in the input
  std::uint64_t expires_at_ms = 0;  // 0 if the key has no TTL
  bool is_chunk = false;
  bool more = false;  // true if another chunk of the same key follows
  std::string bytes;  // the value of a string, or an encoded chunk
};

class PieceReader {
 public:
  // REQUIRES: `options` has on_unsupported, which also receives the keys that a server cannot have.
  PieceReader(rdb::ByteSource source, rdb::ReadOptions options);

  // Moves to the next piece. Returns false at the end, after it has verified the checksum.
  Result<bool> Next();
  const RdbPiece& piece() const { return piece_; }
  // Returns the texts of the libraries of functions by their names. It is complete at the end.
  const std::map<std::string, std::string>& libraries() const { return libraries_; }
  std::uint64_t offset() const { return reader_.offset(); }
  std::string_view unread() const { return reader_.unread(); }

 private:
  rdb::ReadOptions WithLibraries(rdb::ReadOptions options);
  // Returns false if the key is skipped or empty.
  Result<bool> StartKey(const rdb::Key& key);
  Status FillChunk();

  const std::function<Status(const rdb::Unsupported&)> on_unsupported_;
  rdb::Reader reader_;
  RdbPiece piece_;
  std::map<std::string, std::string> libraries_;
  rdb::ValueType type_ = rdb::ValueType::kString;
  rdb::Row row_;  // the first row of the next chunk
  std::uint64_t part_ = 0;
};

}  // namespace beachdb::rdb_keys
