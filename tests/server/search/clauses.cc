#include "tests/server/search/clauses.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <numbers>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace beachdb::search_model {
namespace {

double MetersBetween(const Numbers& a, const Numbers& b) {
  constexpr double kEarthRadius = 6372797.56, kDegree = std::numbers::pi / 180;
  const double across = std::sin((a[0] - b[0]) * kDegree / 2);
  const double up = std::sin((a[1] - b[1]) * kDegree / 2);
  const double width = std::cos(a[1] * kDegree) * std::cos(b[1] * kDegree);
  return 2 * kEarthRadius * std::asin(std::sqrt(up * up + width * across * across));
}

// Returns a clause that matches if a number, place or vector of the field passes the test.
Clause ForAnyPoint(const Field& field, const std::string& condition,
                   const std::function<bool(const Numbers&)>& test) {
  return {fmt::format("@{}:[{}]", field.name, condition), [&field, test](const Document& document) {
            return std::ranges::any_of(document[field.name].points, test);
          }};
}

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

Clause ClauseGenerator::Draw() {
  if (random_.OneIn(6)) return {"*", [](const Document& /*document*/) { return true; }};
  return DrawTree(static_cast<int>(random_.Uniform(4)));
}

std::string ClauseGenerator::AddParameter(const std::string& value) {
  const std::string name = fmt::format("p{}", parameters_.size());
  Append(parameters_, {name, value});
  return "$" + name;
}

Words ClauseGenerator::Options() const {
  Words options;
  if (is_verbatim_) options.emplace_back("VERBATIM");
  if (!parameters_.empty()) Append(options, {"PARAMS", std::to_string(parameters_.size())});
  Append(options, parameters_);
  Append(options, {"DIALECT", std::to_string(dialect_)});
  return options;
}

Clause ClauseGenerator::DrawTree(int depth) {
  if (depth == 0 || random_.OneIn(5)) return DrawLeaf();
  const std::string kind = OneOf(random_, {"and", "and", "or", "or", "not", "optional"});
  kinds_.push_back(kind);
  const Clause a = DrawTree(depth - 1);
  if (kind == "not")
    return {"-(" + a.text + ")", [a](const Document& one) { return !a.matches(one); }};
  const Clause b = DrawTree(depth - 1);
  if (kind == "optional") return {fmt::format("({}) (~({}))", a.text, b.text), a.matches};
  if (kind == "and") {
    return {fmt::format("({}) ({})", a.text, b.text),
            [a, b](const Document& one) { return a.matches(one) && b.matches(one); }};
  }
  return {fmt::format("({}) | ({})", a.text, b.text),
          [a, b](const Document& one) { return a.matches(one) || b.matches(one); }};
}

Clause ClauseGenerator::DrawLeaf() {
  const Field& field = OneOf(random_, index_.fields);
  if (field.indexes_missing && dialect_ == 2 && random_.OneIn(4)) {
    kinds_.emplace_back("ismissing");
    return {"ismissing(@" + field.name + ")",
            [&field](const Document& document) { return !document.values.contains(field.name); }};
  }
  if (field.type == Type::kTag) return DrawTags(field);
  if (field.type == Type::kNumeric) return DrawRange(field);
  if (field.type == Type::kText) return DrawTerm(field);
  if (field.type == Type::kGeo) return DrawRadius(field);
  if (dialect_ == 2) return DrawVectorRange(field);
  const auto is_vector = [](const Field& one) { return one.type == Type::kVector; };
  if (!std::ranges::all_of(index_.fields, is_vector)) return DrawLeaf();
  return {"absent", [](const Document& /*document*/) { return false; }};
}

// REQUIRES: the word has at least two bytes.
ClauseGenerator::Pattern ClauseGenerator::DrawPattern(const std::string& word) {
  // A part has at least two characters, and the only character with two bytes starts its word.
  const std::size_t size = std::min<std::size_t>(word.size(), 3 + random_.Uniform(3));
  const bool takes_all = random_.OneIn(4);
  const std::string start = takes_all ? word : word.substr(0, size);
  const std::string end = word.size() <= size + 1 ? word : word.substr(word.size() - size);
  const std::string kind = dialect_ == 1 ? "prefix" : OneOf(random_, {"prefix", "suffix", "infix"});
  kinds_.push_back(kind);
  if (kind == "prefix")
    return {Escaped(start) + "*", [start](const auto& one) { return one.starts_with(start); }};
  if (kind == "suffix")
    return {"*" + Escaped(end), [end](const auto& one) { return one.ends_with(end); }};
  const std::string part = end.size() > 3 ? end.substr(0, end.size() - 1) : end;
  return {"*" + Escaped(part) + "*",
          [part](const std::string& one) { return one.find(part) != std::string::npos; }};
}

Clause ClauseGenerator::DrawTags(const Field& field) {
  Words texts;
  std::vector<WordTest> tests;
  while (texts.empty() || random_.OneIn(3)) {
    const std::string tag = DrawTag(random_);
    const std::string stored = field.is_case_sensitive ? tag : Folded(tag);
    if (tag.empty() && (!field.indexes_empty || dialect_ == 1)) continue;
    Pattern pattern = {Escaped(tag), [stored](const std::string& one) { return one == stored; }};
    if (tag.empty()) {
      pattern.text = R"("")";
    } else if (tag.size() > 1 && random_.OneIn(4)) {
      pattern = DrawPattern(stored);
    } else if (dialect_ == 2 && random_.OneIn(4)) {
      pattern.text = AddParameter(tag);
    }
    kinds_.emplace_back(tag.empty() ? "empty_tag" : tag.size() > 1000 ? "long_tag" : "tag");
    texts.push_back(pattern.text);
    tests.push_back(pattern.matches);
  }
  return {fmt::format("@{}:{{{}}}", field.name, fmt::join(texts, " | ")),
          [&field, tests](const Document& document) {
            return std::ranges::any_of(tests, [&](const WordTest& test) {
              return std::ranges::any_of(document[field.name].tags, test);
            });
          }};
}

Clause ClauseGenerator::DrawRange(const Field& field) {
  kinds_.emplace_back("range");
  double min = random_.OneIn(5) ? -HUGE_VAL : DrawNumber(random_);
  double max = random_.OneIn(5) ? HUGE_VAL : DrawNumber(random_);
  if (min > max) std::swap(min, max);
  const bool excludes_min = random_.OneIn(3), excludes_max = random_.OneIn(3);
  return ForAnyPoint(
      field, fmt::format("{}{} {}{}", excludes_min ? "(" : "", min, excludes_max ? "(" : "", max),
      [=](const Numbers& point) {
        return (excludes_min ? point[0] > min : point[0] >= min) &&
               (excludes_max ? point[0] < max : point[0] <= max);
      });
}

Clause ClauseGenerator::DrawTerm(const Field& field) {
  const bool names_field = !random_.OneIn(3);
  const std::string scope = names_field ? "@" + field.name + ":" : "";
  std::vector<const Field*> fields;
  for (const Field& one : index_.fields) {
    if (names_field ? &one == &field : one.type == Type::kText) fields.push_back(&one);
  }
  if (names_field && field.indexes_empty && dialect_ == 2 && random_.OneIn(6)) {
    kinds_.emplace_back("empty_text");
    return {scope + R"("")", [&field](const Document& document) {
              return std::ranges::count(document[field.name].strings, "") > 0;
            }};
  }
  if (random_.OneIn(4)) return DrawPhrase(scope, fields);
  const std::string word = DrawWord(random_), folded = Folded(word);
  if (random_.OneIn(3)) {
    const Pattern pattern = DrawPattern(folded);
    return ForAnySentence(scope + pattern.text, fields,
                          [pattern](const Field& /*field*/, const Words& sentence) {
                            return std::ranges::any_of(sentence, pattern.matches);
                          });
  }
  kinds_.emplace_back("word");
  return ForAnySentence(scope + Escaped(word), fields,
                        [folded, is_verbatim = is_verbatim_](const Field& in, const Words& words) {
                          return std::ranges::any_of(words, [&](const std::string& one) {
                            return in.has_stems && !is_verbatim ? StemOf(one) == StemOf(folded)
                                                                : one == folded;
                          });
                        });
}

Clause ClauseGenerator::DrawPhrase(const std::string& scope,
                                   const std::vector<const Field*>& fields) {
  kinds_.emplace_back("phrase");
  std::string text = Escaped(DrawWord(random_));
  text += " " + Escaped(DrawWord(random_));
  return ForAnySentence(fmt::format(R"({}"{}")", scope, text), fields,
                        [phrase = WordsOf(text)](const Field& /*field*/, const Words& sentence) {
                          return !phrase.empty() &&
                                 std::search(sentence.begin(), sentence.end(), phrase.begin(),
                                             phrase.end()) != sentence.end();
                        });
}

Clause ClauseGenerator::DrawRadius(const Field& field) {
  // No two places have nearly one of these distances.
  constexpr std::pair<const char*, double> kRadii[] = {
      {"10 m", 10}, {"10000 ft", 3048}, {"40 km", 40e3}, {"300 mi", 482'803}, {"7000 km", 7000e3}};
  kinds_.emplace_back("radius");
  const Numbers center = DrawPlace(random_);
  const auto radius = OneOf(random_, kRadii);
  return ForAnyPoint(
      field, fmt::format("{} {}", fmt::join(center, " "), radius.first),
      [=](const Numbers& place) { return MetersBetween(center, place) <= radius.second; });
}

Clause ClauseGenerator::DrawVectorRange(const Field& field) {
  kinds_.emplace_back("vector_range");
  const Numbers center = DrawVector(random_, DimensionsOf(field.name));
  const double typical = DistanceOf(field, center, DrawVector(random_, center.size()));
  // The radius lies halfway between two possible distances of L2 and IP.
  const double radius = (std::floor(std::abs(typical) * 4096) + 0.5) / 4096;
  return ForAnyPoint(
      field, fmt::format("VECTOR_RANGE {} {}", radius, AddParameter(BlobOf(center))),
      [=, &field](const Numbers& vector) { return DistanceOf(field, center, vector) <= radius; });
}

}  // namespace beachdb::search_model
