// Computes the records that describe one document in an index. The indexer writes them, and the
// checker compares them with the stored ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "search/analyzer.h"
#include "search/source.h"
#include "search/write/entry_list.h"

namespace beachdb::search {

// No index holds a document beyond one of these limits, so that writing or deleting it is bounded.
inline constexpr std::size_t kPostingsPerDocumentMax = 100'000;
inline constexpr std::size_t kValueBytesPerDocumentMax = 16u << 20;

// The values of a field's postings by their terms.
using Postings = std::map<std::string, std::string>;

// The object cannot be copied, because `entries` points into `changed`.
struct Description {
  Description() = default;
  Description(Description&&) = default;
  Description& operator=(Description&&) = default;

  EntryList entries;  // It has the ID of the former list.
  std::string row;
  // The postings of the fields whose values differ from the former list.
  std::map<FieldNumber, Postings> changed;
};

// Thread safety: none. Lifetime: the arguments of the constructor must outlive it.
class Describer {
 public:
  Describer(types::Records& records, const Schema& schema, DocumentMemory& memory)
      : records_(records), schema_(schema), memory_(memory), analyzer_(schema) {}

  // Describes the open document of `source`. The result also points into `former`. Returns
  // kInvalidArgument, with the reason, if the document cannot be indexed.
  Result<Description> Describe(std::string_view key, Source& source, const EntryList& former);
  // Returns whether the latest Describe has failed at a limit, and not at an unsuitable value.
  bool has_met_limit() const { return has_met_limit_; }

 private:
  Error TooLarge(std::string why);
  Error TooManyPostings();
  Status AddField(FieldNumber number, const FieldValues& values, const EntryList& former,
                  Description& description);
  Status AddTags(const Field& field, const FieldValues& values, Postings& postings);
  // Returns the number of words.
  Result<std::uint64_t> AddWords(const Field& field, const FieldValues& values, Postings& postings);
  Status AddPlaces(const FieldValues& values, Postings& postings);
  Status AddPosting(std::string term, std::string value, Postings& postings);

  types::Records& records_;
  const Schema& schema_;
  DocumentMemory& memory_;
  Analyzer analyzer_;
  std::size_t new_postings_ = 0;  // of the present document
  bool has_met_limit_ = false;
};

}  // namespace beachdb::search
