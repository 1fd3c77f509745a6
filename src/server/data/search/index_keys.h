// The engine keys of indexes. Numbers in keys are big-endian, and `db` is one byte. See
// docs/internals/formats/indexes.md.
//
//   Key, after \xff\xff k                 Value
//   (nothing)                             the latest index ID; a marked put (catalog.h)
//   a db alias                            the name of an index
//   d db name                             the definition (catalog.h)
//   p db name                             the definition of the previous version, during a rebuild
//   i db id, followed by:
//     b, c, f                             the backfill, counters and failures (index_state.h)
//     e key                               the entry list of a document (write/entry_list.h)
//     p field(2) term document(8)         a posting, whose term is described below
//     r document(8)                       the row of a document (row.h)
//     v field(2) ...                        the cells of an HNSW field (cells/cell_tree.h)
//     x time(8) document(8) field(2)      nothing: the document or field expires at this time
//
// A term starts with its TermKind. The postings of one term are in the order of their documents.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "search/schema.h"

namespace beachdb::search {

// The IDs start at 1. A document keeps its ID until it leaves the index, and no ID is used twice.
using DocumentId = std::uint64_t;

enum class TermKind : char {
  kPlace = 'g',    // the square of the map in which a value of a GEO field lies
  kMissing = 'm',  // The document lacks a field with INDEXMISSING.
  kNumber = 'n',
  kStem = 's',    // the stem of a word, if it differs from the word
  kWord = 't',    // a word or a tag, which is empty for an empty value with INDEXEMPTY
  kVector = 'v',  // The posting holds the codes of the field's vectors (vector/codes.h).
};

// A longer word is shortened in its key, and the posting's value holds all of it.
inline constexpr std::size_t kWordBytesMax = 1024;

// Returns the term of a word, a tag or a stem.
std::string WordTerm(TermKind kind, std::string_view word);
// Returns the bytes with which the terms of all words that start with `prefix` start. If the prefix
// is longer than kWordBytesMax, the terms of some other words do too.
std::string WordTermPrefix(TermKind kind, std::string_view prefix);
// Returns the term of a number. These terms sort like their numbers. REQUIRES: it is not NaN.
std::string NumberTerm(double number);
// Returns the term of a square of the map, which has this code (types/geo/geohash.h).
std::string PlaceTerm(std::uint64_t code);
// Returns the only term of kMissing or kVector.
inline std::string PlainTerm(TermKind kind) { return {static_cast<char>(kind)}; }

// Returns the first key after all keys that start with `prefix`. Returns an empty string if there
// is no such key.
std::string EndOfPrefix(std::string prefix);

// The record of a word, a tag or a stem in one field of one document.
struct WordPosting {
  // Returns the value of the record. A tag has no positions.
  static std::string Encode(std::string_view word, const std::vector<std::uint32_t>& positions);
  // Decodes the record with this term and value. Returns nullopt if it is malformed.
  static std::optional<WordPosting> Decode(std::string_view term, std::string_view value);
  // Appends the ascending positions of the word in its field. Returns false if they are malformed.
  bool AppendPositions(std::vector<std::uint32_t>& out) const;

  std::string word;
  std::string_view positions;  // They point into the value.
};

// A record that says when a document, or a field of a hash, expires.
struct Due {
  static constexpr FieldNumber kWholeDocument = UINT16_MAX;

  std::uint64_t at_ms = 0;
  DocumentId document = 0;
  FieldNumber field = kWholeDocument;
};

// Builds the keys of one index.
class IndexKeys {
 public:
  enum class Kind : char {
    kBackfill = 'b',
    kCounters = 'c',
    kEntryList = 'e',
    kFailures = 'f',
    kPosting = 'p',
    kRow = 'r',
    kCells = 'v',
    kDue = 'x',
  };

  IndexKeys(int database, std::uint64_t id);

  // Return the prefix of all keys of the indexes of a database, and of this index.
  static std::string PrefixOf(int database);
  const std::string& prefix() const { return prefix_; }
  // Returns the key of a single record, or the prefix of all records of the kind.
  std::string Of(Kind kind) const { return prefix_ + static_cast<char>(kind); }

  std::string EntryList(std::string_view key) const { return Of(Kind::kEntryList).append(key); }
  std::string Row(DocumentId document) const;
  // Returns the prefix of the postings of a field whose terms start with `term`.
  std::string Postings(FieldNumber field, std::string_view term) const;
  std::string Posting(FieldNumber field, std::string_view term, DocumentId document) const;
  std::string DueKey(const Due& due) const;

  // These functions take a key apart. They return kCorruption if it is too short for its kind.
  Result<DocumentId> DocumentOf(std::string_view row_or_posting) const;
  Result<std::string_view> TermOf(std::string_view posting) const;
  Result<Due> DueOf(std::string_view key) const;

 private:
  std::string prefix_;
};

// Returns the kCorruption error for a record of an index. `what` names it, such as "a row".
Error DamagedIndex(std::string_view what);

}  // namespace beachdb::search
