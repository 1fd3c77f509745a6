#include "tests/server/search/clauses.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <numbers>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "tests/server/search/writes.h"

namespace beachdb::search_model {
namespace {

double MetersBetween(const Numbers& a, const Numbers& b) {
  constexpr double kEarthRadius = 6372797.56, kDegree = std::numbers::pi / 180;
  const double across = std::sin((a[0] - b[0]) * kDegree / 2);
  const double up = std::sin((a[1] - b[1]) * kDegree / 2);
  const double width = std::cos(a[1] * kDegree) * std::cos(b[1] * kDegree);
  return 2 * kEarthRadius * std::asin(std::sqrt(up * up + width * across * across));
}

// Returns the score of a clause for a document that may not match it.
Score ScoreIfItMatches(const Clause& clause) {
  return [clause](const Document& one, const Corpus& corpus) {
    return clause.matches(one) ? clause.score(one, corpus) : 0;
  };
}

Clause Restricted(const Clause& clause, const std::function<bool(const Document&)>& test) {
  return {clause.text,
          [clause, test](const Document& one) { return clause.matches(one) && test(one); },
          clause.score};
}

}  // namespace

double DistanceOf(const Field& field, const Numbers& a, const Numbers& b) {
  double ab = 0, aa = 0, bb = 0;
  for (std::size_t i = 0; i < a.size(); ++i) {
    ab += a[i] * b[i];
    aa += a[i] * a[i];
    bb += b[i] * b[i];
  }
  if (field.metric == "L2") return aa - 2 * ab + bb;
  return field.metric == "IP" ? 1 - ab : 1 - ab / std::sqrt(aa * bb);
}

ClauseGenerator::ClauseGenerator(Random& random, const Index& index, int dialect)
    : random_(random),
      index_(index),
      dialect_(dialect),
      stemming_(random.OneIn(6) ? Stemming::kOff : Stemming::kOn) {
  if (stemming_ == Stemming::kOff) options_.emplace_back("VERBATIM");
  if (const Field& field = OneOf(random, index.fields); field.type == Type::kText) {
    only_field_ = &field;
    Append(options_, {"INFIELDS", "1", field.name});
  }
}

Clause ClauseGenerator::Draw() {
  if (random_.OneIn(6)) return {"*", [](const Document& /*document*/) { return true; }};
  // SLOP and INORDER concern every intersection, so their queries have only one.
  const Field& field = OneOf(random_, index_.fields);
  if (field.type == Type::kText && random_.OneIn(4))
    return DrawNearWords(DrawScope(field), Spelling::kOptions);
  return DrawTree(static_cast<int>(random_.Uniform(4)));
}

Clause ClauseGenerator::MaybeRestrictKeys(const Clause& clause) {
  if (!random_.OneIn(10)) return clause;
  kinds_.emplace_back("inkeys");
  const Words names = WriteGenerator::KeyNames(24);
  Words keys(random_.Uniform(30));
  for (std::string& key : keys) key = OneOf(random_, names);
  Append(options_, {"INKEYS", std::to_string(keys.size())});
  Append(options_, keys);
  return Restricted(clause,
                    [keys](const Document& one) { return std::ranges::count(keys, one.key) > 0; });
}

Clause ClauseGenerator::MaybeAddFilters(Clause clause) {
  while (random_.OneIn(4)) {
    const Field& field = OneOf(random_, index_.fields);
    const bool is_numeric = field.type == Type::kNumeric;
    if (!is_numeric && field.type != Type::kGeo) continue;
    const Condition condition = is_numeric ? DrawRange() : DrawRadius();
    kinds_.emplace_back(is_numeric ? "filter" : "geofilter");
    Append(options_, {kinds_.back(), field.name});
    Append(options_, condition.words);
    clause = Restricted(clause, ForAnyPoint(field, condition).matches);
  }
  return clause;
}

std::string ClauseGenerator::AddParameter(const std::string& value) {
  const std::string name = fmt::format("p{}", parameters_.size());
  Append(parameters_, {name, value});
  return "$" + name;
}

Words ClauseGenerator::Options() const {
  Words options = options_;
  if (!parameters_.empty()) Append(options, {"PARAMS", std::to_string(parameters_.size())});
  Append(options, parameters_);
  Append(options, {"DIALECT", std::to_string(dialect_)});
  return options;
}

// Returns a clause that matches if a number, place or vector of the field meets the condition.
Clause ClauseGenerator::ForAnyPoint(const Field& field, const Condition& condition) {
  return {fmt::format("@{}:[{}]", field.name, fmt::join(condition.words, " ")),
          [&field, test = condition.matches](const Document& document) {
            return field.is_indexed && std::ranges::any_of(document[field.name].points, test);
          }};
}

Clause ClauseGenerator::DrawTree(int depth) {
  constexpr double kWeights[] = {0, 0.5, 3};
  Clause clause = DrawUnweightedTree(depth);
  if (!random_.OneIn(6)) return clause;
  kinds_.emplace_back("weight");
  const double weight = OneOf(random_, kWeights);
  return {fmt::format("({})=>{{$weight: {}}}", clause.text, weight), clause.matches,
          [weight, score = clause.score](const Document& one, const Corpus& corpus) {
            return weight * score(one, corpus);
          }};
}

Clause ClauseGenerator::DrawUnweightedTree(int depth) {
  if (depth == 0 || random_.OneIn(5)) return DrawLeaf();
  const std::string kind = OneOf(random_, {"and", "and", "or", "or", "not", "optional"});
  kinds_.push_back(kind);
  const std::size_t marks_before = marks_.size();
  const Clause a = DrawTree(depth - 1);
  if (kind == "not") {
    marks_.resize(marks_before);
    return {"-(" + a.text + ")", [a](const Document& one) { return !a.matches(one); }};
  }
  const Clause b = DrawTree(depth - 1);
  const Score sum = SumOf({ScoreIfItMatches(a), ScoreIfItMatches(b)});
  if (kind == "optional") return {fmt::format("({}) (~({}))", a.text, b.text), a.matches, sum};
  if (kind == "and") {
    return {fmt::format("({}) ({})", a.text, b.text),
            [a, b](const Document& one) { return a.matches(one) && b.matches(one); }, sum};
  }
  return {fmt::format("({}) | ({})", a.text, b.text),
          [a, b](const Document& one) { return a.matches(one) || b.matches(one); },
          ScoreOfUnion(ScoreIfItMatches(a), ScoreIfItMatches(b))};
}

Clause ClauseGenerator::DrawLeaf() {
  const Field& field = OneOf(random_, index_.fields);
  if (field.indexes_missing && dialect_ == 2 && random_.OneIn(4)) {
    kinds_.emplace_back("ismissing");
    return {"ismissing(@" + field.name + ")",
            [&field](const Document& document) { return !document.values.contains(field.name); }};
  }
  if (field.type == Type::kTag) return DrawTags(field);
  if (field.type == Type::kNumeric) return DrawNumeric(field);
  if (field.type == Type::kText) return DrawTerm(field);
  if (field.type == Type::kGeo) return ForAnyPoint(field, DrawRadius());
  if (dialect_ == 2) return DrawVectorRange(field);
  const auto is_vector = [](const Field& one) { return one.type == Type::kVector; };
  if (!std::ranges::all_of(index_.fields, is_vector)) return DrawLeaf();
  return {"absent", [](const Document& /*document*/) { return false; }};
}

Clause ClauseGenerator::DrawNumeric(const Field& field) {
  if (dialect_ == 2 && random_.OneIn(3)) return DrawComparison(field);
  if (!random_.OneIn(8)) return ForAnyPoint(field, DrawRange());
  kinds_.emplace_back("one_number");
  const double number = DrawNumber(random_);
  return ForAnyPoint(field, {{fmt::to_string(number)},
                             [number](const Numbers& point) { return point[0] == number; }});
}

Clause ClauseGenerator::DrawComparison(const Field& field) {
  const std::string sign = OneOf(random_, {"==", "!=", "<", "<=", ">", ">="});
  kinds_.emplace_back("comparison");
  const double number = DrawNumber(random_);
  const auto test = [sign, number](const Numbers& point) {
    return point[0] == number ? sign.back() == '=' : sign[0] == (point[0] < number ? '<' : '>');
  };
  const std::string operand =
      random_.OneIn(3) ? AddParameter(fmt::to_string(number)) : fmt::to_string(number);
  return {fmt::format("@{}{}{}", field.name, sign, operand),
          [negates = sign == "!=", range = ForAnyPoint(field, {{}, test})](const Document& one) {
            return range.matches(one) != negates;
          }};
}

ClauseGenerator::Condition ClauseGenerator::DrawRange() {
  kinds_.emplace_back("range");
  double min = random_.OneIn(5) ? -HUGE_VAL : DrawNumber(random_);
  double max = random_.OneIn(5) ? HUGE_VAL : DrawNumber(random_);
  if (min > max && !random_.OneIn(8)) std::swap(min, max);
  const bool excludes_min = random_.OneIn(3), excludes_max = random_.OneIn(3);
  return {{fmt::format("{}{}", excludes_min ? "(" : "", min),
           fmt::format("{}{}", excludes_max ? "(" : "", max)},
          [=](const Numbers& point) {
            return (excludes_min ? point[0] > min : point[0] >= min) &&
                   (excludes_max ? point[0] < max : point[0] <= max);
          }};
}

ClauseGenerator::Condition ClauseGenerator::DrawRadius() {
  // No two places have nearly one of these distances.
  constexpr std::pair<const char*, double> kRadii[] = {
      {"10 m", 10}, {"10000 ft", 3048}, {"40 km", 40e3}, {"300 mi", 482'803}, {"7000 km", 7000e3}};
  kinds_.emplace_back("radius");
  const Numbers center = DrawPlace(random_);
  const auto radius = OneOf(random_, kRadii);
  return {PartsOf(fmt::format("{} {}", fmt::join(center, " "), radius.first)),
          [=](const Numbers& place) { return MetersBetween(center, place) <= radius.second; }};
}

Clause ClauseGenerator::DrawVectorRange(const Field& field) {
  kinds_.emplace_back("vector_range");
  const Numbers center = DrawVector(random_, DimensionsOf(field.name));
  const double typical = DistanceOf(field, center, DrawVector(random_, center.size()));
  // The radius lies halfway between two possible distances of L2 and IP.
  const double radius = (std::floor(std::abs(typical) * 4096) + 0.5) / 4096;
  return ForAnyPoint(field, {{"VECTOR_RANGE", fmt::to_string(radius), AddParameter(BlobOf(center))},
                             [=, &field](const Numbers& vector) {
                               return DistanceOf(field, center, vector) <= radius;
                             }});
}

}  // namespace beachdb::search_model
