#include "tests/server/search/questions.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace beachdb::search_model {
namespace {

using Replies = std::span<const Response>;
using Content = std::map<std::string, std::string>;
// A number, or a text beside the number 0. A document without a value has no sort key.
using SortKey = std::optional<std::pair<double, std::string>>;

struct Page {
  Words Options() const { return {"LIMIT", std::to_string(offset), std::to_string(limit)}; }
  std::size_t SizeWith(std::size_t total) const {
    return std::min(limit, total - std::min(offset, total));
  }

  std::size_t offset = 0;
  std::size_t limit = 10'000;
};

Page DrawPage(Random& random) {
  if (random.OneIn(3)) return {};
  return {.offset = random.OneIn(2) ? 0 : random.Uniform(6), .limit = 1 + random.Uniform(8)};
}

Words Joined(std::initializer_list<Words> parts) {
  Words all;
  for (const Words& part : parts) Append(all, part);
  return all;
}

Content ContentOf(const Response& pairs) {
  Content content;
  for (std::size_t i = 0; i + 1 < pairs.items.size(); i += 2)
    content[pairs.items[i].bytes] = pairs.items[i + 1].bytes;
  return content;
}

// Returns whether the member is the number, apart from the rounding of its digits.
bool HasNumber(const Content& content, const std::string& name, double number) {
  return content.contains(name) &&
         std::abs(std::stod(content.at(name)) - number) <= 1e-6 * std::max(1.0, std::abs(number));
}

// Returns a random field for which `suits` is true, or null.
const Field* DrawFieldIf(Random& random, const Index& index,
                         const std::function<bool(const Field&)>& suits) {
  std::vector<const Field*> fields;
  for (const Field& field : index.fields) {
    if (suits(field)) fields.push_back(&field);
  }
  return fields.empty() ? nullptr : OneOf(random, fields);
}

// Judges the total and the size of a page whose documents each have `stride` items.
std::string JudgeSize(const Response& reply, std::size_t total, Page page, std::size_t stride) {
  if (reply.items.empty() || reply.items[0].bytes != std::to_string(total))
    return fmt::format("the total must be {}", total);
  const std::size_t size = page.SizeWith(total);
  return reply.items.size() == 1 + size * stride ? "" : fmt::format("it must have {} keys", size);
}

// Removes the document from the candidates, and returns it. Returns null if it is not among them.
const Document* TakeDocument(Matches& candidates, const std::string& key) {
  const auto found = std::ranges::find(candidates, key, &Document::key);
  if (found == candidates.end()) return nullptr;
  const Document* const document = *found;
  candidates.erase(found);
  return document;
}

// Asks for all keys, in two pages that must complement each other.
void AskForKeys(const Words& search, std::size_t first_size, Question& question) {
  const std::vector<Page> pages = {{.limit = first_size}, {.offset = first_size, .limit = 1000}};
  for (const Page& page : pages)
    question.commands.push_back(Joined({search, {"NOCONTENT"}, page.Options()}));
  question.kinds.emplace_back("keys");
  question.judge = [pages](Replies replies, const Matches& matches, const Facts& /*facts*/) {
    Matches left = matches;
    for (std::size_t i = 0; i < pages.size(); ++i) {
      std::string fault = JudgeSize(replies[i], matches.size(), pages[i], 1);
      if (!fault.empty()) return fault;
      for (const Response& key : std::span(replies[i].items).subspan(1)) {
        if (TakeDocument(left, key.bytes) == nullptr) return key.text + " is wrong or repeated";
      }
    }
    return std::string();
  };
}

// Returns the whole document if `name` is empty, and otherwise only that field of a hash.
Content ExpectedContent(const Keys& keys, const std::string& key, const std::string& name) {
  if (keys.json.contains(key)) return {{"$", keys.json.at(key)}};
  Content content = keys.hashes.at(key);
  std::erase_if(content, [&](const auto& field) { return !name.empty() && field.first != name; });
  return content;
}

void AskForContents(Random& random, const Index& index, const Words& search, Question& question) {
  const Page page = DrawPage(random);
  const std::string name = index.is_on_json || random.OneIn(2) ? "" : OneOf(random, kFieldNames);
  question.commands = {
      Joined({search, page.Options(), name.empty() ? Words() : Words{"RETURN", "1", name}})};
  question.kinds.emplace_back("contents");
  question.judge = [=](Replies replies, const Matches& matches, const Facts& facts) {
    std::string fault = JudgeSize(replies[0], matches.size(), page, 2);
    Matches left = matches;
    for (std::size_t i = 1; fault.empty() && i < replies[0].items.size(); i += 2) {
      const std::string& key = replies[0].items[i].bytes;
      if (TakeDocument(left, key) == nullptr) return key + " is wrong or repeated";
      if (ContentOf(replies[0].items[i + 1]) != ExpectedContent(facts.keys, key, name))
        return key + " has a wrong content";
    }
    return fault;
  };
}

// Returns whether `shown` is the text with '^' around exactly the words that must be marked.
bool IsMarkedUp(const std::string& shown, const std::string& text, const Field& field,
                const MarkTest& marks) {
  std::string plain;
  bool is_marked = false;
  for (const std::string& part : PartsOf(shown, '^')) {
    const Words words = WordsOf(part);
    if (is_marked && (words.size() != 1 || Folded(part) != Escaped(words[0]))) return false;
    for (const std::string& word : words) {
      if (marks(field, word) != is_marked) return false;
    }
    plain += part;
    is_marked = !is_marked;
  }
  return plain == text;
}

// REQUIRES: the index is on hashes, and the field is a TEXT.
void AskForMarks(const Field& field, const Words& search, const MarkTest& marks,
                 Question& question) {
  question.commands = {Joined(
      {search, {"HIGHLIGHT", "TAGS", "^", "^", "RETURN", "1", field.name}, Page().Options()})};
  question.kinds.emplace_back("marks");
  question.judge = [marks, &field](Replies replies, const Matches& matches, const Facts& facts) {
    std::string fault = JudgeSize(replies[0], matches.size(), {}, 2);
    for (std::size_t i = 1; fault.empty() && i < replies[0].items.size(); i += 2) {
      const std::string& key = replies[0].items[i].bytes;
      Content stored = facts.keys.hashes.at(key);
      if (!IsMarkedUp(ContentOf(replies[0].items[i + 1])[field.name], stored[field.identifier],
                      field, marks))
        return key + " has wrong marks";
    }
    return fault;
  };
}

SortKey SortKeyOf(const Index& index, const Field& field, const Document& document) {
  const Value& value = document[field.name];
  if (!value.points.empty()) return std::pair(value.points[0][0], std::string());
  if (value.strings.empty()) return std::nullopt;
  const bool ignores_case =
      field.is_sortable && !field.is_unnormalized && !index.is_on_json && !field.is_case_sensitive;
  return std::pair(0.0, ignores_case ? InSortingCase(value.strings[0]) : value.strings[0]);
}

// Documents without a value come last in both directions.
bool ComesFirst(const SortKey& a, const SortKey& b, bool descends) {
  return a && (!b || (descends ? *a > *b : *a < *b));
}

// Returns the value that WITHSORTKEYS shows.
SortKey ShownSortKey(const Response& shown) {
  if (shown.bytes.empty()) return std::nullopt;
  const std::string value = shown.bytes.substr(1);
  return shown.bytes[0] == '#' ? std::pair(std::stod(value), std::string()) : std::pair(0.0, value);
}

void AskForOrder(Random& random, const Index& index, const Field& field, const Words& search,
                 Question& question) {
  const Page page = DrawPage(random);
  const bool descends = random.OneIn(2);
  question.commands = {Joined(
      {search, {"NOCONTENT", "SORTBY", field.name, descends ? "DESC" : "ASC"}, page.Options()})};
  const std::size_t stride = 1 + random.Uniform(2);
  if (stride == 2) question.commands[0].emplace_back("WITHSORTKEYS");
  question.kinds.emplace_back("order");
  question.judge = [=, &index, &field](Replies replies, const Matches& matches,
                                       const Facts& /*facts*/) {
    std::vector<SortKey> order;
    for (const Document* match : matches) order.push_back(SortKeyOf(index, field, *match));
    std::ranges::sort(order, [descends](const SortKey& a, const SortKey& b) {
      return ComesFirst(a, b, descends);
    });
    std::string fault = JudgeSize(replies[0], matches.size(), page, stride);
    Matches left = matches;
    for (std::size_t i = 1; fault.empty() && i < replies[0].items.size(); i += stride) {
      const SortKey& expected = order[page.offset + (i - 1) / stride];
      const std::string& key = replies[0].items[i].bytes;
      const Document* const document = TakeDocument(left, key);
      if (document == nullptr || SortKeyOf(index, field, *document) != expected)
        return key + " is in a wrong place";
      if (stride == 2 && ShownSortKey(replies[0].items[i + 1]) != expected)
        return key + " has a wrong sort key";
    }
    return fault;
  };
}

// Returns a query that yields the distances of the nearest matches as `d`.
std::string NearestOf(const Clause& filter, std::size_t count, const Field& field,
                      const std::string& parameter) {
  return fmt::format("{}=>[KNN {} @{} {} AS d]", filter.text == "*" ? "*" : "(" + filter.text + ")",
                     count, field.name, parameter);
}

void AskForNeighbours(Random& random, const Index& index, const Field& field,
                      ClauseGenerator& clauses, Question& question) {
  const Numbers center = DrawVector(random, DimensionsOf(field.name));
  const std::size_t count = 1 + random.Uniform(random.OneIn(4) ? 50 : 4);
  const Page page = DrawPage(random);
  const bool descends = random.OneIn(4);
  const std::string query =
      NearestOf(question.filter, count, field, clauses.AddParameter(BlobOf(center)));
  question.commands = {Joined({{"FT.SEARCH", index.name, query, "RETURN", "1", "d"},
                               {"SORTBY", "d", descends ? "DESC" : "ASC"},
                               page.Options(),
                               clauses.Options()})};
  question.kinds.emplace_back("neighbours");
  question.judge = [=, &field](Replies replies, const Matches& matches, const Facts& /*facts*/) {
    const auto distance_of = [&](const Document* document) {
      return DistanceOf(field, center, (*document)[field.name].points[0]);
    };
    Matches left = matches;
    std::erase_if(left, [&](const Document* one) { return (*one)[field.name].points.empty(); });
    Numbers order;
    for (const Document* candidate : left) order.push_back(distance_of(candidate));
    std::ranges::sort(order);
    order.resize(std::min(count, order.size()));
    if (descends) std::ranges::reverse(order);
    std::string fault = JudgeSize(replies[0], order.size(), page, 2);
    for (std::size_t i = 1; fault.empty() && i < replies[0].items.size(); i += 2) {
      const std::string& key = replies[0].items[i].bytes;
      const Document* const document = TakeDocument(left, key);
      const double expected = order[page.offset + i / 2];
      if (document == nullptr || std::abs(distance_of(document) - expected) > 1e-12 ||
          !HasNumber(ContentOf(replies[0].items[i + 1]), "d", expected))
        return fmt::format("the place of {} belongs to the distance {}", key, expected);
    }
    return fault;
  };
}

// Returns the numbers of the documents in ascending order. REQUIRES: each has the field.
Numbers SortedNumbers(const Matches& matches, const Field& field) {
  Numbers numbers;
  for (const Document* match : matches) numbers.push_back((*match)[field.name].points[0][0]);
  std::ranges::sort(numbers);
  return numbers;
}

// Groups the documents by the sign of a number.
void AskForGroups(const Field& field, const Words& aggregate, Question& question) {
  const std::string steps = fmt::format(
      "APPLY @{0}>0 AS sign GROUPBY 1 @sign REDUCE COUNT 0 AS count REDUCE SUM 1 @{0} AS sum "
      "REDUCE MIN 1 @{0} AS min REDUCE MAX 1 @{0} AS max SORTBY 2 @sign ASC",
      field.name);
  question.commands = {Joined({aggregate, PartsOf(steps)})};
  question.kinds.emplace_back("groups");
  question.judge = [&field](Replies replies, const Matches& matches, const Facts& /*facts*/) {
    std::map<bool, Numbers> groups;
    for (const double number : SortedNumbers(matches, field)) groups[number > 0].push_back(number);
    if (replies[0].items.size() != 1 + groups.size())
      return fmt::format("it must have {} groups", groups.size());
    const Response* row = replies[0].items.data();
    for (const auto& [sign, numbers] : groups) {
      const Content content = ContentOf(*++row);
      double sum = 0;
      for (const double number : numbers) sum += number;
      if (!HasNumber(content, "count", static_cast<double>(numbers.size())) ||
          !HasNumber(content, "sum", sum) || !HasNumber(content, "min", numbers.front()) ||
          !HasNumber(content, "max", numbers.back()))
        return fmt::format("a group must have the numbers {}", numbers);
    }
    return std::string();
  };
}

// Computes, filters and sorts the rows of the documents.
void AskForRows(Random& random, const Field& field, const Words& aggregate, Question& question) {
  const Page page = DrawPage(random);
  const std::string steps =
      fmt::format("APPLY @{}*2 AS twice FILTER @twice<9 SORTBY 2 @twice ASC", field.name);
  question.commands = {Joined({aggregate, PartsOf(steps), page.Options()})};
  question.kinds.emplace_back("rows");
  question.judge = [page, &field](Replies replies, const Matches& matches, const Facts& /*facts*/) {
    Numbers order = SortedNumbers(matches, field);
    std::erase_if(order, [](double number) { return number * 2 >= 9; });
    if (replies[0].items.size() != 1 + page.SizeWith(order.size()))
      return fmt::format("it must have {} rows", page.SizeWith(order.size()));
    Matches left = matches;
    for (std::size_t i = 1; i < replies[0].items.size(); ++i) {
      Content content = ContentOf(replies[0].items[i]);
      const Document* const document = TakeDocument(left, content["__key"]);
      const double expected = order[page.offset + i - 1];
      if (document == nullptr || (*document)[field.name].points[0][0] != expected ||
          !HasNumber(content, "twice", expected * 2))
        return fmt::format("row {} must have the number {}", i, expected);
    }
    return std::string();
  };
}

void AskForAggregation(Random& random, const Index& index, const Field& field,
                       const ClauseGenerator& clauses, Question& question) {
  // An expression fails for a document that lacks its number.
  const Clause filter = question.filter;
  question.filter = {fmt::format("{}@{}:[-inf +inf]",
                                 filter.text == "*" ? "" : "(" + filter.text + ") ", field.name),
                     [filter, &field](const Document& document) {
                       return filter.matches(document) && !document[field.name].points.empty();
                     }};
  const Words aggregate = Joined({{"FT.AGGREGATE", index.name, question.filter.text},
                                  clauses.Options(),
                                  {"LOAD", "2", "@__key", "@" + field.name}});
  if (random.OneIn(2)) return AskForGroups(field, aggregate, question);
  AskForRows(random, field, aggregate, question);
}

// Returns the expected score of each match, by its key.
std::map<std::string, double> ScoresOf(const Index& index, const Clause& filter,
                                       const Matches& matches, const Corpus& corpus) {
  std::map<std::string, double> scores;
  double highest = 0;
  for (const Document* match : matches) {
    scores[match->key] = index.score * filter.score(*match, corpus);
    highest = std::max(highest, scores[match->key]);
  }
  for (auto& [key, score] : scores) {
    if (corpus.scorer() == "BM25STD.NORM" && highest > 0) score /= highest;
    if (corpus.scorer() == "BM25STD.TANH") score = std::tanh(score / 4);
    if (corpus.scorer() == "DOCSCORE") score = index.score;
  }
  return scores;
}

// Returns an argument of SCORER, and adds it to the kinds of the question.
std::string DrawScorer(Random& random, Question& question) {
  return question.kinds.emplace_back(
      OneOf(random, {"BM25STD", "BM25STD", "BM25", "BM25STD.NORM", "BM25STD.TANH", "TFIDF",
                     "TFIDF.DOCNORM", "DISMAX", "DOCSCORE"}));
}

// Says how a search orders its documents. Without a field, the highest score comes first.
struct ScoredOrder {
  const Field* sorted = nullptr;
  bool descends = false;
  const Field* vector = nullptr;  // the field of KNN
  Numbers center = {};
};

// Judges a reply that has all matches with their scores. `entered` lists the documents in the order
// in which they entered the index.
std::string JudgeRanking(const Index& index, const ScoredOrder& order, const Response& reply,
                         const Response& entered, Matches left,
                         const std::map<std::string, double>& scores) {
  std::string fault = JudgeSize(reply, left.size(), {}, 2);
  SortKey last_value;
  double last_tie = 0;
  for (std::size_t i = 1; fault.empty() && i < reply.items.size(); i += 2) {
    const std::string& key = reply.items[i].bytes;
    const std::string& score = reply.items[i + 1].bytes;
    const Document* const document = TakeDocument(left, key);
    if (document == nullptr) return key + " is wrong or repeated";
    if (!HasNumber({{key, score}}, key, scores.at(key)))
      return fmt::format("{} must have the score {}", key, scores.at(key));
    const SortKey value = order.sorted != nullptr ? SortKeyOf(index, *order.sorted, *document)
                                                  : std::pair(-std::stod(score), std::string());
    const auto place = std::ranges::find(entered.items, key, &Response::bytes);
    const double tie =
        order.vector != nullptr && order.sorted == nullptr
            ? DistanceOf(*order.vector, order.center, (*document)[order.vector->name].points[0])
            : static_cast<double>(place - entered.items.begin());
    if (i > 1 && (value == last_value ? tie < last_tie - 1e-12
                                      : ComesFirst(value, last_value, order.descends)))
      return key + " is in a wrong place";
    last_value = value;
    last_tie = tie;
  }
  return fault;
}

// Asks for all matches with their scores, and for a page without scores, which must agree.
void AskForRanking(Random& random, const Index& index, ClauseGenerator& clauses,
                   const ScoredOrder& order, Question& question) {
  const Page page = DrawPage(random);
  const std::string query = order.vector == nullptr
                                ? question.filter.text
                                : NearestOf(question.filter, 1000, *order.vector,
                                            clauses.AddParameter(BlobOf(order.center)));
  Words search = Joined({{"FT.SEARCH", index.name, query, "NOCONTENT"}, clauses.Options()});
  const std::string scorer = DrawScorer(random, question);
  if (scorer != "BM25STD") Append(search, {"SCORER", scorer});
  if (order.sorted != nullptr)
    Append(search, {"SORTBY", order.sorted->name, order.descends ? "DESC" : "ASC"});
  question.commands = {Joined({search, {"WITHSCORES"}, Page().Options()}),
                       Joined({{"FT.SEARCH", index.name, "*", "NOCONTENT"}, Page().Options()}),
                       Joined({search, page.Options()})};
  question.kinds.push_back(fmt::format("{}{}scores", order.sorted != nullptr ? "sorted_" : "",
                                       order.vector != nullptr ? "nearest_" : ""));
  question.judge = [order, page, scorer, filter = question.filter, &index](
                       Replies replies, Matches matches, const Facts& facts) {
    if (order.vector != nullptr)
      std::erase_if(matches, [&](auto* one) { return (*one)[order.vector->name].points.empty(); });
    std::string fault = JudgeRanking(index, order, replies[0], replies[1], matches,
                                     ScoresOf(index, filter, matches, facts.corpus.With(scorer)));
    if (fault.empty()) fault = JudgeSize(replies[2], replies[0].items.size() / 2, page, 1);
    for (std::size_t i = 1; fault.empty() && i < replies[2].items.size(); ++i) {
      if (replies[2].items[i].bytes != replies[0].items[2 * (page.offset + i) - 1].bytes)
        fault = "the page must be a part of the whole order";
    }
    return fault;
  };
}

void AskForAddedScores(Random& random, const Index& index, const ClauseGenerator& clauses,
                       Question& question) {
  const std::string scorer = DrawScorer(random, question);
  question.commands = {Joined({{"FT.AGGREGATE", index.name, question.filter.text, "ADDSCORES"},
                               clauses.Options(),
                               {"SCORER", scorer, "LOAD", "1", "@__key"}})};
  question.kinds.emplace_back("added_scores");
  question.judge = [scorer, filter = question.filter, &index](
                       Replies replies, const Matches& matches, const Facts& facts) {
    std::map<std::string, Content> rows;
    for (const Response& row : replies[0].items) rows[ContentOf(row)["__key"]] = ContentOf(row);
    for (const auto& [key, score] : ScoresOf(index, filter, matches, facts.corpus.With(scorer))) {
      if (!HasNumber(rows[key], "__score", score))
        return fmt::format("{} must have the score {}", key, score);
    }
    return JudgeSize(replies[0], matches.size(), {}, 1);
  };
}

Clause AllDocuments() {
  return {"*", [](const Document& /*document*/) { return true; }};
}

// Asks for the tags of all documents. Its filter only makes the question count if some lack a tag.
Question AskForTags(const Index& index, const Field& field) {
  return {.commands = {{"FT.TAGVALS", index.name, field.name}},
          .filter = {"", [&field](const Document& one) { return !one[field.name].tags.empty(); }},
          .kinds = {"tag_values"},
          .judge = [&field](Replies replies, const Matches& matches, const Facts& /*facts*/) {
            std::set<std::string> tags;
            for (const Document* match : matches)
              tags.insert((*match)[field.name].tags.begin(), (*match)[field.name].tags.end());
            if (!field.indexes_empty) tags.erase("");
            Words shown;
            for (const Response& tag : replies[0].items) shown.push_back(tag.bytes);
            std::ranges::sort(shown);
            const bool is_right = !replies[0].failed() && std::ranges::equal(shown, tags);
            return is_right ? std::string() : fmt::format("the tags must be {}", tags);
          }};
}

}  // namespace

