// Visits the words or tags of one field in ascending order, with their postings. It passes over the
// postings that its reader does not want, and seeks past them if there are many.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "search/query/context.h"

namespace beachdb::search {

// Says whether a word is wanted, and which later words need no visit.
struct WordVerdict {
  bool fits = false;
  std::string next = {};  // No word between the judged one and this one fits.
  bool is_last = false;   // If true, no greater word fits.
};

class WordScan {
 public:
  class Reader {
   public:
    virtual ~Reader() = default;

    virtual Result<WordVerdict> Judge(std::string_view word) = 0;
    // Receives a document that has the latest fitting word, even if it has expired. Returns whether
    // the reader wants further documents of that word.
    virtual Result<bool> Take(DocumentId id) = 0;
  };

  // The scan covers at least the words that start with `prefix`.
  WordScan(QueryContext& context, Account& account, FieldNumber field, std::string_view prefix);

  bool is_done() const { return continue_at_ >= end_; }
  // Reads at most this many postings with one seek, and returns how many it has read. It stops
  // early if the slice is over, which does not change the postings that the whole scan reads.
  // REQUIRES: `postings` is not 0, and is_done() is false.
  Result<std::uint64_t> Continue(Reader& reader, std::uint64_t postings);

 private:
  // Returns whether the scan should read the next posting without a seek.
  Result<bool> Visit(Reader& reader, const types::Record& posting);
  Status BeginWord(Reader& reader, std::string_view term, std::string_view value);

  QueryContext& context_;
  Account& account_;
  const FieldNumber field_;
  std::string continue_at_;
  const std::string end_;
  std::string term_;
  bool wants_term_ = false;
  std::string wanted_from_;  // If the term is not wanted, no posting before this key is.
  std::size_t passed_ = 0;   // the postings before `wanted_from_` that were read in vain
};

}  // namespace beachdb::search
