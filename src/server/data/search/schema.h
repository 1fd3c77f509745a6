// The schema of an index: which keys it covers, and how it indexes their fields. A schema is stored
// as the arguments of FT.CREATE, so this parser also defines the stored form.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "search/vector/vector.h"

namespace beachdb::json {
struct Path;
}

namespace beachdb::search {

enum class FieldType : std::uint8_t { kTag, kNumeric, kText, kGeo, kVector };
// The position of a field in its schema. The keys of an index contain it.
using FieldNumber = std::uint16_t;

// Names the rules by which the records of an index follow from its documents. To change those
// rules, add a format, and extend Schema::IsOutdated. The sweeper then rebuilds the stored indexes.
enum class IndexFormat : std::uint8_t {
  kFoldedCase = 0,  // Release 0.5.0 folds the case of terms, and has no GEO postings or cells.
  kLowerCase = 1,
  kLatest = kLowerCase,
};

// Return the words of FT.CREATE, such as "NUMERIC", "FLOAT32" and "COSINE".
std::string_view NameOf(FieldType type);
std::string_view NameOf(ElementType type);
std::string_view NameOf(Metric metric);

struct Field {
  // Returns kBusy unless `is_built`. A query must check this before it reads the field's postings.
  Status RequireBuilt() const;

  std::string identifier;                  // the field of a hash, or a JSON path
  std::string name;                        // the name in queries
  std::shared_ptr<const json::Path> path;  // the parsed identifier, in an index on JSON
  FieldType type = FieldType::kTag;
  bool is_sortable = false;
  bool is_unnormalized = false;  // If false, a sortable tag or text sorts without its case.
  bool is_indexed = true;        // If false, the field has no postings, and can only be sorted.
  bool indexes_empty = false;
  bool indexes_missing = false;
  bool has_suffix_trie = false;  // It is only reported.
  bool is_built = true;          // If false, FT.ALTER is adding it, and no record describes it yet.

  std::optional<char> separator = {};  // of tags
  bool is_case_sensitive = false;      // of tags

  bool has_stems = true;  // of text
  double weight = 1;      // of text

  VectorFormat vector = {};
  // The names are in capitals. Only HNSW, M and EF_RUNTIME have an effect (cells/cell_tree.h).
  std::string algorithm = {};
  std::vector<std::pair<std::string, std::string>> graph_parameters = {};
};

struct Schema {
  static constexpr std::size_t kFieldsMax = 1024;
  static constexpr std::size_t kBytesMax = 64u << 10;  // of all arguments

  // Parses the arguments of FT.CREATE that follow the name of the index. Returns kInvalidArgument
  // if they are malformed, or name something that is not supported.
  static Result<Schema> Parse(std::span<const std::string_view> arguments,
                              IndexFormat format = IndexFormat::kLatest);

  // Returns this schema in the latest format.
  Result<Schema> InLatestFormat() const;
  // Returns whether the latest format would give some document other records.
  bool IsOutdated() const;

  // Parses the JSON path of a field, or one that a query names.
  Result<json::Path> ParsePath(std::string_view text) const;
  // Returns whether the key starts with one of the prefixes.
  bool Covers(std::string_view key) const;
  // Returns the sorted prefixes, without those that start with another one.
  std::vector<std::string> DisjointPrefixes() const;
  // Returns the field with this name in queries.
  std::optional<FieldNumber> FindField(std::string_view name) const;

  std::vector<std::string> arguments;  // as Parse has received them
  IndexFormat format = IndexFormat::kLatest;
  bool is_on_json = false;
  std::vector<std::string> prefixes;  // It is never empty, but it may hold the empty prefix.
  std::string language = "english";
  // The sorted stop words as StoredCase returns them, or nullopt for the default ones.
  std::optional<std::vector<std::string>> stop_words;
  double default_score = 1;          // It multiplies the score of each document.
  std::vector<std::string> options;  // such as "NOHL"; they are only reported
  std::vector<Field> fields;
};

}  // namespace beachdb::search
