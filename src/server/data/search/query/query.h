// A parsed query: a tree of clauses whose fields, parameters and stems have been resolved.
// docs/reference/search-queries.md describes the syntax.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "beachdb/result.h"
#include "search/query/options.h"
#include "search/schema.h"

namespace beachdb::search {

// The limit on bytes includes each use of a parameter other than a vector.
inline constexpr std::size_t kQueryBytesMax = 1u << 20;
inline constexpr std::size_t kClausesMax = 1024;
// Each tag of a short list is a clause with its own cursor. A longer list is one clause.
inline constexpr std::size_t kShortTagListMax = 32;
inline constexpr std::size_t kTagsMax = 65536;
inline constexpr std::size_t kFuzzyBytesMax = 256;
inline constexpr std::size_t kQueryDepthMax = 128;
// A word needs up to three lists of postings in each field in which it may occur.
inline constexpr std::size_t kPostingListsMax = 8192;

struct Clause;

// Limits the positions of words within one field.
struct Proximity {
  std::optional<std::uint32_t> slop;  // the most other words between the first and the last one
  bool is_in_order = false;

  bool applies() const { return slop || is_in_order; }
};

// Compares the vectors of a field with the vector of a parameter.
struct Similarity {
  FieldNumber field = 0;
  std::string_view blob;
  std::optional<std::size_t> yields;         // the position in Query::distance_names
  std::optional<std::uint64_t> effort = {};  // EF_RUNTIME
};

namespace clause {

struct Everything {};
struct And {
  std::vector<Clause> children;
  Proximity proximity = {};
};
// Without children, this clause matches nothing.
struct Or {
  std::vector<Clause> children;
};
// The next two clauses have exactly one child.
struct Not {
  std::vector<Clause> children;
};
struct Optional {
  std::vector<Clause> children;
};
struct Word {
  std::vector<FieldNumber> fields;
  std::string word;
  std::optional<std::string> stem = {};  // It is absent if only the word itself matches.
};
struct Tag {
  FieldNumber field = 0;
  std::string tag;
};
struct Glob {
  std::string text;  // in the syntax of KEYS
};
struct Fuzzy {
  std::string word;
  std::size_t edits = 1;
};
struct TagList {
  std::vector<std::string> tags;  // in ascending order
};
// Matches a set of words or tags, whose postings are read in one scan of each field.
struct Pattern {
  using Form = std::variant<Glob, Fuzzy, TagList>;

  bool IsOnText(const Schema& schema) const {
    return fields.empty() || schema.fields[fields[0]].type == FieldType::kText;
  }

  std::vector<FieldNumber> fields;
  Form form;
};
// Both bounds are inclusive. The parser replaces an exclusive bound with the adjacent double.
struct Range {
  FieldNumber field = 0;
  double min = 0;
  double max = 0;
};
struct Radius {
  FieldNumber field = 0;
  double longitude = 0;
  double latitude = 0;
  double meters = 0;
};
struct Missing {
  FieldNumber field = 0;
};
struct VectorRange {
  Similarity to;
  double radius = 0;
};
struct Keys {
  Words keys;
};

}  // namespace clause

struct Clause {
  std::variant<clause::Everything, clause::And, clause::Or, clause::Not, clause::Optional,
               clause::Word, clause::Tag, clause::Pattern, clause::Range, clause::Radius,
               clause::Missing, clause::VectorRange, clause::Keys>
      is;
  double weight = 1;
};

// Lifetime: a query points into the arguments of its command.
struct Query {
  struct Nearest {
    Similarity to;
    std::uint64_t count = 0;
  };

  // Returns kInvalidArgument if the text is malformed, exceeds a limit, or uses something that is
  // not supported.
  static Result<Query> Parse(std::string_view text, const Schema& schema,
                             const QueryOptions& options);

  // Narrows the filter to the documents that also match `clause`.
  void Require(Clause clause);
  // Returns the tree in the format of Redis's FT.EXPLAIN.
  std::string Describe(const Schema& schema) const;

  Clause filter;
  std::optional<Nearest> nearest;  // KNN, which chooses among the documents of the filter
  // The names under which the query yields distances, such as "__v_score".
  std::vector<std::string> distance_names;
  bool has_text = false;  // If false, all scores are equal.
  Scorer scorer = Scorer::kBm25;
  double tanh_factor = 1;
};

}  // namespace beachdb::search
