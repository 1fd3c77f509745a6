#include "tests/server/search/index_model.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <utility>

#include <nlohmann/json.hpp>

namespace beachdb::search_model {
namespace {

Field DrawField(Random& random, const std::string& name, const Index& index) {
  Field field = {.name = name, .identifier = name, .type = TypeOf(name)};
  const bool is_tag = field.type == Type::kTag, is_text = field.type == Type::kText;
  if (index.is_on_json) {
    const bool selects_elements = (name == "t" || name == "n" || name == "x") && random.OneIn(3);
    field.identifier = "$." + name + (selects_elements ? "[*]" : "");
  }
  if (is_tag && (!index.is_on_json || random.OneIn(2)))
    field.separator = random.OneIn(3) ? ';' : ',';
  if (field.type == Type::kVector) field.metric = OneOf(random, {"L2", "IP", "COSINE"});
  field.is_sortable = field.type != Type::kVector && random.OneIn(3);
  field.is_case_sensitive = is_tag && random.OneIn(3);
  field.has_stems = !is_text || !random.OneIn(3);
  field.indexes_empty = (is_tag || is_text) && random.OneIn(2);
  field.is_unnormalized = field.is_sortable && random.OneIn(3);
  field.is_indexed = field.type == Type::kVector || !random.OneIn(12);
  field.indexes_missing = field.is_indexed && random.OneIn(2);
  if (is_text && random.OneIn(2)) field.weight = random.OneIn(2) ? 0.5 : 4;
  return field;
}

std::optional<double> ParsedNumber(const std::string& text) {
  char* end = nullptr;
  const double number = std::strtod(text.c_str(), &end);
  return !text.empty() && *end == '\0' ? std::optional(number) : std::nullopt;
}

// The three functions that add to a value return false if their input does not suit the field.
bool AddString(const Field& field, const std::string& text, Value& value) {
  value.strings.push_back(text);
  if (field.type == Type::kText && field.is_indexed) value.sentences.push_back(WordsOf(text));
  if (field.type == Type::kTag && field.is_indexed) {
    for (std::string tag : PartsOf(text, field.separator.value_or('\0'))) {
      if (field.separator) {
        tag.erase(0, tag.find_first_not_of(' '));
        tag.erase(tag.find_last_not_of(' ') + 1);
      }
      value.tags.push_back(field.is_case_sensitive ? tag : Folded(tag));
    }
  }
  if (field.type == Type::kTag || field.type == Type::kText) return true;
  Numbers& point = value.points.emplace_back();
  for (const std::string& part : PartsOf(text, ',')) {
    const std::optional<double> number = ParsedNumber(part);
    if (!number) return false;
    point.push_back(*number);
  }
  return point.size() == (field.type == Type::kGeo ? 2u : 1u);
}

bool AddHashValue(const Field& field, const std::string& bytes, Value& value) {
  if (field.type != Type::kVector) return AddString(field, bytes, value);
  std::vector<float> elements(DimensionsOf(field.name));
  if (bytes.size() != elements.size() * sizeof(float)) return false;
  std::memcpy(elements.data(), bytes.data(), bytes.size());
  value.points.emplace_back(elements.begin(), elements.end());
  return true;
}

bool AddJsonValue(const Field& field, const nlohmann::json& json, Value& value) {
  if (json.is_null()) return true;
  if (field.type == Type::kVector) {
    if (!json.is_array() || json.size() != DimensionsOf(field.name)) return false;
    value.points.push_back(json.get<Numbers>());
    return true;
  }
  if (json.is_array())
    return std::ranges::all_of(json, [&](auto& one) { return AddJsonValue(field, one, value); });
  if (field.type == Type::kNumeric) {
    if (json.is_number()) value.points.push_back({json.get<double>()});
    return json.is_number();
  }
  if (json.is_boolean() && field.type == Type::kTag) return AddString(field, json.dump(), value);
  return json.is_string() && AddString(field, json.get<std::string>(), value);
}

}  // namespace

Type TypeOf(const std::string& field) {
  return static_cast<Type>((std::ranges::find(kFieldNames, field) - kFieldNames.begin()) / 2);
}

Words Field::Definition() const {
  constexpr const char* kTypeNames[] = {"TAG", "NUMERIC", "TEXT", "GEO", "VECTOR"};
  Words words = {identifier, "AS", name, kTypeNames[static_cast<int>(type)]};
  if (type == Type::kVector) {
    // With M 1, a cell splits at nine vectors, and a node at five children.
    Append(words, {name == "v" ? "HNSW" : "FLAT", "8", "M", "1", "TYPE", "FLOAT32", "DIM",
                   std::to_string(DimensionsOf(name)), "DISTANCE_METRIC", metric});
  }
  if (separator) Append(words, {"SEPARATOR", std::string(1, *separator)});
  if (is_case_sensitive) words.emplace_back("CASESENSITIVE");
  if (!has_stems) words.emplace_back("NOSTEM");
  if (indexes_empty) words.emplace_back("INDEXEMPTY");
  if (indexes_missing) words.emplace_back("INDEXMISSING");
  if (weight != 1) Append(words, {"WEIGHT", std::to_string(weight)});
  if (is_sortable) words.emplace_back("SORTABLE");
  if (is_unnormalized) words.emplace_back("UNF");
  if (!is_indexed) words.emplace_back("NOINDEX");
  return words;
}

const Value& Document::operator[](const std::string& field) const {
  static const Value kAbsent;
  const auto found = values.find(field);
  return found == values.end() ? kAbsent : found->second;
}

Index Index::Draw(Random& random, std::string name, int database) {
  static const Words kPrefixLists[] = {{}, {"a"}, {"a:"}, {"a", "ab:"}, {"b:", "a:"}, {"a", "c"}};
  Index index = {.name = std::move(name),
                 .database = database,
                 .is_on_json = random.OneIn(2),
                 .prefixes = OneOf(random, kPrefixLists),
                 .score = random.OneIn(3) ? 0.25 : 1};
  Words names = kFieldNames;
  for (std::size_t i = names.size(); i > 1; --i) std::swap(names[i - 1], names[random.Uniform(i)]);
  for (const std::string& field : names) {
    const bool is_later = !index.fields.empty() && random.OneIn(4);
    (is_later ? index.later_fields : index.fields).push_back(DrawField(random, field, index));
  }
  return index;
}

Words Index::CreateCommand() const {
  Words words = {"FT.CREATE", name, "ON", is_on_json ? "JSON" : "HASH"};
  if (!prefixes.empty()) Append(words, {"PREFIX", std::to_string(prefixes.size())});
  Append(words, prefixes);
  if (score != 1) Append(words, {"SCORE", std::to_string(score)});
  words.emplace_back("SCHEMA");
  for (const Field& field : fields) Append(words, field.Definition());
  return words;
}

std::vector<Document> Index::DocumentsIn(const Keys& keys, Counts& counts) const {
  std::vector<Document> documents;
  // `add_field` returns false if the document has an unsuitable value for the field.
  const auto add = [&](const std::string& key, const auto& add_field) {
    const auto covers = [&key](const std::string& prefix) { return key.starts_with(prefix); };
    if (!prefixes.empty() && std::ranges::none_of(prefixes, covers)) return;
    Document document = {.key = key};
    if (std::ranges::all_of(fields, [&](const Field& one) { return add_field(one, document); })) {
      documents.push_back(std::move(document));
    } else {
      ++counts["unsuitable_documents"];
    }
  };
  if (!is_on_json) {
    for (const auto& hash : keys.hashes) {
      add(hash.first, [&hash](const Field& field, Document& document) {
        const auto found = hash.second.find(field.name);
        return found == hash.second.end() ||
               AddHashValue(field, found->second, document.values[field.name]);
      });
    }
    return documents;
  }
  for (const auto& [key, text] : keys.json) {
    const nlohmann::json json = nlohmann::json::parse(text);
    add(key, [&json](const Field& field, Document& document) {
      if (!json.contains(field.name)) return true;
      const nlohmann::json& member = json[field.name];
      if (field.identifier.ends_with("[*]") && (!member.is_array() || member.empty())) return true;
      return AddJsonValue(field, member, document.values[field.name]);
    });
  }
  return documents;
}

}  // namespace beachdb::search_model
