// Writes the keys of a snapshot directly to a database that no server is using. The types layer
// builds the collections, so the records are those that BEACH.IMPORT would write. A key replaces an
// earlier one of the same name, and the sweeper later deletes the body of that one.
//
// This class is not thread-safe. Do not use it after an error. Nothing else may write to the
// database between Add and Flush.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/random.h"
#include "beachdb/db.h"
#include "rdb_keys/piece_reader.h"
#include "service/service.h"
#include "service/write/write_set.h"
#include "types/records.h"
#include "types/transfer/chunk.h"

namespace beachdb::predecessor {

class SnapshotWriter final : private types::Records {
 public:
  // `hold` says whether the expiry times are held (see types/transfer/follow_state.h).
  SnapshotWriter(service::Shard& shard, types::TtlHold hold);

  // Returns kInvalidArgument if the piece is malformed or exceeds max-value-size.
  Status Add(const rdb_keys::RdbPiece& piece, int database);
  Status Flush();

 private:
  Status AddChunk(const types::Chunk& chunk);
  Status CheckValueSize(std::size_t bytes) const;
  Status Write(service::Change change);
  std::size_t body_bytes() const { return bodies_->bytes() - flushed_bytes_; }

  Result<bool> Get(std::string_view key, std::string& value) override;
  Status Scan(std::string_view from, std::string_view to, ScanOrder order,
              const types::RecordVisitor& visit) override;
  Status Put(const types::Record& record) override;
  Status Delete(std::string_view key) override;
  Status DeleteRange(std::string_view from, std::string_view to) override;
  Status Spend(std::uint64_t /*units*/) override { return OkStatus(); }
  Status Hold(std::size_t /*bytes*/) override { return OkStatus(); }
  Random& random() override { return random_; }
  types::InlineLimits inline_limits() const override;
  types::BodyCache* body_cache() override { return &bodies_->body_cache(); }

  service::Shard& shard_;
  const service::Settings& settings_ = shard_.service.settings;
  const std::shared_ptr<Db> db_ = shard_.db.Current();
  const types::TtlHold hold_;
  Random random_{shard_.service.environment.Seed()};

  WriteBatch keys_;  // the strings and the metadata, which nothing reads again
  std::optional<service::WriteSet> bodies_;
  std::size_t flushed_bytes_ = 0;  // the part of `bodies_->bytes()` that is already written

  // These fields describe the current key.
  std::string key_;
  std::string metadata_;  // It is empty before the first chunk is stored.
  bool is_body_flushed_ = false;
};

}  // namespace beachdb::predecessor
