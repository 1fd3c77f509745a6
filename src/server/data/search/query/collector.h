// The base of the matchers whose postings are not in the order of their documents, such as those of
// a range or a pattern. Without narrowed targets, it collects all IDs before the search.
//
// If another clause proposes the documents, the planner cannot tell which of the two has fewer. So
// the matcher tests each document, and collects postings at about the same cost, until it has them
// all. The cost thus stays within a small factor of the better way.
#pragma once

#include <cstdint>

#include "search/query/matcher.h"

namespace beachdb::search {

class CollectingMatcher : public Matcher {
 public:
  Result<bool> Prepare() override;
  Result<DocumentId> Advance(DocumentId target) final;
  Result<DocumentId> SkipTo(DocumentId from) final;

 protected:
  CollectingMatcher(QueryContext& context, Account& account, Demand demand)
      : context_(context), account_(account), is_narrowed_(demand.is_narrowed) {}

  virtual bool is_collected() const = 0;
  // Reads at most this many further postings with one seek, and calls Add for those that match. It
  // stops early if the slice is over. REQUIRES: `postings` is not 0, and is_collected() is false.
  virtual Status Collect(std::uint64_t postings) = 0;
  // Returns whether a document of the index matches, without reading the clause's postings.
  virtual Result<bool> Test(DocumentId id) = 0;

  QueryContext& context() const { return context_; }
  Account& account() const { return account_; }
  const IdSet& ids() const { return ids_; }
  // Adds the document of a posting, unless the field has expired.
  Status Add(DocumentId id, FieldNumber field);
  // Records work that has cost as much as collecting this many postings.
  void Earn(std::uint64_t postings) { earned_ += postings; }

 private:
  Status CollectEarned();

  QueryContext& context_;
  Account& account_;
  const bool is_narrowed_;
  IdSet ids_;
  std::uint64_t earned_ = 0;
  std::uint64_t round_ = 1;  // The next seek waits until this many postings are earned.
};

}  // namespace beachdb::search
