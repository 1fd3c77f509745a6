#include "predecessor/snapshot_writer.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "service/call_records.h"
#include "service/errors.h"
#include "service/keyspace.h"
#include "service/write/merged_scan.h"
#include "types/transfer/follow_state.h"

namespace beachdb::predecessor {

SnapshotWriter::SnapshotWriter(service::Shard& shard, types::TtlHold hold)
    : shard_(shard), hold_(hold), bodies_(std::in_place, shard.watches, shard.service.memory) {}

Status SnapshotWriter::Add(const rdb_keys::RdbPiece& piece, int database) {
  // A small batch stays in the processor's cache. A collection may take more, because its lookups
  // need no database until a part of it is flushed.
  constexpr std::size_t kBatchBytes = 128u << 10;
  const std::size_t collection_bytes = std::min<std::size_t>(settings_.memory / 32, 8u << 20);

  key_.assign(service::PrefixOf(database, piece.key)).append(piece.key);
  const std::uint64_t expires_at_ms =
      hold_ == types::TtlHold::kHold ? types::HoldExpiry(piece.expires_at_ms) : piece.expires_at_ms;
  if (piece.is_chunk) {
    ASSIGN_OR_RETURN(const types::Chunk chunk, types::Chunk::Decode(piece.bytes));
    RETURN_IF_ERROR(AddChunk(chunk));
    if (chunk.more) return body_bytes() < collection_bytes ? OkStatus() : Flush();
    RETURN_IF_ERROR(keys_.PutMarked(key_, metadata_, expires_at_ms));
    metadata_.clear();
    is_body_flushed_ = false;
  } else {
    RETURN_IF_ERROR(CheckValueSize(piece.bytes.size()));
    RETURN_IF_ERROR(keys_.PutExpiringMs(key_, piece.bytes, expires_at_ms));
  }
  return keys_.bytes().size() + body_bytes() < kBatchBytes ? OkStatus() : Flush();
}

Status SnapshotWriter::AddChunk(const types::Chunk& chunk) {
  RETURN_IF_ERROR(CheckValueSize(chunk.DocumentText().size()));
  if (metadata_.empty()) return types::AddChunk({*this, key_, chunk.type}, chunk, hold_);
  ASSIGN_OR_RETURN(types::Collection begun, types::Collection::Open(*this, {key_, metadata_}));
  return types::AddChunk(std::move(begun), chunk, hold_);
}

Status SnapshotWriter::CheckValueSize(std::size_t bytes) const {
  if (bytes <= settings_.max_value_size) return OkStatus();
  return service::InvalidArgument(
      fmt::format("it has a value of {}; raise max-value-size", FormatBytes(bytes)));
}

Status SnapshotWriter::Flush() {
  RETURN_IF_ERROR(bodies_->WriteTo(keys_));
  RETURN_IF_ERROR(db_->Write(keys_, {Durability::kBuffered}));
  keys_.Clear();
  // A new write set would fault all its pages in again, but an old one keeps each key and value.
  if (bodies_->bytes() < settings_.memory / 8) {
    bodies_->Rewind({});
  } else {
    bodies_.emplace(shard_.watches, shard_.service.memory);
  }
  flushed_bytes_ = bodies_->bytes();
  is_body_flushed_ = !metadata_.empty();
  return OkStatus();
}

Result<bool> SnapshotWriter::Get(std::string_view key, std::string& value) {
  if (const service::Change* const change = bodies_->Find(key)) {
    if (change->what != service::Change::What::kPut) return false;
    value = change->value;
    return true;
  }
  if (!is_body_flushed_ && key.starts_with(types::kBodyPrefix)) return false;
  ASSIGN_OR_RETURN(std::optional<std::string> stored, db_->Get(key));
  if (!stored) return false;
  value = *std::move(stored);
  return true;
}

Status SnapshotWriter::Scan(std::string_view from, std::string_view to, ScanOrder order,
                            const types::RecordVisitor& visit) {
  if (from >= to) return OkStatus();
  service::StoredScan stored(*db_, {from, to, order});
  service::MergedScan scan(stored, *bodies_, from, to);
  while (scan.Next()) {
    if (!scan.exists()) continue;
    ASSIGN_OR_RETURN(const bool wants_more, visit(scan.record()));
    if (!wants_more) break;
  }
  return stored.status();
}

Status SnapshotWriter::Write(service::Change change) {
  change.key = bodies_->Keep(change.key);
  if (!change.value.empty()) change.value = bodies_->Keep(change.value);
  bodies_->Add(change);
  return OkStatus();
}

Status SnapshotWriter::Put(const types::Record& record) {
  if (record.is_metadata) {
    metadata_ = record.value;
    return OkStatus();
  }
  if (service::IsLimitedElement(record)) RETURN_IF_ERROR(CheckValueSize(record.value.size()));
  return Write({service::Change::What::kPut, record.key, record.value});
}

Status SnapshotWriter::Delete(std::string_view key) {
  return Write({service::Change::What::kDelete, key});
}

Status SnapshotWriter::DeleteRange(std::string_view from, std::string_view to) {
  return from < to ? Write({service::Change::What::kDeleteRange, from, to}) : OkStatus();
}

types::InlineLimits SnapshotWriter::inline_limits() const {
  return {settings_.inline_elements, settings_.inline_size};
}

}  // namespace beachdb::predecessor
