#include "search/query/field_clauses.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "search/analyzer.h"
#include "search/source.h"

namespace beachdb::search {
namespace {

constexpr double kNoBound = std::numeric_limits<double>::infinity();

struct RangeBound {
  double number = 0;
  bool is_exclusive = false;
};

// A field with NOINDEX matches nothing, as in Redis.
Clause UnlessUnindexed(const Field& field, Clause clause) {
  return field.is_indexed ? std::move(clause) : Clause{clause::Or{}};
}

Clause RangeBetween(const Schema& schema, FieldNumber field, RangeBound min, RangeBound max) {
  if ((min.is_exclusive && min.number == kNoBound) || (max.is_exclusive && max.number == -kNoBound))
    return {clause::Or{}};
  const clause::Range range{field,
                            min.is_exclusive ? std::nextafter(min.number, kNoBound) : min.number,
                            max.is_exclusive ? std::nextafter(max.number, -kNoBound) : max.number};
  return UnlessUnindexed(schema.fields[field], {range});
}

Result<RangeBound> TakeRangeBound(QueryText& text) {
  text.Take(",");
  const bool is_exclusive = text.Take("(");
  ASSIGN_OR_RETURN(const double number, text.TakeNumber());
  return RangeBound{number, is_exclusive};
}

Result<Clause> ParseNumericRange(QueryText& text, FieldNumber field) {
  ASSIGN_OR_RETURN(const RangeBound min, TakeRangeBound(text));
  RangeBound max = min;
  if (min.is_exclusive || !text.Take("]")) {
    ASSIGN_OR_RETURN(max, TakeRangeBound(text));
    RETURN_IF_ERROR(text.Expect("]"));
  }
  return RangeBetween(text.schema(), field, min, max);
}

// The numbers are the longitude, the latitude and the radius.
Result<Clause> RadiusAround(const Schema& schema, FieldNumber field,
                            const std::array<double, 3>& numbers, std::string_view unit) {
  constexpr std::pair<std::string_view, double> kUnits[] = {
      {"m", 1}, {"km", 1000}, {"mi", 1609.34}, {"ft", 0.3048}};
  const auto [longitude, latitude, radius] = numbers;
  if (std::abs(longitude) > 180 || std::abs(latitude) > 90 || radius < 0) {
    return InvalidQuery(
        "Invalid GeoFilter: the longitude must be within 180 degrees of 0, the latitude within 90, "
        "and the radius must not be negative");
  }
  for (const auto& [name, meters] : kUnits) {
    if (!protocol::Is(unit, name)) continue;
    return UnlessUnindexed(schema.fields[field],
                           {clause::Radius{field, longitude, latitude, radius * meters}});
  }
  return InvalidQuery(
      fmt::format("Invalid GeoFilter unit `{}`: use m, km, mi or ft", EscapeBytes(unit)));
}

Result<Clause> ParseGeoRadius(QueryText& text, FieldNumber field) {
  std::array<double, 3> numbers = {};
  for (double& number : numbers) {
    ASSIGN_OR_RETURN(number, text.TakeNumber());
  }
  ASSIGN_OR_RETURN(const std::string unit, text.TakeArgument());
  RETURN_IF_ERROR(text.Expect("]"));
  return RadiusAround(text.schema(), field, numbers, unit);
}

Result<Clause> ParseVectorRange(QueryText& text, FieldNumber field) {
  RETURN_IF_ERROR(text.RequireDialect2("VECTOR_RANGE"));
  ASSIGN_OR_RETURN(const std::string keyword, text.TakeArgument());
  if (!protocol::Is(keyword, "vector_range")) return text.SyntaxError("expected VECTOR_RANGE");
  ASSIGN_OR_RETURN(const double radius, text.TakeNumber());
  if (radius < 0) return InvalidQuery("the radius of VECTOR_RANGE must not be negative");
  ASSIGN_OR_RETURN(const std::string_view blob, text.TakeBlob());
  RETURN_IF_ERROR(text.Expect("]"));
  return Clause{clause::VectorRange{{field, blob, std::nullopt}, radius}};
}

// Returns whether the next word of a tag is a parameter. After the first word, a `$` is an ordinary
// byte unless PARAMS has the name, as in `{costs $5}`.
bool AtLaterParameter(QueryText& text) {
  const std::string_view before = text.rest();
  if (text.options().dialect != 2 || !before.starts_with('$')) return false;
  text.rest().remove_prefix(1);
  const bool is_known = text.options().parameters.contains(text.TakeWord());
  text.rest() = before;
  return is_known;
}

// Takes a tag without quotes. Each of its words may be a parameter.
Result<std::string> TakeBareTag(QueryText& text) {
  constexpr std::string_view kEndsOfTag = "|{}*";
  std::string_view& rest = text.rest();
  std::string tag;
  std::optional<std::size_t> size;  // without the trailing spaces
  bool follows_space = false;
  while (!rest.empty() && kEndsOfTag.find(rest.front()) == std::string::npos) {
    if (size ? follows_space && AtLaterParameter(text) : rest.starts_with('$')) {
      ASSIGN_OR_RETURN(const std::string word, text.TakeLiteralParameter());
      size = tag.append(word).size();
      if (rest.empty() || !IsQuerySpace(rest.front())) break;
      continue;
    }
    follows_space = IsQuerySpace(rest.front());
    if (StartsWithEscape(rest)) rest.remove_prefix(1);
    tag += rest.front();
    rest.remove_prefix(1);
    if (!follows_space) size = tag.size();
  }
  if (!size) return text.SyntaxError("expected a tag");
  tag.resize(*size);
  return tag;
}

Result<std::string> TakeTagValue(QueryText& text) {
  text.Take("");
  const std::string_view rest = text.rest();
  if (rest.starts_with('"') || (rest.starts_with('\'') && text.options().dialect == 2)) {
    ASSIGN_OR_RETURN(const std::string_view quoted, text.TakeQuoted());
    return WithoutEscapes(quoted);
  }
  return TakeBareTag(text);
}

Result<Clause> ParseOneTag(QueryText& text, FieldNumber number) {
  const Field& field = text.schema().fields[number];
  const auto fold = [&](const std::string& tag) {
    return field.is_case_sensitive ? tag : LowerCase(tag);
  };
  RETURN_IF_ERROR(text.CountTag());
  const bool has_any_start = text.Take("*");
  if (!has_any_start && text.options().dialect == 2 && text.rest().starts_with("w'")) {
    ASSIGN_OR_RETURN(const std::string glob, TakeWildcard(text));
    return Clause{clause::Pattern{{number}, clause::Glob{fold(glob)}}};
  }
  const bool is_parameter = text.rest().starts_with('$');
  ASSIGN_OR_RETURN(const std::string tag, TakeTagValue(text));
  const bool has_any_end = text.Take("*");
  if (has_any_start || has_any_end) {
    clause::Glob glob{(has_any_start ? "*" : "") + EscapeGlob(fold(tag)) +
                      (has_any_end ? "*" : "")};
    return Clause{clause::Pattern{{number}, std::move(glob)}};
  }
  // A parameter may hold a user's input, so an empty one only matches nothing.
  if (tag.empty() && !is_parameter && !field.indexes_empty) return EmptyIsNotIndexed();
  return Clause{clause::Tag{number, fold(tag)}};
}

Result<FieldNumber> TakeFilterField(Words& rest, const Schema& schema, std::string_view option,
                                    FieldType type) {
  ASSIGN_OR_RETURN(const std::string_view name, TakeValue(rest, option));
  const std::optional<FieldNumber> field = schema.FindField(name);
  if (!field)
    return InvalidQuery(fmt::format("Unknown field `{}` in {}", EscapeBytes(name), option));
  RETURN_IF_ERROR(RequireFieldType(schema.fields[*field], type));
  return *field;
}

Result<RangeBound> TakeFilterBound(Words& rest, std::string_view option) {
  ASSIGN_OR_RETURN(const std::string_view text, TakeValue(rest, option));
  const bool is_exclusive = text.starts_with('(');
  if (const std::optional<double> number = ParseFieldNumber(text.substr(is_exclusive ? 1 : 0)))
    return RangeBound{*number, is_exclusive};
  return InvalidQuery(fmt::format("{} needs a number, not `{}`", option, EscapeBytes(text)));
}

}  // namespace

Result<Clause> ParseTags(QueryText& text, FieldNumber field) {
  const Field& definition = text.schema().fields[field];
  RETURN_IF_ERROR(RequireFieldType(definition, FieldType::kTag));
  std::vector<Clause> tags;
  clause::TagList plain;
  do {
    ASSIGN_OR_RETURN(Clause one, ParseOneTag(text, field));
    if (auto* const tag = std::get_if<clause::Tag>(&one.is)) {
      plain.tags.push_back(std::move(tag->tag));
    } else {
      RETURN_IF_ERROR(text.CountClause(1));
      tags.push_back(std::move(one));
    }
  } while (text.Take("|"));
  RETURN_IF_ERROR(text.Expect("}"));
  if (plain.tags.size() > kShortTagListMax) {
    RETURN_IF_ERROR(text.CountClause(1));
    std::ranges::sort(plain.tags);
    tags.push_back({clause::Pattern{{field}, std::move(plain)}});
  } else {
    for (std::string& tag : plain.tags) {
      RETURN_IF_ERROR(text.CountClause(1));
      tags.push_back({clause::Tag{field, std::move(tag)}});
    }
  }
  return UnlessUnindexed(
      definition, tags.size() == 1 ? std::move(tags.front()) : Clause{clause::Or{std::move(tags)}});
}

Result<Clause> ParseBrackets(QueryText& text, FieldNumber field) {
  RETURN_IF_ERROR(text.CountClause(1));
  const Field& definition = text.schema().fields[field];
  if (definition.type == FieldType::kGeo) return ParseGeoRadius(text, field);
  if (definition.type == FieldType::kVector) return ParseVectorRange(text, field);
  RETURN_IF_ERROR(RequireFieldType(definition, FieldType::kNumeric));
  return ParseNumericRange(text, field);
}

Result<Clause> ParseComparison(QueryText& text, FieldNumber field) {
  for (const std::string_view sign : {"==", "!=", "<=", ">=", "<", ">"}) {
    if (!text.Take(sign)) continue;
    RETURN_IF_ERROR(text.RequireDialect2("a comparison"));
    RETURN_IF_ERROR(RequireFieldType(text.schema().fields[field], FieldType::kNumeric));
    RETURN_IF_ERROR(text.CountClause(1));
    ASSIGN_OR_RETURN(const double number, text.TakeNumber());
    const RangeBound bound{number, sign.size() == 1};
    Clause range =
        RangeBetween(text.schema(), field, sign[0] == '<' ? RangeBound{-kNoBound} : bound,
                     sign[0] == '>' ? RangeBound{kNoBound} : bound);
    return sign == "!=" ? Clause{clause::Not{{std::move(range)}}} : range;
  }
  return text.SyntaxError("expected `:` or a comparison after the field");
}

Result<Clause> ParseMissing(QueryText& text) {
  RETURN_IF_ERROR(text.RequireDialect2("ismissing"));
  RETURN_IF_ERROR(text.CountClause(1));
  RETURN_IF_ERROR(text.Expect("@"));
  ASSIGN_OR_RETURN(const FieldNumber field, text.TakeField());
  RETURN_IF_ERROR(text.Expect(")"));
  if (text.schema().fields[field].indexes_missing) return Clause{clause::Missing{field}};
  return InvalidQuery(
      fmt::format("'ismissing' requires field '{}' to be defined with "
                  "'INDEXMISSING'",
                  EscapeBytes(text.schema().fields[field].name)));
}

Result<Clause> TakeNumericFilter(Words& rest, const Schema& schema) {
  ASSIGN_OR_RETURN(const FieldNumber field,
                   TakeFilterField(rest, schema, "FILTER", FieldType::kNumeric));
  ASSIGN_OR_RETURN(const RangeBound min, TakeFilterBound(rest, "FILTER"));
  ASSIGN_OR_RETURN(const RangeBound max, TakeFilterBound(rest, "FILTER"));
  return RangeBetween(schema, field, min, max);
}

Result<Clause> TakeGeoFilter(Words& rest, const Schema& schema) {
  ASSIGN_OR_RETURN(const FieldNumber field,
                   TakeFilterField(rest, schema, "GEOFILTER", FieldType::kGeo));
  std::array<double, 3> numbers = {};
  for (double& number : numbers) {
    ASSIGN_OR_RETURN(const RangeBound bound, TakeFilterBound(rest, "GEOFILTER"));
    number = bound.number;
  }
  ASSIGN_OR_RETURN(const std::string_view unit, TakeValue(rest, "GEOFILTER"));
  return RadiusAround(schema, field, numbers, unit);
}

Status RequireFieldType(const Field& field, FieldType type) {
  if (field.type == type) return field.RequireBuilt();
  return InvalidQuery(fmt::format("Syntax error: expected a {} field, but `{}` is a {} field",
                                  NameOf(type), EscapeBytes(field.name), NameOf(field.type)));
}

Error EmptyIsNotIndexed() {
  return InvalidQuery(
      "Use `INDEXEMPTY` in field creation in order to index and query for empty strings");
}

std::string EscapeGlob(std::string_view literal) {
  std::string glob;
  for (const char byte : literal) {
    if (byte == '*' || byte == '?' || byte == '[' || byte == '\\') glob += '\\';
    glob += byte;
  }
  return glob;
}

Result<std::string> TakeWildcard(QueryText& text) {
  RETURN_IF_ERROR(text.Expect("w"));
  std::string_view pattern;
  if (text.rest().starts_with("'$")) {
    RETURN_IF_ERROR(text.Expect("'"));
    ASSIGN_OR_RETURN(pattern, text.TakeParameter());
    RETURN_IF_ERROR(text.Expect("'"));
  } else {
    ASSIGN_OR_RETURN(pattern, text.TakeQuoted());
  }
  std::string glob;
  for (; !pattern.empty(); pattern.remove_prefix(1)) {
    if (pattern.front() == '*' || pattern.front() == '?') {
      glob += pattern.front();
      continue;
    }
    if (pattern.front() == '\\' && pattern.size() > 1) pattern.remove_prefix(1);
    glob += EscapeGlob(pattern.substr(0, 1));
  }
  return glob;
}

}  // namespace beachdb::search
