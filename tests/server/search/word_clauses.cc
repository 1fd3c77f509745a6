// Draws the clauses on tags and texts, in each spelling that a query allows.
#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "tests/server/search/clauses.h"

namespace beachdb::search_model {
namespace {

// Returns a clause that matches if a text in one of the fields passes the test.
Clause ForAnySentence(std::string text, const std::vector<const Field*>& fields,
                      const std::function<bool(const Field&, const Words&)>& test) {
  return {std::move(text), [fields, test](const Document& document) {
            for (const Field* field : fields) {
              for (const Words& sentence : document[field->name].sentences) {
                if (test(*field, sentence)) return true;
              }
            }
            return false;
          }};
}

// Returns the Levenshtein distance. The only characters with several bytes are "ä" and "ß".
std::size_t EditsBetween(std::string a, std::string b) {
  std::erase(a, '\xc3');
  std::erase(b, '\xc3');
  std::vector edits(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
  for (std::size_t i = 0; i <= a.size(); ++i) {
    for (std::size_t j = 0; j <= b.size(); ++j) {
      edits[i][j] = i == 0 || j == 0
                        ? i + j
                        : std::min({edits[i - 1][j] + 1, edits[i][j - 1] + 1,
                                    edits[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1)});
    }
  }
  return edits.back().back();
}

// The words of a query with SLOP or INORDER. Without an order, their stems differ.
struct NearWords {
  // Tries every choice of one position for each word after those that are `chosen`.
  bool OccurIn(const Field& field, const Words& text, std::vector<std::size_t> chosen = {}) const {
    if (chosen.size() == words.size()) {
      const auto [first, last] = std::ranges::minmax(chosen);
      return !slop || last - first + 1 - words.size() <= *slop;
    }
    const std::size_t start = is_in_order && !chosen.empty() ? chosen.back() + 1 : 0;
    const std::string& word = words[chosen.size()];
    for (chosen.push_back(start); chosen.back() < text.size(); ++chosen.back()) {
      if (IsFormOf(field, text[chosen.back()], word, stemming) && OccurIn(field, text, chosen))
        return true;
    }
    return false;
  }

  // A slop never spans two values of a JSON array, but an order alone does.
  bool OccurIn(const Field& field, const Value& value) const {
    Words joined;
    for (const Words& sentence : value.sentences) {
      if (OccurIn(field, sentence)) return true;
      Append(joined, sentence);
    }
    return !slop && OccurIn(field, joined);
  }

  Words words;
  Stemming stemming = Stemming::kOn;
  std::optional<std::size_t> slop;
  bool is_in_order = false;
};

}  // namespace

std::string ClauseGenerator::DrawCase(const std::string& word, Case letter_case) {
  if (letter_case == Case::kMatters || !random_.OneIn(3)) return word;
  kinds_.emplace_back("upper_case");
  return InUpperCase(word);
}

std::string ClauseGenerator::DrawLiteral(const std::string& word, Case letter_case) {
  const std::string written = DrawCase(word, letter_case);
  if (dialect_ == 1 || !random_.OneIn(4)) return Escaped(written);
  kinds_.emplace_back("literal_parameter");
  return AddParameter(random_.OneIn(2) ? written : Escaped(written));
}

// REQUIRES: the word has at least two bytes, and the form in which the index stores it.
ClauseGenerator::Pattern ClauseGenerator::DrawPattern(const std::string& word, Case letter_case) {
  // A part has at least two characters, and the only character with two bytes starts its word.
  const std::size_t size = std::min<std::size_t>(word.size(), 3 + random_.Uniform(3));
  const bool takes_all = random_.OneIn(4);
  const std::string start = takes_all ? word : word.substr(0, size);
  const std::string end = word.size() <= size + 1 ? word : word.substr(word.size() - size);
  const std::string kind =
      dialect_ == 1 ? "prefix" : OneOf(random_, {"prefix", "suffix", "infix", "wildcard"});
  kinds_.push_back(kind);
  if (kind == "prefix") {
    return {DrawLiteral(start, letter_case) + "*",
            [start](const std::string& one) { return one.starts_with(start); }};
  }
  if (kind == "suffix") {
    return {"*" + DrawLiteral(end, letter_case),
            [end](const std::string& one) { return one.ends_with(end); }};
  }
  if (kind == "wildcard") {
    const std::string head = start.substr(0, start.size() - 1);
    const bool is_open = random_.OneIn(2);
    const std::string glob = Escaped(DrawCase(head, letter_case)) + (is_open ? "?*" : "?");
    return {"w'" + (random_.OneIn(4) ? AddParameter(glob) : glob) + "'",
            [head, is_open](const std::string& one) {
              return one.starts_with(head) &&
                     (is_open ? one.size() > head.size() : one.size() == head.size() + 1);
            }};
  }
  const std::string part = end.size() > 3 ? end.substr(0, end.size() - 1) : end;
  return {"*" + DrawLiteral(part, letter_case) + "*",
          [part](const std::string& one) { return one.find(part) != std::string::npos; }};
}

ClauseGenerator::Pattern ClauseGenerator::DrawFuzzy(const std::string& word) {
  kinds_.emplace_back("fuzzy");
  std::string typed = word;
  const std::size_t at = 2 + random_.Uniform(word.size() - 1), erased = random_.Uniform(3);
  typed.replace(at, erased, OneOf(random_, {"", "s", "ä"}));
  const std::string signs(1 + random_.Uniform(3), '%');
  return {signs + DrawLiteral(typed, Case::kIsIgnored) + signs,
          [=](const std::string& one) { return EditsBetween(typed, one) <= signs.size(); }};
}

Clause ClauseGenerator::DrawTags(const Field& field) {
  const Case letter_case = field.is_case_sensitive ? Case::kMatters : Case::kIsIgnored;
  Words texts;
  std::vector<WordTest> tests;
  while (texts.empty() || random_.OneIn(3)) {
    const std::string tag = DrawTag(random_);
    const std::string stored = field.is_case_sensitive ? tag : Folded(tag);
    if (tag.empty() && (!field.indexes_empty || dialect_ == 1)) continue;
    Pattern pattern = {{}, [stored](const std::string& one) { return one == stored; }};
    if (tag.empty() || random_.OneIn(8)) {
      kinds_.emplace_back("quoted_tag");
      pattern.text = '"' + DrawCase(random_.OneIn(2) ? tag : Escaped(tag), letter_case) + '"';
    } else if (tag.size() > 1 && random_.OneIn(3)) {
      pattern = DrawPattern(stored, letter_case);
    } else {
      pattern.text = DrawLiteral(tag, letter_case);
    }
    kinds_.emplace_back(tag.empty() ? "empty_tag" : tag.size() > 1000 ? "long_tag" : "tag");
    texts.push_back(pattern.text);
    tests.push_back(pattern.matches);
  }
  // The server reads a long list in one scan. No document has the further tags.
  if (random_.OneIn(4)) {
    kinds_.emplace_back("many_tags");
    for (int i = 0; i < 40; ++i)
      texts.push_back(fmt::format("{}{}", OneOf(random_, {"a", "m"}), i));
  }
  return {fmt::format("@{}:{{{}}}", field.name, fmt::join(texts, " | ")),
          [&field, tests](const Document& document) {
            return std::ranges::any_of(tests, [&](const WordTest& test) {
              return std::ranges::any_of(document[field.name].tags, test);
            });
          }};
}

// Returns this field alone, or all TEXT fields with or without their names.
ClauseGenerator::Scope ClauseGenerator::DrawScope(const Field& field) {
  const bool is_alone = random_.OneIn(2);
  Scope scope;
  Words names;
  for (const Field& one : index_.fields) {
    if (is_alone ? &one != &field : one.type != Type::kText) continue;
    names.push_back(one.name);
    if (one.is_indexed && (only_field_ == nullptr || only_field_ == &one))
      scope.fields.push_back(&one);
  }
  if (is_alone || random_.OneIn(3)) scope.text = fmt::format("@{}:", fmt::join(names, "|"));
  if (!scope.text.empty() && names.size() > 1) kinds_.emplace_back("several_fields");
  if (only_field_ != nullptr) kinds_.emplace_back("infields");
  return scope;
}

void ClauseGenerator::Mark(const Scope& scope, const MarkTest& test) {
  marks_.emplace_back([fields = scope.fields, test](const Field& field, const std::string& word) {
    return std::ranges::count(fields, &field) > 0 && test(field, word);
  });
}

void ClauseGenerator::MarkWord(const Scope& scope, const std::string& word, Stemming stemming) {
  Mark(scope, [=](const Field& field, const std::string& one) {
    return IsFormOf(field, one, word, stemming);
  });
}

MarkTest ClauseGenerator::Marks() const {
  return [marks = marks_](const Field& field, const std::string& word) {
    return std::ranges::any_of(marks, [&](const MarkTest& test) { return test(field, word); });
  };
}

Clause ClauseGenerator::DrawTerm(const Field& field) {
  const Scope scope = DrawScope(field);
  if (scope.fields == std::vector{&field} && field.indexes_empty && dialect_ == 2 &&
      random_.OneIn(6)) {
    kinds_.emplace_back("empty_text");
    const auto frequency = [&field](const Document& document) {
      return field.weight *
             static_cast<double>(std::ranges::count(document[field.name].strings, ""));
    };
    return {scope.text + R"("")",
            [frequency](const Document& document) { return frequency(document) > 0; },
            ScoreOfTerm(frequency)};
  }
  if (random_.OneIn(4)) return DrawPhrase(scope);
  if (random_.OneIn(5)) return DrawNearWords(scope, Spelling::kAttributes);
  const std::string word = DrawWord(random_), folded = Folded(word);
  if (random_.OneIn(2)) {
    const Pattern pattern =
        random_.OneIn(3) ? DrawFuzzy(folded) : DrawPattern(folded, Case::kIsIgnored);
    Clause clause = ForAnySentence(scope.text + pattern.text, scope.fields,
                                   [pattern](const Field& /*field*/, const Words& sentence) {
                                     return std::ranges::any_of(sentence, pattern.matches);
                                   });
    // With INDEXEMPTY, an empty text is the empty word, which a short fuzzy term matches.
    clause.matches = [has_word = clause.matches, fields = scope.fields,
                      fits_empty = pattern.matches("")](const Document& one) {
      const auto is_empty = [&](const Field* in) {
        return in->indexes_empty && std::ranges::count(one[in->name].strings, "") > 0;
      };
      return has_word(one) || (fits_empty && std::ranges::any_of(fields, is_empty));
    };
    Mark(scope, [pattern](const Field& /*field*/, const std::string& one) {
      return pattern.matches(one);
    });
    // A pattern is one term that occurs once.
    clause.score = ScoreOfTerm(
        [matches = clause.matches](const Document& one) { return matches(one) ? 1.0 : 0.0; });
    return clause;
  }
  kinds_.emplace_back("word");
  MarkWord(scope, folded, stemming_);
  Clause clause = ForAnySentence(
      scope.text + DrawLiteral(word, Case::kIsIgnored), scope.fields,
      [folded, stemming = stemming_](const Field& in, const Words& words) {
        return std::ranges::any_of(
            words, [&](const std::string& one) { return IsFormOf(in, one, folded, stemming); });
      });
  clause.score = ScoreOfWord(scope.fields, folded, stemming_);
  return clause;
}

Clause ClauseGenerator::DrawPhrase(const Scope& scope) {
  kinds_.emplace_back("phrase");
  std::string text = Escaped(DrawWord(random_));
  text += OneOf(random_, {" ", " ", " the ", ", "});
  text += Escaped(DrawWord(random_));
  const Words phrase = WordsOf(text);
  for (const std::string& word : phrase) MarkWord(scope, word, Stemming::kOff);
  Clause clause = ForAnySentence(fmt::format(R"({}"{}")", scope.text, text), scope.fields,
                                 [phrase](const Field& /*field*/, const Words& sentence) {
                                   return !std::ranges::search(sentence, phrase).empty();
                                 });
  clause.score = SumOf({ScoreOfWord(scope.fields, phrase[0], Stemming::kOff),
                        ScoreOfWord(scope.fields, phrase[1], Stemming::kOff)});
  return clause;
}

Clause ClauseGenerator::DrawNearWords(const Scope& scope, Spelling spelling) {
  NearWords near = {{}, stemming_, std::nullopt, random_.OneIn(2)};
  if (!near.is_in_order || random_.OneIn(2)) near.slop = random_.Uniform(3);
  Words texts, stems;
  std::vector<Score> scores;
  for (const std::size_t count = random_.OneIn(3) ? 3 : 2; texts.size() < count;) {
    const std::string word = Folded(DrawWord(random_));
    if (!near.is_in_order && std::ranges::count(stems, StemOf(word)) > 0) continue;
    near.words.push_back(word);
    MarkWord(scope, word, stemming_);
    stems.push_back(StemOf(word));
    texts.push_back(DrawLiteral(word, Case::kIsIgnored));
    scores.push_back(ScoreOfWord(scope.fields, word, stemming_));
  }
  std::string text = fmt::format("{}({})", scope.text, fmt::join(texts, " "));
  const std::string slop = near.slop ? std::to_string(*near.slop) : "-1";
  if (spelling == Spelling::kAttributes) {
    kinds_.emplace_back("slop_attributes");
    text += fmt::format("=>{{$slop: {}; $inorder: {}}}", slop, near.is_in_order);
  } else {
    kinds_.emplace_back("slop_options");
    Append(options_, {"SLOP", slop});
    if (near.is_in_order) options_.emplace_back("INORDER");
  }
  return {text,
          [near, fields = scope.fields](const Document& document) {
            return std::ranges::any_of(fields, [&](const Field* field) {
              return near.OccurIn(*field, document[field->name]);
            });
          },
          SumOf(scores)};
}

}  // namespace beachdb::search_model
