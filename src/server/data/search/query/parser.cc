// Parses the operators, the text clauses and the attributes of a query. The dialects differ in how
// tightly the operators bind:
//
//   dialect 2                       dialect 1
//   expression = all ("|" all)*     expression = any+
//   all        = unit+              any        = unit ("|" unit)*
//   unit       = "-" unit           unit       = "-" expression
//              | "@f:" unit | ...              | "@f:" any | word+ | ...
#include <algorithm>
#include <cmath>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "search/analyzer.h"
#include "search/query/field_clauses.h"
#include "search/query/query.h"
#include "search/query/query_text.h"

namespace beachdb::search {
namespace {

// A part of a query that consists of stop words has no clause.
using Parsed = std::optional<Clause>;

// These parameters tune a graph index, and have no counterpart in the cells.
bool TunesGraph(std::string_view name) {
  constexpr std::string_view kNames[] = {"epsilon",
                                         "hybrid_policy",
                                         "batch_size",
                                         "search_window_size",
                                         "use_search_history",
                                         "search_buffer_capacity",
                                         "shard_k_ratio"};
  return std::ranges::find(kNames, name) != std::end(kNames);
}

template <typename Group>
Parsed Combine(Group group) {
  if (group.children.empty()) return std::nullopt;
  return group.children.size() == 1 ? std::move(group.children.front()) : Clause{std::move(group)};
}

class QueryParser {
 public:
  QueryParser(std::string_view text, const Schema& schema, const QueryOptions& options)
      : text_(text, schema, options),
        schema_(schema),
        options_(options),
        analyzer_(schema, options.language.value_or(schema.language)) {}

  Result<Query> Parse() {
    RETURN_IF_ERROR(ChooseDefaultFields());
    Parsed filter;
    if (text_.Peek() != '\0') {
      ASSIGN_OR_RETURN(filter, ParseExpression());
    }
    query_.filter = filter ? std::move(*filter) : Clause{clause::Or{}};
    if (text_.Take("=>")) RETURN_IF_ERROR(ParseNearest());
    if (text_.Peek() != '\0') return text_.SyntaxError("expected the end of the query");
    if (options_.in_keys) query_.Require({clause::Keys{*options_.in_keys}});
    query_.scorer = options_.scorer;
    query_.tanh_factor = static_cast<double>(options_.tanh_factor);
    return std::move(query_);
  }

 private:
  bool is_dialect_1() const { return options_.dialect == 1; }
  clause::And NewAnd() const { return {{}, {options_.slop, options_.is_in_order}}; }

  Status ChooseDefaultFields() {
    if (options_.in_fields.size() > Schema::kFieldsMax)
      return InvalidQuery(fmt::format("INFIELDS may name at most {} fields", Schema::kFieldsMax));
    for (const std::string_view name : options_.in_fields) {
      const std::optional<FieldNumber> field = schema_.FindField(name);
      if (!field)
        return InvalidQuery(fmt::format("Unknown field `{}` in INFIELDS", EscapeBytes(name)));
      RETURN_IF_ERROR(schema_.fields[*field].RequireBuilt());
    }
    for (std::size_t i = 0; i < schema_.fields.size(); ++i) {
      if (schema_.fields[i].type == FieldType::kText && IsSearched(schema_.fields[i]))
        fields_.push_back(static_cast<FieldNumber>(i));
    }
    return OkStatus();
  }
  bool IsSearched(const Field& field) const {
    const Words only = options_.in_fields;
    return field.is_indexed && field.is_built &&
           (only.empty() || std::ranges::find(only, field.name) != only.end());
  }

  Result<Parsed> ParseExpression() { return is_dialect_1() ? ParseAll(")=") : ParseAny(); }

  // Parses an intersection, which ends before any of the bytes `ends`.
  Result<Parsed> ParseAll(std::string_view ends) {
    clause::And all = NewAnd();
    do {
      ASSIGN_OR_RETURN(Parsed part, is_dialect_1() ? ParseAny() : ParseUnit());
      if (part) all.children.push_back(std::move(*part));
    } while (text_.Peek() != '\0' && ends.find(text_.Peek()) == std::string::npos);
    return Combine(std::move(all));
  }

