// Iterates over a range of a local or remote database in one direction, at one snapshot. A string
// in chunks appears as a plain string.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/db.h"
#include "rdb_keys/remote_scan.h"
#include "tools/beach/server_records.h"
#include "types/collection.h"
#include "types/receipt.h"
#include "types/snapshot_records.h"

namespace beachdb::tools {

// Selects which of a server's own records a scan of its directory includes.
enum class ServerRecords : std::uint8_t { kNone, kScripts, kAll };

class Records {
 public:
  Records(const Db& db, IteratorOptions options, ScanOrder order, ServerRecords included);
  explicit Records(std::unique_ptr<rdb_keys::RemoteScan> scan) : remote_(std::move(scan)) {}

  bool Valid() const { return local_ ? status_.ok() && local_->Valid() : remote_->Valid(); }
  void Next();
  std::string_view key() const { return local_ ? local_->key() : remote_->item().key; }
  // Returns the value of a string, or the encoded metadata of a collection.
  std::string_view value() const {
    if (!local_) return remote_->item().value;
    return joined_ ? std::string_view(*joined_) : local_->value();
  }
  std::uint64_t expires_at_ms() const {
    return local_ ? local_->expires_at_ms() : remote_->item().expires_at_ms;
  }
  std::uint64_t expires_at() const {
    return local_ ? local_->expires_at() : (expires_at_ms() + 999) / 1000;
  }
  bool is_collection() const {
    if (!local_) return remote_->item().is_metadata;
    return local_->marked() && !joined_ && key() != types::kLastReceiptKey &&
           key() != types::kLastIndexKey;
  }
  // Returns the current collection, which is valid until Next. REQUIRES: is_collection().
  Result<types::Collection> OpenCollection() const;
  Status status() const;
  // Returns the snapshot, or the remote scan. The bodies of collections are read from it.
  types::Records& source() const {
    return local_ ? static_cast<types::Records&>(*snapshot_) : *remote_;
  }
  types::Record record() const { return {key(), value(), expires_at_ms(), is_collection()}; }

 private:
  void Step() { order_ == ScanOrder::kForward ? local_->Next() : local_->Prev(); }
  void SkipServerRecords();
  // Sets `joined_` for the current record.
  void JoinChunks();

  std::unique_ptr<types::SnapshotRecords> snapshot_;
  std::optional<Iterator> local_;
  std::unique_ptr<rdb_keys::RemoteScan> remote_;
  ScanOrder order_ = ScanOrder::kForward;
  ServerRecords included_ = ServerRecords::kAll;
  std::optional<std::vector<ServerRange>> hidden_;  // found at the first reserved key
  std::optional<std::string> joined_;  // the bytes of the current string, if it is in chunks
  Status status_;
};

// Returns `error` with the key of the collection that could not be read or written.
Error AboutCollection(std::string_view key, const Error& error);

}  // namespace beachdb::tools
