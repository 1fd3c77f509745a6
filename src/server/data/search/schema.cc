#include "search/schema.h"

#include <algorithm>
#include <cmath>
#include <initializer_list>
#include <unordered_set>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "json/path.h"
#include "protocol/words.h"
#include "search/analyzer.h"
#include "search/vector/codes.h"

namespace beachdb::search {
namespace {

constexpr std::string_view kFieldTypeNames[] = {"TAG", "NUMERIC", "TEXT", "GEO", "VECTOR"};
constexpr std::string_view kElementTypeNames[] = {"FLOAT32",  "FLOAT64", "FLOAT16",
                                                  "BFLOAT16", "INT8",    "UINT8"};
constexpr std::string_view kMetricNames[] = {"L2", "IP", "COSINE"};
constexpr std::string_view kAlgorithmNames[] = {"FLAT", "HNSW"};
constexpr std::string_view kGraphParameters[] = {"INITIAL_CAP",     "BLOCK_SIZE", "M",
                                                 "EF_CONSTRUCTION", "EF_RUNTIME", "EPSILON"};
// These options save memory in Redis, and change nothing here.
constexpr std::string_view kReportedOptions[] = {"MAXTEXTFIELDS", "NOOFFSETS", "NOHL", "NOFIELDS",
                                                 "NOFREQS"};
constexpr std::string_view kRefusedOptions[] = {"FILTER",         "TEMPORARY",   "SKIPINITIALSCAN",
                                                "LANGUAGE_FIELD", "SCORE_FIELD", "PAYLOAD_FIELD",
                                                "INDEXALL"};

Error InvalidSchema(std::string why) { return {Code::kInvalidArgument, std::move(why)}; }

bool IsSameWord(std::string_view a, std::string_view b) {
  return a.size() == b.size() && protocol::Lower(a) == protocol::Lower(b);
}

// The search of Redis reads `$name` as `$.name`, whereas its JSON commands read `$['$name']`.
bool LacksFirstDot(std::string_view path) {
  return path.starts_with('$') && json::IsLegacyPath(path);
}

class SchemaParser {
 public:
  explicit SchemaParser(std::span<const std::string_view> arguments) : rest_(arguments) {}

  Result<Schema> Parse(IndexFormat format) && {
    schema_.format = format;
    schema_.arguments.assign(rest_.begin(), rest_.end());
    while (!Take("schema")) RETURN_IF_ERROR(ParseIndexOption());
    if (schema_.prefixes.empty()) schema_.prefixes.emplace_back();
    if (rest_.empty()) return InvalidSchema("Fields arguments are missing after SCHEMA");
    while (!rest_.empty()) {
      if (schema_.fields.size() == Schema::kFieldsMax)
        return InvalidSchema(fmt::format("Schema is limited to {} fields", Schema::kFieldsMax));
      RETURN_IF_ERROR(ParseField(schema_.fields.emplace_back()));
    }
    return std::move(schema_);
  }