  Result<Parsed> ParseAny() {
    clause::Or any;
    do {
      ASSIGN_OR_RETURN(Parsed part, is_dialect_1() ? ParseUnit() : ParseAll(")=|"));
      if (part) any.children.push_back(std::move(*part));
    } while (text_.Peek() == '|' && text_.Take("|"));
    return Combine(std::move(any));
  }

  // Every recursion passes through this function.
  Result<Parsed> ParseUnit() {
    if (++depth_ > kQueryDepthMax) {
      return InvalidQuery(
          fmt::format("the query is nested more than {} deep: flatten it", kQueryDepthMax));
    }
    ASSIGN_OR_RETURN(Parsed unit, ParseBareUnit());
    while (TakeAttributesStart()) {
      Clause unused;
      RETURN_IF_ERROR(ParseAttributes(unit ? *unit : unused));
    }
    --depth_;
    return unit;
  }

  Result<Parsed> ParseBareUnit() {
    const char next = text_.Peek();
    if (!text_.AtNumber() && text_.Take("-")) return ParseOperand<clause::Not>(")=-~\"");
    if (text_.Take("~")) return ParseOperand<clause::Optional>(")=~");
    if (text_.Take("@")) return ParseFieldClause();
    if (text_.Take("(")) {
      ASSIGN_OR_RETURN(Parsed inner, ParseExpression());
      text_.Peek();
      RETURN_IF_ERROR(text_.Expect(")"));
      return inner;
    }
    if (next == '"' || next == '\'') return ParsePhrase();
    if (next == '%') return ParseFuzzy();
    if (text_.Take("ismissing(")) return Lift(ParseMissing(text_));
    if (next == '*' || AtLiteral())
      return is_dialect_1() && AtPlainWord() ? ParseWordList() : ParseTerm();
    return text_.SyntaxError("expected a word, a field or `(`");
  }

  static Result<Parsed> Lift(Result<Clause> clause) {
    if (!clause.ok()) return clause.error();
    return Parsed(std::move(*clause));
  }

  template <typename Operator>
  Result<Parsed> ParseOperand(std::string_view ends_in_dialect_1) {
    RETURN_IF_ERROR(text_.CountClause(0));
    ASSIGN_OR_RETURN(Parsed operand, is_dialect_1() ? ParseAll(ends_in_dialect_1) : ParseUnit());
    if (!operand) return operand;
    Operator applied;
    applied.children.push_back(std::move(*operand));
    return Parsed(Clause{std::move(applied)});
  }

  Result<Parsed> ParseFieldClause() {
    if (is_in_field_ && !is_dialect_1())
      return text_.SyntaxError("a clause on a TEXT field cannot name another field");
    std::vector<FieldNumber> named;
    do {
      RETURN_IF_ERROR(named.empty() ? OkStatus() : text_.CountClause(0));
      ASSIGN_OR_RETURN(const FieldNumber field, text_.TakeField());
      if (std::ranges::find(named, field) == named.end()) named.push_back(field);
    } while (text_.Take("|"));
    if (named.size() > 1) {
      RETURN_IF_ERROR(text_.Expect(":"));
    } else if (!text_.Take(":")) {
      return Lift(ParseComparison(text_, named.front()));
    } else if (text_.Take("{")) {
      return Lift(ParseTags(text_, named.front()));
    } else if (text_.Take("[")) {
      return Lift(ParseBrackets(text_, named.front()));
    }
    return ParseWithinFields(std::move(named));
  }

