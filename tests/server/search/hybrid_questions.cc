#include "tests/server/search/hybrid_questions.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <map>
#include <string>

#include <fmt/format.h>

namespace beachdb::search_model {
namespace {

struct Blend {
  bool is_linear = false;
  bool is_euclidean = false;
  std::size_t rows_max = 0;
};

// Returns the combined score of each key, for the weights 2 and 3, or for the constant 5.
std::map<std::string, double> BlendedScores(const Blend& blend, const Response& texts,
                                            const Response& vectors) {
  std::map<std::string, double> scores;
  for (std::size_t i = 1, rank = 1; i < texts.items.size(); i += 2, ++rank) {
    scores[texts.items[i].bytes] += blend.is_linear ? 2 * std::stod(texts.items[i + 1].bytes)
                                                    : 1 / static_cast<double>(5 + rank);
  }
  for (std::size_t i = 1, rank = 1; i < vectors.items.size(); i += 2, ++rank) {
    const double distance = std::stod(vectors.items[i + 1].items.at(1).bytes);
    const double similarity = blend.is_euclidean ? 1 / (1 + distance) : (2 - distance) / 2;
    scores[vectors.items[i].bytes] +=
        blend.is_linear ? 3 * similarity : 1 / static_cast<double>(5 + rank);
  }
  return scores;
}

std::string JudgeBlend(const Blend& blend, std::span<const Response> replies) {
  if (std::ranges::any_of(replies, &Response::failed)) return "no command may fail";
  std::map<std::string, double> scores = BlendedScores(blend, replies[0], replies[1]);
  if (replies[2].items.at(1).bytes != std::to_string(scores.size()))
    return fmt::format("the total must be {}", scores.size());
  Numbers order;
  for (const auto& [key, score] : scores) order.push_back(score);
  std::ranges::sort(order, std::greater<>());
  order.resize(std::min(order.size(), blend.rows_max));
  const std::vector<Response>& rows = replies[2].items.at(3).items;
  if (rows.size() != order.size()) return fmt::format("it must have {} rows", order.size());
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const auto is_right = [&](double score) {
      return std::abs(score - order[i]) <= 1e-9 * std::max(1.0, std::abs(score));
    };
    const auto expected = scores.extract(rows[i].items.at(1).bytes);
    if (!expected || !is_right(expected.mapped()) ||
        !is_right(std::stod(rows[i].items.at(3).bytes)))
      return fmt::format("row {} must have the score {}", i, order[i]);
  }
  return "";
}

// Returns PARAMS with its arguments. FT.HYBRID has none of the other options.
Words ParametersOf(const ClauseGenerator& clauses) {
  const Words options = clauses.Options();
  const auto begin = std::ranges::find(options, "PARAMS");
  return {begin, begin + 2 + std::stoi(begin[1])};
}

Question DrawHybridQuestion(Random& random, const Index& index, const Field& field) {
  ClauseGenerator clauses(random, index, /*dialect=*/2);
  Question question = {.filter = clauses.Draw()};
  const std::string text = question.filter.text;
  const std::string filter = random.OneIn(2) ? "*" : "(" + clauses.Draw().text + ")";
  const std::string vector =
      clauses.AddParameter(BlobOf(DrawVector(random, DimensionsOf(field.name))));
  const std::string window = std::to_string(1 + random.Uniform(20));
  const std::string count = std::to_string(1 + random.Uniform(20));
  const Blend blend = {random.OneIn(2), field.metric == "L2", random.OneIn(2) ? 10u : 100u};
  Words hybrid = {"FT.HYBRID", index.name, "SEARCH", text, "VSIM", "@" + field.name, vector};
  Append(hybrid, {"KNN", "2", "K", count, "FILTER", filter, "COMBINE"});
  Append(hybrid, PartsOf((blend.is_linear ? "LINEAR 6 ALPHA 2 BETA 3 WINDOW "
                                          : "RRF 4 CONSTANT 5 WINDOW ") +
                         window));
  if (blend.rows_max != 10) Append(hybrid, {"LIMIT", "0", "100"});
  question.commands = {{"FT.SEARCH", index.name, text, "NOCONTENT", "WITHSCORES"},
                       {"FT.SEARCH", index.name,
                        fmt::format("{}=>[KNN {} @{} {} AS d]", filter, count, field.name, vector),
                        "RETURN", "1", "d", "SORTBY", "d"}};
  for (Words& search : question.commands) Append(search, {"LIMIT", "0", window, "DIALECT", "2"});
  question.commands.push_back(hybrid);
  for (Words& command : question.commands) Append(command, ParametersOf(clauses));
  question.kinds = {blend.is_linear ? "hybrid_linear" : "hybrid_rrf"};
  question.judge = [blend](std::span<const Response> replies, const Matches& /*matches*/,
                           const Facts& /*facts*/) { return JudgeBlend(blend, replies); };
  return question;
}

}  // namespace

void AddHybridQuestions(Random& random, const Index& index, std::vector<Question>& questions) {
  for (const Field& field : index.fields) {
    for (int i = 0; i < 6 && field.type == Type::kVector; ++i)
      questions.push_back(DrawHybridQuestion(random, index, field));
  }
}

}  // namespace beachdb::search_model
