// Reads a list of records whose keys end with ascending document IDs: the postings of one term, or
// the rows. It buffers a batch, so that no iterator outlives a call. The batches grow while the
// caller reads on, and are small again after it has skipped far ahead.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "search/query/context.h"

namespace beachdb::search {

class ListCursor {
 public:
  // kPositions and kCodes both keep the values. They are counted in different columns.
  enum class Values : std::uint8_t { kNone, kPositions, kCodes };

  // Returns a cursor over the postings of a term. It omits the documents whose field has expired.
  static Result<ListCursor> OfTerm(QueryContext& context, Account& account, FieldNumber field,
                                   std::string_view term, Values values);
  static ListCursor OfRows(QueryContext& context, Account& account);

  // Works like Matcher::Advance, with at most one seek.
  Result<DocumentId> Advance(DocumentId target);
  // Allows the next target to be smaller than the earlier ones.
  void Rewind();

  FieldNumber field() const { return field_; }
  // Returns whether the list has the ID. REQUIRES: it was the latest target.
  bool IsAt(DocumentId id) const { return at_ < ids_.size() && ids_[at_] == id; }
  // Return the term and the value of the posting that Advance has found.
  std::string_view term() const { return std::string_view(prefix_).substr(term_begin_); }
  std::string_view value() const;

 private:
  ListCursor(QueryContext& context, Account& account, FieldNumber field, std::string prefix)
      : context_(&context), account_(&account), field_(field), prefix_(std::move(prefix)) {}

  Status Load(DocumentId from);
  Result<bool> Buffer(const types::Record& record);

  QueryContext* context_;
  Account* account_;
  FieldNumber field_;
  std::string prefix_;
  std::size_t term_begin_ = 0;
  Values values_ = Values::kNone;
  // The buffer describes all documents in [from_, until_).
  DocumentId from_ = 0;
  DocumentId until_ = 0;
  std::vector<DocumentId> ids_;
  std::vector<std::size_t> value_ends_;
  std::string value_bytes_;
  std::size_t at_ = 0;
  std::size_t batch_ = 0;
  std::size_t unread_ = 0;  // of the batch that is being loaded
  std::size_t held_bytes_ = 0;
};

}  // namespace beachdb::search