  Result<Parsed> ParseWithinFields(std::vector<FieldNumber> named) {
    const auto is_unsearched = [this](FieldNumber field) {
      return schema_.fields[field].type != FieldType::kText || !IsSearched(schema_.fields[field]);
    };
    // In dialect 1, the operand may consist of clauses that name their own fields.
    for (const FieldNumber field : named) {
      if (!is_dialect_1() || text_.Peek() != '(')
        RETURN_IF_ERROR(RequireFieldType(schema_.fields[field], FieldType::kText));
    }
    std::erase_if(named, is_unsearched);
    std::swap(fields_, named);
    const bool was_in_field = std::exchange(is_in_field_, true);
    ASSIGN_OR_RETURN(Parsed operand, is_dialect_1() ? ParseAny() : ParseUnit());
    // Looking up the fields takes time, even if only stop words follow.
    if (!operand) RETURN_IF_ERROR(text_.CountClause(0));
    is_in_field_ = was_in_field;
    fields_ = std::move(named);
    return operand;
  }

  bool AtPlainWord() {
    text_.Peek();
    const std::string_view before = text_.rest();
    const bool is_plain = !text_.TakeWordOrNumber().empty() && !text_.rest().starts_with('*');
    text_.rest() = before;
    return is_plain;
  }

  Result<Parsed> ParseWordList() {
    clause::And all = NewAnd();
    while (AtPlainWord()) {
      ASSIGN_OR_RETURN(Parsed word, ParseTerm());
      if (word) all.children.push_back(std::move(*word));
    }
    return Combine(std::move(all));
  }

  // Parses a word, a pattern, or the `*` that matches all documents.
  Result<Parsed> ParseTerm() {
    if (!is_dialect_1() && text_.rest().starts_with("w'")) {
      ASSIGN_OR_RETURN(const std::string glob, TakeWildcard(text_));
      return PatternOf(clause::Glob{LowerCase(glob)});
    }
    const bool has_any_start = text_.Take("*");
    if (!AtLiteral()) {
      if (is_in_field_) return text_.SyntaxError("`*` needs a word before or after it");
      if (depth_ > 1) RETURN_IF_ERROR(text_.RequireDialect2("`*` within a clause"));
      RETURN_IF_ERROR(text_.CountClause(0));
      return Parsed(Clause{clause::Everything{}});
    }
    ASSIGN_OR_RETURN(std::string word, TakeLiteral());
    const bool has_any_end = text_.rest().starts_with('*') && text_.Take("*");
    if (has_any_start || has_any_end) {
      return PatternOf(
          clause::Glob{(has_any_start ? "*" : "") + EscapeGlob(word) + (has_any_end ? "*" : "")});
    }
    if (!options_.keeps_stop_words && analyzer_.IsStopWord(word)) return Parsed();
    std::optional<std::string> stem;
    if (!options_.is_verbatim && !word.empty()) {
      ASSIGN_OR_RETURN(stem, analyzer_.StemOf(word));
    }
    return Lift(WordOf(std::move(word), std::move(stem)));
  }

  bool AtLiteral() { return text_.rest().starts_with('$') || text_.AtWord() || text_.AtNumber(); }

  // Takes a word or a parameter, and returns it in the form in which the index stores words.
  Result<std::string> TakeLiteral() {
    if (!text_.rest().starts_with('$')) return LowerCase(text_.TakeWordOrNumber());
    ASSIGN_OR_RETURN(const std::string word, text_.TakeLiteralParameter());
    return LowerCase(word);
  }

  // Parses a word between as many percent signs as it may have edits.
  Result<Parsed> ParseFuzzy() {
    constexpr std::size_t kEditsMax = 3;
    std::size_t edits = 0;
    while (text_.Take("%")) ++edits;
    if (edits > kEditsMax) return text_.SyntaxError("a fuzzy term allows at most three edits");
    if (!AtLiteral()) return text_.SyntaxError("expected a word after `%`");
    ASSIGN_OR_RETURN(std::string word, TakeLiteral());
    for (std::size_t i = 0; i < edits; ++i) RETURN_IF_ERROR(text_.Expect("%"));
    if (word.size() <= kFuzzyBytesMax) return PatternOf(clause::Fuzzy{std::move(word), edits});
    return InvalidQuery(
        fmt::format("a fuzzy term may have at most {} bytes: shorten it", kFuzzyBytesMax));
  }

