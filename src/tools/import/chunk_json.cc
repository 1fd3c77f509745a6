#include "tools/import/chunk_json.h"

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/base64.h"
#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "base/utf8.h"
#include "tools/import/json_line.h"

namespace beachdb::tools {
namespace {

Error BadChunkLine(std::string_view expected) {
  return {Code::kInvalidArgument, fmt::format("expected {} in a collection", expected)};
}

std::string BytesAsJson(std::string_view bytes) {
  // Escapes can make a string six times as long, which could exceed the limit of a line.
  constexpr std::size_t kTextMax = kRecordLineMax / 8;
  if (bytes.size() <= kTextMax && IsUtf8(bytes)) return JsonQuote(bytes);
  return R"({"base64":")" + Base64Encode(bytes) + "\"}";
}

Result<std::string> Base64OfJson(const nlohmann::json& json) {
  std::optional<std::string> bytes;
  if (json.is_string()) bytes = Base64Decode(json.get_ref<const std::string&>());
  if (!bytes) return BadChunkLine("a string of valid base64");
  return *std::move(bytes);
}

Result<std::string> BytesOfJson(const nlohmann::json& json) {
  if (json.is_string()) return json.get_ref<const std::string&>();
  if (json.is_object() && json.size() == 1 && json.contains("base64"))
    return Base64OfJson(json.front());
  return BadChunkLine(R"(a string or {"base64":"..."} for each key, element and number of a row)");
}

Result<std::string> RowsOfJson(const nlohmann::json& elements) {
  if (!elements.is_array()) return BadChunkLine("an array for \"elements\"");
  std::string rows;
  for (const nlohmann::json& element : elements) {
    std::vector<std::string> words(element.is_array() ? element.size() : 1);
    if (words.empty()) return BadChunkLine("at least one string in each element");
    for (std::size_t i = 0; i < words.size(); ++i) {
      ASSIGN_OR_RETURN(words[i], BytesOfJson(element.is_array() ? element[i] : element));
    }
    types::AppendRow(rows, std::vector<std::string_view>(words.begin(), words.end()));
  }
  return rows;
}

// Parses a JSON object in which no field occurs twice.
Result<nlohmann::json> ParseChunkObject(std::string_view line) {
  constexpr int kDepthMax = 4;
  std::set<std::string> names;
  bool has_repeat = false;
  bool is_too_deep = false;
  const auto look = [&](int depth, nlohmann::json::parse_event_t event, nlohmann::json& what) {
    if (event == nlohmann::json::parse_event_t::object_start && depth > 0) names.erase("base64");
    if (event == nlohmann::json::parse_event_t::key)
      has_repeat = !names.insert(what.get_ref<const std::string&>()).second || has_repeat;
    is_too_deep = is_too_deep || depth > kDepthMax;
    return !is_too_deep;
  };
  // The parser's callback makes each object in an array cost time in proportion to the array, but
  // the arrays of an export are short.
  nlohmann::json object = nlohmann::json::parse(line.begin(), line.end(), look, false);
  if (is_too_deep) return BadChunkLine("elements that are strings or arrays of strings");
  if (!object.is_object()) return BadChunkLine("a complete JSON object in UTF-8");
  if (has_repeat) return BadChunkLine("each field once");
  return object;
}

}  // namespace

std::string RowAsJson(types::Row row) {
  if (row.size() == 1) return BytesAsJson(row[0]);
  std::vector<std::string> words;
  words.reserve(row.size());
  for (const std::string_view word : row) words.push_back(BytesAsJson(word));
  return JsonArray(words);
}

Result<std::string> ToChunkLine(std::string_view key, const types::Chunk& chunk,
                                std::uint64_t expires_at_ms) {
  std::vector<std::string> rows;
  RETURN_IF_ERROR(chunk.VisitRows([&](types::Row row) -> Result<bool> {
    rows.push_back(RowAsJson(row));
    return true;
  }));
  JsonObject json;
  json.Bytes("key", key).Add("type", types::NameOf(chunk.type));
  if (chunk.part != 0) json.Add("part", chunk.part);
  if (chunk.more) json.Add("more", true);
  if (expires_at_ms != 0) json.Add("expires_at_ms", expires_at_ms);
  return json.Raw("elements", JsonArray(rows)).Text();
}

Result<TextRecord> ParseChunkLine(std::string_view line) {
  ASSIGN_OR_RETURN(const nlohmann::json object, ParseChunkObject(line));
  if (object.contains("count")) {
    return Error(Code::kInvalidArgument,
                 "this line only shows a collection, and may omit elements: load the output of "
                 "`beach export`, not that of `beach scan` or `beach get`");
  }
  if (object.count("key") + object.count("key_base64") != 1 || !object.contains("type") ||
      !object.contains("elements"))
    return BadChunkLine(R"(the fields "key", "type" and "elements")");
  TextRecord record;
  types::Chunk chunk;
  std::string rows;
  for (auto field = object.begin(); field != object.end(); ++field) {
    const std::string& name = field.key();
    const bool is_count = field->is_number_unsigned() && field->get<std::uint64_t>() <= INT64_MAX;
    if (IsExpiryField(name)) {
      RETURN_IF_ERROR(ReadExpiryField(name, field->dump(), record));
    } else if (name == "key" || name == "key_base64") {
      ASSIGN_OR_RETURN(record.key, name == "key" ? BytesOfJson(*field) : Base64OfJson(*field));
    } else if (name == "elements") {
      ASSIGN_OR_RETURN(rows, RowsOfJson(*field));
    } else if (name == "type") {
      const std::optional<types::Type> type =
          types::TypeNamed(field->is_string() ? field->get<std::string>() : "");
      if (!type)
        return BadChunkLine("hash, list, set, zset, stream, ReJSON-RL or MBbloom-- for \"type\"");
      chunk.type = *type;
    } else if (name == "part" && is_count) {
      chunk.part = field->get<std::uint64_t>();
    } else if (name == "more" && field->is_boolean()) {
      chunk.more = field->get<bool>();
    } else {
      return Error(Code::kInvalidArgument,
                   fmt::format(R"(the field "{}" of a collection is unknown or has a wrong value: )"
                               R"("part" is a whole number, and "more" is )"
                               "true or false",
                               EscapeBytes(name)));
    }
  }
  chunk.rows = rows;
  if (chunk.type == types::Type::kJson) {
    RETURN_IF_ERROR(chunk.CheckRows());
    RETURN_IF_ERROR(types::CheckDocumentText(chunk.DocumentText()));
  }
  record.value = chunk.Encode();
  return record;
}

}  // namespace beachdb::tools
