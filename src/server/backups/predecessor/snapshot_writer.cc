#include "predecessor/snapshot_writer.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "service/call_records.h"
#include "service/errors.h"
#include "service/keyspace.h"
#include "service/write/merged_scan.h"
#include "types/transfer/follow_state.h"
#include "types/transfer/row_numbers.h"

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
    if (chunk.type != types::Type::kSortedSet) {
      RETURN_IF_ERROR(AddChunk(chunk));
    } else if (scores_.append(chunk.rows).size() >= collection_bytes / 8 || !chunk.more) {
      RETURN_IF_ERROR(AddScoresInAscendingOrder(chunk));
    }
    if (chunk.more) return bodies_->bytes() < collection_bytes ? OkStatus() : Flush();
    RETURN_IF_ERROR(keys_.PutMarked(key_, metadata_, expires_at_ms));
    metadata_.clear();
    is_body_flushed_ = false;
  } else {
    RETURN_IF_ERROR(CheckValueSize(piece.bytes.size()));
    RETURN_IF_ERROR(keys_.PutExpiringMs(key_, piece.bytes, expires_at_ms));
  }
  return keys_.bytes().size() + bodies_->bytes() < kBatchBytes ? OkStatus() : Flush();
}

Status SnapshotWriter::AddChunk(const types::Chunk& chunk) {
  RETURN_IF_ERROR(CheckValueSize(chunk.DocumentText().size()));
  if (metadata_.empty()) return types::AddChunk({*this, key_, chunk.type}, chunk, hold_);
  ASSIGN_OR_RETURN(types::Collection begun, types::Collection::Open(*this, {key_, metadata_}));
  return types::AddChunk(std::move(begun), chunk, hold_);
}

// Redis saves a large sorted set in descending order, in which the set must split its buckets.
Status SnapshotWriter::AddScoresInAscendingOrder(types::Chunk chunk) {
  std::vector<std::array<std::string_view, 2>> rows;
  chunk.rows = scores_;
  RETURN_IF_ERROR(chunk.VisitRows([&](types::Row row) {
    rows.push_back({row[0], row[1]});
    return true;
  }));
  const auto rank = [](const auto& row) { return std::pair(types::ParseRowScore(row[1]), row[0]); };
  std::string reversed;
  if (rank(rows.back()) < rank(rows.front())) {
    reversed.reserve(scores_.size());
    for (; !rows.empty(); rows.pop_back()) types::AppendRow(reversed, rows.back());
    chunk.rows = reversed;
  }
  RETURN_IF_ERROR(AddChunk(chunk));
  scores_.clear();
  return OkStatus();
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
  bodies_.emplace(shard_.watches, shard_.service.memory);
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
  if (stored) value = *std::move(stored);
  return stored.has_value();
}

Status SnapshotWriter::Scan(std::string_view from, std::string_view to, ScanOrder order,
                            const types::RecordVisitor& visit) {
  if (from >= to) return OkStatus();
  service::MergedScan scan(db_->NewIterator({.lower = from, .upper = to}), &*bodies_, from, to,
                           order);
  while (scan.Next()) {
    if (!scan.exists()) continue;
    ASSIGN_OR_RETURN(const bool wants_more, visit(scan.record()));
    if (!wants_more) break;
  }
  return scan.status();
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