Question Question::Draw(Random& random, const Index& index) {
  if (const Field& field = OneOf(random, index.fields); field.type == Type::kTag && random.OneIn(8))
    return AskForTags(index, field);
  const int dialect = random.OneIn(4) ? 1 : 2;
  ClauseGenerator clauses(random, index, dialect);
  const std::uint64_t choice = random.Uniform(7);
  Question question = {.filter = clauses.MaybeRestrictKeys(clauses.Draw())};
  if (choice != 3) question.filter = clauses.MaybeAddFilters(question.filter);
  question.kinds = Joined({clauses.kinds(), {fmt::format("dialect_{}", dialect)}});
  question.kinds.emplace_back(index.is_on_json ? "json" : "hashes");
  const Words search = Joined({{"FT.SEARCH", index.name, question.filter.text}, clauses.Options()});

  const Field* const sorted =
      DrawFieldIf(random, index, [](const Field& one) { return one.type <= Type::kText; });
  const Field* const vector =
      DrawFieldIf(random, index, [](const Field& one) { return one.type == Type::kVector; });
  const Field* const single_number = DrawFieldIf(random, index, [&index](const Field& one) {
    return one.is_indexed && (one.name == "m" || (one.name == "n" && !index.is_on_json));
  });
  const Field* const text =
      DrawFieldIf(random, index, [](const Field& one) { return one.type == Type::kText; });
  if (choice == 0) {
    AskForContents(random, index, search, question);
  } else if (choice == 1 && sorted != nullptr) {
    AskForOrder(random, index, *sorted, search, question);
  } else if (choice == 2 && vector != nullptr && dialect == 2) {
    AskForNeighbours(random, index, *vector, clauses, question);
  } else if (choice == 3 && single_number != nullptr) {
    AskForAggregation(random, index, *single_number, clauses, question);
  } else if (choice == 4 && text != nullptr && !index.is_on_json) {
    AskForMarks(*text, search, clauses.Marks(), question);
  } else {
    AskForKeys(search, random.Uniform(6), question);
  }
  return question;
}