 private:
  bool Take(std::string_view lower) {
    if (rest_.empty() || !protocol::Is(rest_.front(), lower)) return false;
    rest_ = rest_.subspan(1);
    return true;
  }
  // Consumes one of the names, and returns its index.
  std::optional<std::size_t> TakeOneOf(std::span<const std::string_view> names) {
    for (std::size_t i = 0; i < names.size() && !rest_.empty(); ++i) {
      if (!IsSameWord(rest_.front(), names[i])) continue;
      rest_ = rest_.subspan(1);
      return i;
    }
    return std::nullopt;
  }
  // Works like TakeOneOf, but any other word is an error.
  Result<std::size_t> ChoiceFor(std::string_view option, std::span<const std::string_view> names) {
    if (const std::optional<std::size_t> chosen = TakeOneOf(names)) return *chosen;
    ASSIGN_OR_RETURN(const std::string_view word, ValueOf(option));
    return InvalidSchema(fmt::format("{} '{}' is not supported: use one of {}", option,
                                     EscapeBytes(word), fmt::join(names, ", ")));
  }
  Result<std::string_view> ValueOf(std::string_view option) {
    if (rest_.empty()) return InvalidSchema(fmt::format("a value for {} is missing", option));
    return std::exchange(rest_, rest_.subspan(1)).front();
  }
  Result<double> NumberOf(std::string_view option, double min, double max) {
    ASSIGN_OR_RETURN(const std::string_view text, ValueOf(option));
    const std::optional<long double> number = protocol::ParseFloat(text);
    if (number && *number >= min && *number <= max) return static_cast<double>(*number);
    return InvalidSchema(fmt::format("{} must be a number from {} to {}, not '{}'", option, min,
                                     max, EscapeBytes(text)));
  }
  // Consumes a count, and that many words.
  Result<std::span<const std::string_view>> ListOf(std::string_view option) {
    ASSIGN_OR_RETURN(const std::string_view text, ValueOf(option));
    const std::int64_t count = protocol::ParseInteger(text).value_or(-1);
    if (count < 0 || static_cast<std::size_t>(count) > rest_.size()) {
      return InvalidSchema(fmt::format("{} needs the number of the arguments that follow, not '{}'",
                                       option, EscapeBytes(text)));
    }
    return std::exchange(rest_, rest_.subspan(count)).first(count);
  }

  Status ParseIndexOption() {
    static constexpr std::string_view kKeyTypes[] = {"HASH", "JSON"};
    if (rest_.empty()) return InvalidSchema("No schema found: name the fields after SCHEMA");
    if (Take("on")) {
      ASSIGN_OR_RETURN(const std::size_t type, ChoiceFor("ON", kKeyTypes));
      schema_.is_on_json = type == 1;
    } else if (Take("prefix")) {
      ASSIGN_OR_RETURN(const auto prefixes, ListOf("PREFIX"));
      schema_.prefixes.assign(prefixes.begin(), prefixes.end());
    } else if (Take("stopwords")) {
      ASSIGN_OR_RETURN(const auto words, ListOf("STOPWORDS"));
      std::vector<std::string>& stored = schema_.stop_words.emplace();
      for (const std::string_view word : words)
        stored.push_back(StoredCase(schema_.format, LowerCase(word)));
      std::ranges::sort(stored);
    } else if (Take("language")) {
      ASSIGN_OR_RETURN(const std::string_view language, ValueOf("LANGUAGE"));
      schema_.language = protocol::Lower(language);
      if (!HasStemmer(schema_.language))
        return InvalidSchema(fmt::format("LANGUAGE '{}' is not supported", EscapeBytes(language)));
    } else if (Take("score")) {
      ASSIGN_OR_RETURN(schema_.default_score, NumberOf("SCORE", 0, 1));
    } else if (const std::optional<std::size_t> option = TakeOneOf(kReportedOptions)) {
      schema_.options.emplace_back(kReportedOptions[*option]);
    } else if (const std::optional<std::size_t> refused = TakeOneOf(kRefusedOptions)) {
      return InvalidSchema(
          fmt::format("the option {} is not supported: omit it", kRefusedOptions[*refused]));
    } else {
      return InvalidSchema(fmt::format("Unknown argument `{}`", EscapeBytes(rest_.front())));
    }
    return OkStatus();
  }

  Status ParseField(Field& field) {
    ASSIGN_OR_RETURN(std::string_view name, ValueOf("a field"));
    field.identifier = name;
    if (Take("as")) {
      ASSIGN_OR_RETURN(name, ValueOf("AS"));
    }
    field.name = name;
    if (!names_.insert(name).second)
      return InvalidSchema(fmt::format("Duplicate field in schema - {}", EscapeBytes(name)));
    const Status parsed = ParseFieldDetails(field);
    if (parsed.ok()) return OkStatus();
    return InvalidSchema(
        fmt::format("field `{}`: {}", EscapeBytes(name), parsed.error().message()));
  }

