// HIGHLIGHT and SUMMARIZE of FT.SEARCH. The highlighter splits a returned text again and compares
// its words with the query, so the index needs no byte offsets.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "search/analyzer.h"
#include "search/query/context.h"
#include "search/query/fragments.h"
#include "search/query/query.h"

namespace beachdb::search {

// Lifetime: the options point into the arguments of their command.
class MarkupOptions {
 public:
  // Works like QueryOptions::Take.
  Result<bool> Take(Words& rest);
  // Returns kInvalidArgument if FIELDS has named a field that the schema lacks.
  Status Check(const Schema& schema) const;

  bool empty() const { return !of_all_.applies() && of_named_.empty(); }
  Markup Of(const Field& field) const;

 private:
  Markup of_all_;
  std::map<std::string_view, Markup> of_named_;
};

// Lifetime: the context, the query and the options must outlive it.
class Highlighter {
 public:
  Highlighter(QueryContext& context, const Query& query, const MarkupOptions& options);

  // Returns the field with markup that indexes this field of a hash, or this JSON path.
  std::optional<FieldNumber> FieldOf(std::string_view identifier) const;
  // Returns the text of a field as the reply shows it, or nullopt if the field has no markup.
  Result<std::optional<std::string>> Apply(FieldNumber field, std::string_view text);

 private:
  // Returns the position of the first of the terms that matches the word, if there is one.
  Result<std::optional<std::size_t>> FindTerm(const Field& field,
                                              const std::vector<const Clause*>& terms,
                                              const std::string& word);

  QueryContext& context_;
  const MarkupOptions& options_;
  Analyzer analyzer_;
  std::map<FieldNumber, std::vector<const Clause*>> terms_;  // of each field with markup
  std::map<std::string_view, FieldNumber> identifiers_;
};

}  // namespace beachdb::search
