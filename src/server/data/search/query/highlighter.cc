#include "search/query/highlighter.h"

#include <algorithm>
#include <functional>
#include <type_traits>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "search/query/patterns.h"

namespace beachdb::search {
namespace {

using TermsOfFields = std::map<FieldNumber, std::vector<const Clause*>>;

// Adds each word and pattern to those of its fields that have an entry. It omits negated clauses.
void GatherTerms(const Clause& clause, TermsOfFields& terms) {
  const auto gather = [&]<typename Kind>(const Kind& kind) {
    if constexpr (std::is_same_v<Kind, clause::Word> || std::is_same_v<Kind, clause::Pattern>) {
      for (const FieldNumber field : kind.fields) {
        if (terms.contains(field)) terms[field].push_back(&clause);
      }
    } else if constexpr (std::is_same_v<Kind, clause::And> || std::is_same_v<Kind, clause::Or> ||
                         std::is_same_v<Kind, clause::Optional>) {
      for (const Clause& child : kind.children) GatherTerms(child, terms);
    }
  };
  std::visit(gather, clause.is);
}

// Takes one argument of HIGHLIGHT or SUMMARIZE other than FIELDS. Returns false if none follows.
Result<bool> TakeMarkupArgument(Words& rest, Markup& markup) {
  if (markup.tags && TakeKeyword(rest, "tags")) {
    ASSIGN_OR_RETURN(markup.tags->open, TakeValue(rest, "TAGS"));
    ASSIGN_OR_RETURN(markup.tags->close, TakeValue(rest, "TAGS"));
  } else if (markup.summary && TakeKeyword(rest, "frags")) {
    ASSIGN_OR_RETURN(markup.summary->fragments, TakeCount(rest, "FRAGS"));
  } else if (markup.summary && TakeKeyword(rest, "len")) {
    ASSIGN_OR_RETURN(markup.summary->words, TakeCount(rest, "LEN"));
  } else if (markup.summary && TakeKeyword(rest, "separator")) {
    ASSIGN_OR_RETURN(markup.summary->separator, TakeValue(rest, "SEPARATOR"));
  } else {
    return false;
  }
  return true;
}

void OverrideMarkup(Markup& markup, const Markup& by) {
  if (by.tags) markup.tags = by.tags;
  if (by.summary) markup.summary = by.summary;
}

// Returns the end of the word that starts at `at`, by the rules of Analyzer::Split.
std::size_t EndOfWord(std::string_view text, std::size_t at) {
  while (at < text.size() && !SeparatesWords(text[at])) at += text[at] == '\\' ? 2 : 1;
  return std::min(at, text.size());
}

}  // namespace

Result<bool> MarkupOptions::Take(Words& rest) {
  Markup markup;
  if (TakeKeyword(rest, "highlight")) {
    markup.tags = Markup::Tags();
  } else if (TakeKeyword(rest, "summarize")) {
    markup.summary = Markup::Summary();
  } else {
    return false;
  }
  Words names;
  for (bool has_more = true; has_more;) {
    if (TakeKeyword(rest, "fields")) {
      ASSIGN_OR_RETURN(names, TakeList(rest, "FIELDS"));
    } else {
      ASSIGN_OR_RETURN(has_more, TakeMarkupArgument(rest, markup));
    }
  }
  if (names.empty()) OverrideMarkup(of_all_, markup);
  for (const std::string_view name : names) {
    OverrideMarkup(of_named_[name.substr(name.starts_with('@') ? 1 : 0)], markup);
    if (of_named_.size() > Schema::kFieldsMax)
      return InvalidQuery(fmt::format("FIELDS may name at most {} fields", Schema::kFieldsMax));
  }
  return true;
}

Status MarkupOptions::Check(const Schema& schema) const {
  for (const auto& [name, markup] : of_named_) {
    if (schema.FindField(name)) continue;
    return InvalidQuery(fmt::format(
        "No such property `{}`: HIGHLIGHT and SUMMARIZE need the names of fields of the index",
        EscapeBytes(name)));
  }
  return OkStatus();
}

Markup MarkupOptions::Of(const Field& field) const {
  if (field.type != FieldType::kText) return {};
  Markup markup = of_all_;
  if (const auto named = of_named_.find(field.name); named != of_named_.end())
    OverrideMarkup(markup, named->second);
  return markup;
}

Highlighter::Highlighter(QueryContext& context, const Query& query, const MarkupOptions& options)
    : context_(context), options_(options), analyzer_(context.schema()) {
  if (options.empty()) return;
  for (std::size_t i = 0; i < context.schema().fields.size(); ++i) {
    const Field& field = context.schema().fields[i];
    if (!options.Of(field).applies()) continue;
    terms_.try_emplace(static_cast<FieldNumber>(i));
    identifiers_.try_emplace(field.identifier, static_cast<FieldNumber>(i));
  }
  GatherTerms(query.filter, terms_);
}

std::optional<FieldNumber> Highlighter::FieldOf(std::string_view identifier) const {
  const auto found = identifiers_.find(identifier);
  return found != identifiers_.end() ? std::optional(found->second) : std::nullopt;
}

Result<std::optional<std::string>> Highlighter::Apply(FieldNumber field, std::string_view text) {
  constexpr std::uint64_t kWorkPerByte = 24;
  constexpr std::size_t kBytesPerWord = 4 * sizeof(TextWord);  // with a fragment
  const auto terms = terms_.find(field);
  if (terms == terms_.end()) return std::optional<std::string>();
  const Field& definition = context_.schema().fields[field];
  const Markup markup = options_.Of(definition);
  RETURN_IF_ERROR(context_.Spend(kWorkPerByte * text.size()));
  std::vector<TextWord> words;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (SeparatesWords(text[at])) continue;
    TextWord word{at, EndOfWord(text, at)};
    const auto judge = [&](const std::string& stored) -> Status {
      ASSIGN_OR_RETURN(word.term, FindTerm(definition, terms->second, stored));
      return OkStatus();
    };
    RETURN_IF_ERROR(analyzer_.Split(text.substr(at, word.end - at), std::cref(judge)));
    at = word.end;
    if (!word.term && !markup.summary) continue;
    RETURN_IF_ERROR(context_.Hold(kBytesPerWord));
    words.push_back(word);
  }
  const std::size_t bytes = MarkedUpBytesMax(text, words, markup);
  RETURN_IF_ERROR(context_.Hold(bytes));
  RETURN_IF_ERROR(context_.Spend(bytes));
  std::string marked = MarkUp(text, words, markup);
  context_.Release(bytes + kBytesPerWord * words.size());
  return std::optional(std::move(marked));
}

Result<std::optional<std::size_t>> Highlighter::FindTerm(const Field& field,
                                                         const std::vector<const Clause*>& terms,
                                                         const std::string& word) {
  constexpr std::uint64_t kTermWork = 16;
  RETURN_IF_ERROR(context_.Spend(kTermWork * terms.size()));
  std::optional<std::string> stem;
  for (std::size_t i = 0; i < terms.size(); ++i) {
    if (const auto* const pattern = std::get_if<clause::Pattern>(&terms[i]->is)) {
      ASSIGN_OR_RETURN(const WordVerdict verdict, JudgeWord(context_, *pattern, word));
      if (verdict.fits) return std::optional(i);
      continue;
    }
    const auto& wanted = std::get<clause::Word>(terms[i]->is);
    if (word == wanted.word) return std::optional(i);
    if (!field.has_stems || !wanted.stem) continue;
    if (!stem) {
      ASSIGN_OR_RETURN(stem, analyzer_.StemOf(word));
    }
    if (stem == wanted.stem || word == wanted.stem) return std::optional(i);
  }
  return std::optional<std::size_t>();
}

}  // namespace beachdb::search