  Status ParseFieldDetails(Field& field) {
    if (schema_.is_on_json) {
      ASSIGN_OR_RETURN(json::Path path, schema_.ParsePath(field.identifier));
      field.path = std::make_shared<const json::Path>(std::move(path));
    }
    ASSIGN_OR_RETURN(const std::size_t type, ChoiceFor("the type", kFieldTypeNames));
    field.type = static_cast<FieldType>(type);
    if (field.type == FieldType::kTag && !schema_.is_on_json) field.separator = ',';
    if (field.type == FieldType::kVector) RETURN_IF_ERROR(ParseVector(field));
    for (bool has_more = true; has_more;) {
      ASSIGN_OR_RETURN(has_more, ParseFieldOption(field));
    }
    if (field.indexes_missing && !field.is_indexed)
      return InvalidSchema("NOINDEX and INDEXMISSING exclude each other");
    // Redis never normalizes numbers, JSON values or case-sensitive tags.
    if (field.is_sortable &&
        (schema_.is_on_json || field.is_case_sensitive || field.type == FieldType::kNumeric))
      field.is_unnormalized = true;
    return OkStatus();
  }

  // Returns false if the next word is no option of this field, and so begins the next field.
  Result<bool> ParseFieldOption(Field& field) {
    const bool is_tag = field.type == FieldType::kTag, is_text = field.type == FieldType::kText;
    const bool is_vector = field.type == FieldType::kVector;
    const struct {
      std::string_view word;
      bool applies;
      bool Field::*member;
      bool value;
    } kFlags[] = {{"sortable", !is_vector, &Field::is_sortable, true},
                  {"unf", field.is_sortable, &Field::is_unnormalized, true},
                  {"noindex", !is_vector, &Field::is_indexed, false},
                  {"indexmissing", true, &Field::indexes_missing, true},
                  {"indexempty", is_tag || is_text, &Field::indexes_empty, true},
                  {"withsuffixtrie", is_tag || is_text, &Field::has_suffix_trie, true},
                  {"casesensitive", is_tag, &Field::is_case_sensitive, true},
                  {"nostem", is_text, &Field::has_stems, false}};
    for (const auto& flag : kFlags) {
      if (!flag.applies || !Take(flag.word)) continue;
      field.*flag.member = flag.value;
      return true;
    }
    if (is_tag && Take("separator")) {
      ASSIGN_OR_RETURN(const std::string_view separator, ValueOf("SEPARATOR"));
      if (separator.size() != 1) return InvalidSchema("Tag separator must be a single character");
      field.separator = separator.front();
      return true;
    }
    if (is_text && Take("weight")) {
      constexpr double kWeightMax = 1e9;
      ASSIGN_OR_RETURN(field.weight, NumberOf("WEIGHT", 0, kWeightMax));
      return true;
    }
    if (is_text && Take("phonetic")) return InvalidSchema("PHONETIC is not supported: omit it");
    return false;
  }

  Status ParseVector(Field& field) {
    ASSIGN_OR_RETURN(const std::size_t algorithm, ChoiceFor("the algorithm", kAlgorithmNames));
    field.algorithm = kAlgorithmNames[algorithm];
    ASSIGN_OR_RETURN(const auto parameters, ListOf(field.algorithm));
    // No field begins with the name of a parameter and a number.
    const bool is_parameter_left = rest_.size() >= 2 && protocol::ParseFloat(rest_[1]) &&
                                   SchemaParser(rest_).TakeOneOf(kGraphParameters);
    if (parameters.size() % 2 != 0 || is_parameter_left) {
      return InvalidSchema(
          fmt::format("the number after {} must count all names and values of its parameters",
                      field.algorithm));
    }
    return SchemaParser(parameters).ParseVectorParameters(field);
  }

