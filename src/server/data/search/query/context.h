// All parts of a running query share one context. It holds the query's index, its present time
// slice, its memory, and the counts of its reads.
//
// A query runs in time slices on one snapshot, and no iterator of the engine outlives a slice. A
// function that returns Result<bool> and is called resumable returns false when the slice is over.
// The caller must then return too, and call the function again in the next slice.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "beachdb/result.h"
#include "search/catalog.h"
#include "search/index_state.h"
#include "search/query/document.h"
#include "search/query/id_set.h"
#include "search/store.h"

namespace beachdb::search {

// One time slice of a query. The server implements it on top of the running command.
class TimeSlice {
 public:
  virtual ~TimeSlice() = default;

  virtual Store& store() = 0;
  virtual bool IsOver() = 0;
  // Counts work. Returns an error if the slice has had far too much of it without a chance to end.
  virtual Status Spend(std::uint64_t units) = 0;
  // Sets the memory that the query keeps across slices, or returns an error if that is too much.
  virtual Status Retain(std::size_t bytes) = 0;
};

// Counts the reads of one clause or phase of a query, for FT.PROFILE.
struct Account {
  std::string type;    // such as "TAG" or "Sorter"
  std::string method;  // how the clause or phase reads, in words; only set for an explained query
  std::uint64_t seeks = 0;
  std::uint64_t records = 0;  // postings, keys of rows, and due records
  std::uint64_t rows = 0;
  std::uint64_t codes = 0;
  std::uint64_t documents = 0;
};

// Thread safety: none, but each slice may run on another thread.
class QueryContext {
 public:
  enum class Purpose : std::uint8_t { kRun, kExplain };

  QueryContext(Index index, Purpose purpose) : index_(std::move(index)), purpose_(purpose) {}
  QueryContext(const QueryContext&) = delete;
  QueryContext& operator=(const QueryContext&) = delete;

  const Index& index() const { return index_; }
  const Schema& schema() const { return index_.schema; }
  bool is_explained() const { return purpose_ == Purpose::kExplain; }

  // Open the account of a clause or of a phase. It lives as long as the context.
  Account& AddClause(std::string type) { return clauses_.emplace_back(Account{std::move(type)}); }
  Account& AddPhase(std::string type) { return phases_.emplace_back(Account{std::move(type)}); }
  const std::deque<Account>& clauses() const { return clauses_; }
  const std::deque<Account>& phases() const { return phases_; }

  // The remaining functions require a slice, which lasts from Enter to Leave.
  void Enter(TimeSlice& slice);
  void Leave();

  Store& store() const { return slice_->store(); }
  types::Records& records() const { return *records_; }
  bool ShouldYield() const { return slice_->IsOver(); }
  // Counts CPU work. Only counted work brings a slice to its end.
  Status Spend(std::uint64_t units) const { return slice_->Spend(units); }
  // Counts memory that the caller is about to allocate, until Release or the end of the query.
  Status Hold(std::size_t bytes);
  void Release(std::size_t bytes) { held_bytes_ -= bytes; }

  // Returns the reader of a matching document, whose reads go to `account`. There is only one
  // reader. It keeps the row and the document while the ID stays the same and the slice lasts.
  Document& Read(DocumentId id, Account& account);

  // Adds an ID to a set, and counts the work and the memory.
  Status Insert(IdSet& set, DocumentId id);

  // Reads the counters, and finds what has expired although the index still describes it. It is
  // resumable. Matches calls it before anything uses the next three functions.
  Result<bool> ReadState();
  const Counters& counters() const { return *counters_; }
  // Returns the documents in which this field, or Due::kWholeDocument, has expired.
  const IdSet& expired(FieldNumber field) const;
  bool HasExpired(DocumentId id, FieldNumber field) const {
    return !expired_.empty() && expired(field).Contains(id);
  }

 private:
  const Index index_;
  const Purpose purpose_;
  std::deque<Account> clauses_;
  std::deque<Account> phases_;
  TimeSlice* slice_ = nullptr;
  types::Records* records_ = nullptr;
  std::size_t held_bytes_ = 0;
  std::size_t retained_bytes_ = 0;
  Document document_{*this};
  std::optional<Counters> counters_;
  Account* masking_ = nullptr;
  Due next_due_;
  std::map<FieldNumber, IdSet> expired_;
};

}  // namespace beachdb::search
