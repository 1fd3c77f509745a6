// All parts of a running query share one context. It holds the query's index, its present time
// slice, its memory, and the counts of its reads.
//
// A query runs in time slices on one snapshot, and no iterator of the engine outlives a slice. A
// function that returns Result<bool> and is called resumable returns false when the slice is over.
// The caller must then return too, and call the function again in the next slice.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "beachdb/result.h"
#include "search/catalog.h"
#include "search/index_keys.h"
#include "search/index_state.h"
#include "search/query/document.h"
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

// This ID is greater than that of any document.
inline constexpr DocumentId kNoDocument = UINT64_MAX;

// A set of document IDs that can be filled in any order and read in ascending order. Every
// operation takes logarithmic time, so a large set needs no sort that would outlast a time slice.
class IdSet {
 public:
  // Returns the bytes that the set has allocated for the ID, which are usually 0.
  std::size_t Insert(DocumentId id) {
    const std::size_t count = blocks_.size();
    // Most IDs arrive in ascending order.
    const auto block =
        blocks_.try_emplace(count == 0 ? blocks_.end() : std::prev(blocks_.end()), id / kBlockIds);
    std::uint64_t& word = block->second[id % kBlockIds / 64];
    const std::uint64_t bit = std::uint64_t{1} << (id % 64);
    size_ += (word & bit) == 0 ? 1 : 0;
    word |= bit;
    return (blocks_.size() - count) * kBlockBytes;
  }

  // Returns the first ID that is at least `from`, or kNoDocument.
  DocumentId From(DocumentId from) const {
    for (auto block = blocks_.lower_bound(from / kBlockIds); block != blocks_.end(); ++block) {
      DocumentId first = block->first * kBlockIds;
      for (std::uint64_t word : block->second) {
        if (from > first) word = from - first < 64 ? word & (UINT64_MAX << (from - first)) : 0;
        if (word != 0) return first + static_cast<DocumentId>(std::countr_zero(word));
        first += 64;
      }
    }
    return kNoDocument;
  }

  bool Contains(DocumentId id) const {
    const auto block = blocks_.find(id / kBlockIds);
    return block != blocks_.end() && (block->second[id % kBlockIds / 64] >> (id % 64) & 1) != 0;
  }
  std::uint64_t size() const { return size_; }

 private:
  static constexpr std::size_t kBlockIds = 512;
  static constexpr std::size_t kBlockBytes = kBlockIds / 8 + 48;  // with the node of the map

  std::map<DocumentId, std::array<std::uint64_t, kBlockIds / 64>> blocks_;
  std::uint64_t size_ = 0;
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
