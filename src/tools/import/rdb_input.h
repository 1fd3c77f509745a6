// Reads an RDB file for a tool (see rdb_keys/piece_reader.h), and refuses or reports the data that
// BeachDB cannot store.
//
// This class is not thread-safe. It returns the errors of its source, and kInvalidArgument for
// input that is damaged or that BeachDB cannot store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "beachdb/write_batch.h"
#include "rdb_keys/piece_reader.h"

namespace beachdb::tools {

// Selects what happens to data that BeachDB cannot store. Each skipped item is printed on stderr.
enum class IfUnsupported : std::uint8_t { kRefuse, kSkip };

using rdb_keys::RdbPiece;

class RdbInput {
 public:
  // Fills the front of its argument, and returns the number of bytes, or 0 at the end.
  using Read = std::function<Result<std::size_t>(std::span<char>)>;

  // `name` starts each message. Hash fields that have expired at `now_ms` are omitted.
  RdbInput(std::string name, Read read, IfUnsupported if_unsupported, std::uint64_t now_ms);
  RdbInput(const RdbInput&) = delete;
  RdbInput& operator=(const RdbInput&) = delete;

  // Moves to the next piece. Returns false at the end, after it has verified the checksum.
  Result<bool> Next();
  const RdbPiece& piece() const { return reader_->piece(); }
  // These functions append the current piece, or the libraries and indexes, under their stored
  // keys, in the form that beach/load_target.h describes.
  Status PutPiece(WriteBatch& batch) const;
  Status PutServerData(WriteBatch& batch) const;
  // Starts again, after the caller has rewound the source. Skipped items are not printed twice.
  void Restart();

  // Returns warnings about the parts of the input that were not delivered.
  std::vector<std::string> Notes() const;
  std::uint64_t skipped() const { return skipped_; }
  // Returns the texts of the libraries of functions by their names. It is complete at the end.
  const std::map<std::string, std::string>& libraries() const { return reader_->libraries(); }
  const rdb_keys::IndexDefinitions& indexes() const { return reader_->indexes(); }
  // Returns the database that a replication stream continues with after this snapshot.
  std::uint64_t stream_database() const { return stream_database_; }

 private:
  Result<bool> ReadPiece();
  Status Skip(const rdb::Unsupported& data);
  Status CheckEnd();

  const std::string name_;
  const Read read_;
  const IfUnsupported if_unsupported_;
  const std::uint64_t now_ms_;
  std::string buffer_;
  std::optional<rdb_keys::PieceReader> reader_;
  std::uint64_t skipped_ = 0;
  std::uint64_t printed_ = 0;
  std::uint64_t scripts_ = 0;
  std::uint64_t stream_database_ = 0;
  bool is_aof_base_ = false;
  bool has_skipped_indexes_ = false;
};

}  // namespace beachdb::tools
