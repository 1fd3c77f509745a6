#include "tools/beach/records.h"

#include <algorithm>

#include "base/strings.h"
#include "types/string/string.h"

namespace beachdb::tools {

Records::Records(const Db& db, IteratorOptions options, ScanOrder order, ServerRecords included)
    : snapshot_(std::make_unique<types::SnapshotRecords>(db)), order_(order), included_(included) {
  options.snapshot = &snapshot_->snapshot();
  local_.emplace(db.NewIterator(options));
  order == ScanOrder::kForward ? local_->SeekToFirst() : local_->SeekToLast();
  SkipServerRecords();
  JoinChunks();
}

void Records::Next() {
  if (!local_) return remote_->Next();
  Step();
  SkipServerRecords();
  JoinChunks();
}

void Records::JoinChunks() {
  joined_.reset();
  if (!Valid() || !local_->marked()) return;
  const types::Record stored{.key = local_->key(), .value = local_->value(), .is_metadata = true};
  if (!types::IsChunkedString(stored)) return;
  const Result<std::string_view> bytes = types::ReadString(*snapshot_, stored, joined_.emplace());
  if (!bytes.ok()) status_ = bytes.error();
}

void Records::SkipServerRecords() {
  if (included_ == ServerRecords::kAll) return;
  while (local_->Valid() && local_->key().starts_with(kServerPrefix)) {
    if (!hidden_) {
      Result<std::vector<ServerRange>> ranges = FindServerRanges(*snapshot_);
      if (!ranges.ok()) {
        status_ = ranges.error();
        return;
      }
      hidden_ = *std::move(ranges);
    }
    const std::string_view at = local_->key();
    const auto range = std::find_if(hidden_->begin(), hidden_->end(), [at](const ServerRange& one) {
      return one.from <= at && at < one.to;
    });
    if (range == hidden_->end()) {
      if (included_ == ServerRecords::kScripts || !IsScriptRecord(at)) return;
      Step();
    } else if (order_ == ScanOrder::kForward) {
      local_->Seek(range->to);
    } else if (at == range->from) {
      Step();
    } else {
      local_->SeekForPrev(range->from);
    }
  }
}

Result<types::Collection> Records::OpenCollection() const {
  Result<types::Collection> collection = types::Collection::Open(source(), record());
  if (!collection.ok()) return AboutCollection(key(), collection.error());
  return collection;
}

Status Records::status() const {
  if (!local_) return remote_->status();
  return status_.ok() ? local_->status() : status_;
}

Error AboutCollection(std::string_view key, const Error& error) {
  return error.WithContext("the collection '" + EscapeBytes(key) + "': ");
}

}  // namespace beachdb::tools
