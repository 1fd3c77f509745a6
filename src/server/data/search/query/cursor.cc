#include "search/query/cursor.h"

#include <algorithm>

#include "base/try.h"
#include "types/body_keys.h"

namespace beachdb::search {
namespace {

// A seek costs about as much as reading 16 to 32 records.
constexpr std::size_t kFirstBatch = 32, kBatchAfterSkip = 2, kBatchMax = 1024;
constexpr std::size_t kBatchValueBytes = 64u << 10;

}  // namespace

Result<ListCursor> ListCursor::OfTerm(QueryContext& context, Account& account, FieldNumber field,
                                      std::string_view term, Values values) {
  RETURN_IF_ERROR(context.Hold(2 * sizeof(ListCursor) + term.size()));
  ListCursor cursor(context, account, field, context.index().keys.Postings(field, term));
  cursor.term_begin_ = cursor.prefix_.size() - term.size();
  cursor.values_ = values;
  return cursor;
}

ListCursor ListCursor::OfRows(QueryContext& context, Account& account) {
  return {context, account, Due::kWholeDocument, context.index().keys.Of(IndexKeys::Kind::kRow)};
}

Result<DocumentId> ListCursor::Advance(DocumentId target) {
  if (target >= until_) RETURN_IF_ERROR(Load(target));
  while (at_ < ids_.size() && ids_[at_] < target) ++at_;
  return at_ < ids_.size() ? ids_[at_] : until_;
}

void ListCursor::Rewind() {
  at_ = 0;
  if (from_ > 1) from_ = until_ = 0;
}

std::string_view ListCursor::value() const {
  const std::size_t begin = at_ == 0 ? 0 : value_ends_[at_ - 1];
  return std::string_view(value_bytes_).substr(begin, value_ends_[at_] - begin);
}

Status ListCursor::Load(DocumentId from) {
  if (until_ == 0) {
    batch_ = kFirstBatch;
  } else {
    // The distance is near if the list, at its recent density, has only a few records in it.
    constexpr std::size_t kNearRecords = 8;
    const bool is_near = (from - until_) / kNearRecords <= (until_ - from_) / (batch_ + 1);
    batch_ = is_near ? std::min(2 * batch_, kBatchMax) : kBatchAfterSkip;
  }
  ids_.clear();
  value_ends_.clear();
  value_bytes_.clear();
  at_ = 0;
  from_ = from;
  until_ = kNoDocument;
  unread_ = batch_;
  ++account_->seeks;
  const std::string begin = types::KeyWithId(prefix_, from);
  const std::string end = types::KeyWithId(prefix_, kNoDocument);
  const types::RecordVisitor buffer = [this](const types::Record& at) { return Buffer(at); };
  types::Records& records = context_->records();
  return values_ == Values::kNone ? records.ScanKeys(begin, end, ScanOrder::kForward, buffer)
                                  : records.Scan(begin, end, ScanOrder::kForward, buffer);
}

Result<bool> ListCursor::Buffer(const types::Record& record) {
  if (record.key.size() != prefix_.size() + sizeof(DocumentId)) return DamagedIndex("a key");
  const DocumentId id = types::ReadBigEndian(record.key.substr(prefix_.size()));
  ++(values_ == Values::kCodes ? account_->codes : account_->records);
  if (!context_->HasExpired(id, field_)) {
    const std::string_view value = values_ == Values::kNone ? std::string_view() : record.value;
    // The capacity of a buffer may be twice its size.
    const std::size_t needed =
        2 * (batch_ * 2 * sizeof(DocumentId) + value_bytes_.size() + value.size());
    if (needed > held_bytes_) RETURN_IF_ERROR(context_->Hold(needed - held_bytes_));
    held_bytes_ = std::max(held_bytes_, needed);
    ids_.reserve(batch_);
    ids_.push_back(id);
    if (values_ != Values::kNone) value_ends_.push_back(value_bytes_.append(value).size());
  }
  // The query cannot pause before all its cursors have advanced, so the slice also ends a batch.
  if (--unread_ != 0 && value_bytes_.size() < kBatchValueBytes && !context_->ShouldYield())
    return true;
  batch_ -= unread_;
  until_ = id + 1;
  return false;
}

}  // namespace beachdb::search