  Status ParseVectorParameters(Field& field) {
    std::optional<std::size_t> type, metric;
    double dimensions = 0;
    while (!rest_.empty()) {
      if (Take("type")) {
        ASSIGN_OR_RETURN(type, ChoiceFor("TYPE", kElementTypeNames));
      } else if (Take("distance_metric")) {
        ASSIGN_OR_RETURN(metric, ChoiceFor("DISTANCE_METRIC", kMetricNames));
      } else if (Take("dim")) {
        ASSIGN_OR_RETURN(dimensions, NumberOf("DIM", 1, VectorFormat::kDimensionsMax));
        if (dimensions != std::floor(dimensions)) return InvalidSchema("DIM must be an integer");
      } else {
        ASSIGN_OR_RETURN(const std::size_t known, ChoiceFor("the parameter", kGraphParameters));
        ASSIGN_OR_RETURN(const double value, NumberOf(kGraphParameters[known], 0, UINT32_MAX));
        field.graph_parameters.emplace_back(kGraphParameters[known], fmt::format("{}", value));
      }
    }
    if (!type || !metric || dimensions == 0)
      return InvalidSchema("Missing mandatory parameter: give TYPE, DIM and DISTANCE_METRIC");
    field.vector = {static_cast<ElementType>(*type), static_cast<std::uint32_t>(dimensions),
                    static_cast<Metric>(*metric)};
    return OkStatus();
  }

  std::span<const std::string_view> rest_;
  Schema schema_;
  std::unordered_set<std::string_view> names_;
};

}  // namespace

std::string_view NameOf(FieldType type) { return kFieldTypeNames[static_cast<std::size_t>(type)]; }

std::string_view NameOf(ElementType type) {
  return kElementTypeNames[static_cast<std::size_t>(type)];
}

std::string_view NameOf(Metric metric) { return kMetricNames[static_cast<std::size_t>(metric)]; }

Status Field::RequireBuilt() const {
  if (is_built) return OkStatus();
  return Error(Code::kBusy, fmt::format("TRYAGAIN the field `{}` is still being indexed; FT.INFO "
                                        "shows the progress",
                                        EscapeBytes(name)));
}

Result<Schema> Schema::Parse(std::span<const std::string_view> arguments, IndexFormat format) {
  std::size_t bytes = 0;
  for (const std::string_view argument : arguments) bytes += argument.size() + 1;
  if (bytes > kBytesMax) {
    return InvalidSchema(fmt::format("the definition of an index may have {}: use several indexes",
                                     FormatBytes(kBytesMax)));
  }
  return SchemaParser(arguments).Parse(format);
}

Result<Schema> Schema::InLatestFormat() const {
  return Parse(std::vector<std::string_view>(arguments.begin(), arguments.end()));
}

bool Schema::IsOutdated() const {
  const auto has_changed = [this](const Field& field) {
    if (is_on_json && LacksFirstDot(field.identifier)) return true;
    if (field.type == FieldType::kVector)
      return field.algorithm == "HNSW" || field.vector.dimensions <= kExactDimensionsMax;
    return field.is_indexed && (field.type == FieldType::kText || field.type == FieldType::kGeo ||
                                (field.type == FieldType::kTag && !field.is_case_sensitive));
  };
  return format < IndexFormat::kLowerCase && std::ranges::any_of(fields, has_changed);
}

Result<json::Path> Schema::ParsePath(std::string_view text) const {
  json::Unmetered meter;  // The parts of a path have a limit.
  if (format == IndexFormat::kFoldedCase || !LacksFirstDot(text))
    return json::Path::Parse(text, meter);
  return json::Path::Parse("$." + std::string(text.substr(1)), meter);
}

bool Schema::Covers(std::string_view key) const {
  return std::ranges::any_of(prefixes,
                             [key](const std::string& prefix) { return key.starts_with(prefix); });
}

std::vector<std::string> Schema::DisjointPrefixes() const {
  std::vector<std::string> sorted = prefixes, disjoint;
  std::ranges::sort(sorted);
  for (std::string& prefix : sorted) {
    if (disjoint.empty() || !prefix.starts_with(disjoint.back()))
      disjoint.push_back(std::move(prefix));
  }
  return disjoint;
}

std::optional<FieldNumber> Schema::FindField(std::string_view name) const {
  const auto found = std::ranges::find(fields, name, &Field::name);
  if (found == fields.end()) return std::nullopt;
  return static_cast<FieldNumber>(found - fields.begin());
}

}  // namespace beachdb::search