  Result<Parsed> PatternOf(clause::Pattern::Form form) {
    RETURN_IF_ERROR(text_.CountClause(fields_.size()));
    query_.has_text = true;
    return Parsed(Clause{clause::Pattern{fields_, std::move(form)}});
  }

  Result<Clause> WordOf(std::string word, std::optional<std::string> stem) {
    RETURN_IF_ERROR(text_.CountClause(fields_.size() * (stem ? 3 : 1)));
    const auto indexes_empty = [this](FieldNumber i) { return schema_.fields[i].indexes_empty; };
    if (word.empty() && is_in_field_ && std::ranges::none_of(fields_, indexes_empty))
      return EmptyIsNotIndexed();
    query_.has_text = true;
    return Clause{clause::Word{fields_, std::move(word), std::move(stem)}};
  }

  Result<Parsed> ParsePhrase() {
    ASSIGN_OR_RETURN(const std::string_view quoted, text_.TakeQuoted());
    if (quoted.empty()) return Lift(WordOf("", std::nullopt));
    clause::And phrase{{}, {.slop = 0, .is_in_order = true}};
    RETURN_IF_ERROR(analyzer_.Split(quoted, [&](std::string word) -> Status {
      ASSIGN_OR_RETURN(Clause exact, WordOf(std::move(word), std::nullopt));
      phrase.children.push_back(std::move(exact));
      return OkStatus();
    }));
    return Combine(std::move(phrase));
  }

  bool TakeAttributesStart() {
    const std::string_view before = text_.rest();
    if (text_.Take("=>") && text_.Take("{")) return true;
    text_.rest() = before;
    return false;
  }

  // Parses `$name: value; ... }`, and calls `apply` with each name in lower case, before its value.
  template <typename Apply>
  Status ForEachAttribute(const Apply& apply) {
    while (!text_.Take("}")) {
      RETURN_IF_ERROR(text_.Expect("$"));
      const std::string name = protocol::Lower(text_.TakeWord());
      RETURN_IF_ERROR(text_.Expect(":"));
      RETURN_IF_ERROR(apply(name));
      if (!text_.Take(";")) return text_.Expect("}");
    }
    return OkStatus();
  }

  Status ParseAttributes(Clause& clause) {
    return ForEachAttribute([&](const std::string& name) -> Status {
      if (name == "weight") {
        ASSIGN_OR_RETURN(clause.weight, text_.TakeNumber());
        if (clause.weight >= 0 && std::isfinite(clause.weight)) return OkStatus();
        return InvalidQuery("$weight must be finite and at least 0");
      }
      if (auto* const range = std::get_if<clause::VectorRange>(&clause.is))
        return ParseVectorAttribute(name, range->to);
      Proximity unused;  // A single word or a union has no order.
      auto* const all = std::get_if<clause::And>(&clause.is);
      return ParseTextAttribute(name, all != nullptr ? all->proximity : unused);
    });
  }

  Status ParseTextAttribute(const std::string& name, Proximity& proximity) {
    ASSIGN_OR_RETURN(const std::string value, text_.TakeArgument());
    if (name == "slop") {
      const std::optional<std::int64_t> slop = protocol::ParseInteger(value);
      if (!slop || *slop < -1 || *slop > UINT32_MAX)
        return InvalidQuery("$slop must be a number of words, or -1 for no limit");
      proximity.slop = *slop < 0 ? std::nullopt : std::optional(static_cast<std::uint32_t>(*slop));
      return OkStatus();
    }
    const bool is_true = protocol::Is(value, "true") || value == "1";
    const bool is_false = protocol::Is(value, "false") || value == "0";
    if (name == "phonetic" && is_false) return OkStatus();
    if (name != "inorder") return UnsupportedAttribute(name);
    proximity.is_in_order = is_true;
    return is_true || is_false ? OkStatus() : InvalidQuery("$inorder must be true or false");
  }