Question Question::ForScores(Random& random, const Index& index) {
  const int dialect = random.OneIn(4) ? 1 : 2;
  ClauseGenerator clauses(random, index, dialect);
  const bool aggregates = random.OneIn(5);
  Question question = {.filter = clauses.MaybeRestrictKeys(clauses.Draw())};
  if (!aggregates) question.filter = clauses.MaybeAddFilters(question.filter);
  question.kinds = clauses.kinds();
  if (aggregates) {
    AskForAddedScores(random, index, clauses, question);
    return question;
  }
  ScoredOrder order;
  if (random.OneIn(2)) {
    order.sorted =
        DrawFieldIf(random, index, [](const Field& one) { return one.type <= Type::kText; });
    order.descends = order.sorted != nullptr && random.OneIn(2);
  }
  if (dialect == 2 && random.OneIn(3)) {
    order.vector =
        DrawFieldIf(random, index, [](const Field& one) { return one.type == Type::kVector; });
    if (order.vector != nullptr)
      order.center = DrawVector(random, DimensionsOf(order.vector->name));
  }
  AskForRanking(random, index, clauses, order, question);
  return question;
}

Question Question::ForAllKeys(const Index& index) {
  Question question = {.filter = AllDocuments()};
  AskForKeys({"FT.SEARCH", index.name, "*"}, 0, question);
  return question;
}

std::vector<Question> Question::WithoutFilter(Random& random, const Index& index) {
  std::vector<Question> questions;
  for (const Field& field : index.fields) {
    if (field.type == Type::kGeo) continue;
    if (field.type == Type::kTag) questions.push_back(AskForTags(index, field));
    Question& question = questions.emplace_back(Question{.filter = AllDocuments()});
    if (field.type == Type::kVector) {
      ClauseGenerator clauses(random, index, /*dialect=*/2);
      AskForNeighbours(random, index, field, clauses, question);
    } else {
      AskForOrder(random, index, field, {"FT.SEARCH", index.name, "*"}, question);
    }
  }
  return questions;
}

}  // namespace beachdb::search_model
