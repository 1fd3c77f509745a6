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
#include <vector>

#include "beachdb/result.h"
#include "rdb/reader.h"
#include "rdb_keys/index_definition.h"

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
  // It does not receive the private data of search modules, which Warnings reports instead.
  PieceReader(rdb::ByteSource source, rdb::ReadOptions options);

  // Moves to the next piece. Returns false at the end, after it has verified the checksum.
  Result<bool> Next();
  const RdbPiece& piece() const { return piece_; }
  // Returns the texts of the libraries of functions by their names. It is complete at the end.
  const std::map<std::string, std::string>& libraries() const { return libraries_; }
  // These two functions are complete at the end too.
  const IndexDefinitions& indexes() const { return indexes_; }
  std::vector<std::string> Warnings() const;
  // Returns whether the file has had search indexes in the format of Redis or Valkey so far.
  bool has_search_data() const { return has_search_data_; }
  std::uint64_t offset() const { return reader_.offset(); }
  std::string_view unread() const { return reader_.unread(); }

 private:
  // Adds the callbacks for the data that belongs to no key.
  rdb::ReadOptions WithServerData(rdb::ReadOptions options);
  Status AddLibrary(std::string_view text);
  void AddIndex(std::string_view bytes);
  // Reports the key, and returns false.
  Result<bool> SkipKey(const rdb::Key& key, std::string what) const;
  // Returns false if the key is skipped or empty.
  Result<bool> StartKey(const rdb::Key& key);
  Status FillChunk();

  const std::function<Status(const rdb::Unsupported&)> on_unsupported_;
  rdb::Reader reader_;
  RdbPiece piece_;
  std::map<std::string, std::string> libraries_;
  IndexDefinitions indexes_;
  Status index_status_;  // the first definition that could not be decoded
  bool has_search_data_ = false;
  rdb::ValueType type_ = rdb::ValueType::kString;
  rdb::Row row_;  // the first row of the next chunk
  std::string rows_;
  std::uint64_t part_ = 0;
};

}  // namespace beachdb::rdb_keys