  Status ParseVectorAttribute(const std::string& name, Similarity& to) {
    ASSIGN_OR_RETURN(std::string value, text_.TakeArgument());
    if (name == "yield_distance_as" || name == "as") return Yield(std::move(value), to);
    if (name == "ef_runtime") {
      to.effort = protocol::ParseInteger(value).value_or(-1);
      return *to.effort <= INT64_MAX
                 ? OkStatus()
                 : InvalidQuery("EF_RUNTIME needs an integer from 0 to 2^63 - 1");
    }
    if (TunesGraph(name)) return OkStatus();
    return InvalidQuery(
        fmt::format("the attribute `{}` is not supported on a vector clause: use AS, "
                    "YIELD_DISTANCE_AS or EF_RUNTIME",
                    EscapeBytes(name)));
  }

  static Error UnsupportedAttribute(std::string_view name) {
    return InvalidQuery(
        fmt::format("the attribute `{}` is not supported on this clause", EscapeBytes(name)));
  }

  Status Yield(std::string name, Similarity& to) {
    std::vector<std::string>& names = query_.distance_names;
    if (to.yields) return InvalidQuery("a clause can yield its distance under only one name");
    if (schema_.FindField(name) || std::ranges::find(names, name) != names.end()) {
      return InvalidQuery(fmt::format(
          "Property `{}` already exists: give the distance another name", EscapeBytes(name)));
    }
    to.yields = names.size();
    names.push_back(std::move(name));
    return OkStatus();
  }

  Status ParseNearest() {
    RETURN_IF_ERROR(text_.RequireDialect2("KNN"));
    RETURN_IF_ERROR(text_.Expect("["));
    ASSIGN_OR_RETURN(const std::string keyword, text_.TakeArgument());
    if (!protocol::Is(keyword, "knn")) return text_.SyntaxError("expected KNN");
    ASSIGN_OR_RETURN(const std::string count_text, text_.TakeArgument());
    const std::optional<std::int64_t> count = protocol::ParseInteger(count_text);
    if (!count || *count < 0) return text_.SyntaxError("KNN needs an integer of at least 0");
    Similarity to;
    RETURN_IF_ERROR(text_.Expect("@"));
    ASSIGN_OR_RETURN(to.field, text_.TakeField());
    const Field& field = schema_.fields[to.field];
    RETURN_IF_ERROR(RequireFieldType(field, FieldType::kVector));
    ASSIGN_OR_RETURN(to.blob, text_.TakeBlob());
    while (!text_.Take("]")) {
      ASSIGN_OR_RETURN(const std::string name, text_.TakeArgument());
      RETURN_IF_ERROR(ParseVectorAttribute(protocol::Lower(name), to));
    }
    if (TakeAttributesStart()) {
      RETURN_IF_ERROR(ForEachAttribute(
          [&](const std::string& name) { return ParseVectorAttribute(name, to); }));
    }
    if (!to.yields) RETURN_IF_ERROR(Yield(fmt::format("__{}_score", field.name), to));
    query_.nearest = {to, static_cast<std::uint64_t>(*count)};
    return OkStatus();
  }

  QueryText text_;
  const Schema& schema_;
  const QueryOptions& options_;
  Analyzer analyzer_;
  Query query_;
  std::vector<FieldNumber> fields_;  // the TEXT fields in which the next word may occur
  bool is_in_field_ = false;
  std::size_t depth_ = 0;
};

}  // namespace

Result<Query> Query::Parse(std::string_view text, const Schema& schema,
                           const QueryOptions& options) {
  if (text.size() > kQueryBytesMax) {
    return InvalidQuery(
        fmt::format("the query is too long: the limit is {}", FormatBytes(kQueryBytesMax)));
  }
  return QueryParser(text, schema, options).Parse();
}

void Query::Require(Clause clause) {
  auto* const all = std::get_if<clause::And>(&filter.is);
  if (all != nullptr) {
    all->children.push_back(std::move(clause));
    return;
  }
  clause::And both;
  both.children.push_back(std::move(filter));
  both.children.push_back(std::move(clause));
  filter = {std::move(both)};
}

}  // namespace beachdb::search
