#include "search/source.h"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/strings.h"
#include "base/try.h"
#include "json/select.h"
#include "json/value.h"
#include "search/geo_point.h"
#include "types/hash/hash_expiry.h"
#include "types/json/document.h"

namespace beachdb::search {
namespace {

Error Unsuitable(std::string why) { return {Code::kInvalidArgument, std::move(why)}; }

Status AddPosition(std::string_view text, std::vector<double>& numbers) {
  const std::optional<GeoPoint> point = GeoPoint::Parse(text);
  if (!point) {
    return Unsuitable(fmt::format("Invalid geo string '{}': expected longitude,latitude on the map",
                                  EscapeBytes(text)));
  }
  numbers.insert(numbers.end(), {point->longitude, point->latitude});
  return OkStatus();
}

Error WrongJsonType(const Field& field, std::string_view value) {
  return Unsuitable(fmt::format("Invalid JSON type: a {} field cannot hold the {} {}",
                                NameOf(field.type), json::TypeName(value), EscapeBytes(value)));
}

}  // namespace

std::optional<double> ParseFieldNumber(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  const std::optional<double> number = ParseNumber<double>(text);
  return number && !std::isnan(*number) ? number : std::nullopt;
}

Result<bool> Source::Open(std::string_view key) {
  memory_.BeginDocument();
  hash_.reset();
  ASSIGN_OR_RETURN(std::optional<types::Record> stored, store_.Find(key));
  const types::Type type = schema_.is_on_json ? types::Type::kJson : types::Type::kHash;
  if (!stored || !stored->is_metadata || types::TypeOfMetadata(stored->value) != type) return false;
  stored->key = stored_key_ = stored->key;
  expires_at_ms_ = stored->expires_at_ms;
  const std::uint64_t fields_end_ms = types::ExpiryOfHash(stored->value).all_fields_ms;
  if (fields_end_ms != 0 && (expires_at_ms_ == 0 || fields_end_ms < expires_at_ms_))
    expires_at_ms_ = fields_end_ms;
  ASSIGN_OR_RETURN(types::Collection collection,
                   types::Collection::Open(store_.records(), *stored));
  if (schema_.is_on_json) {
    ASSIGN_OR_RETURN(json_, types::ReadDocument(document_.emplace(std::move(collection)), buffer_));
    return true;
  }
  types::FieldClock clock;
  if (expired_ == ExpiredFields::kHide)
    clock = {store_.now_ms(), [this](std::uint64_t ms) { store_.HasExpired(ms); }};
  ASSIGN_OR_RETURN(hash_, types::Hash::Open(std::move(collection), std::move(clock)));
  return true;
}

Result<FieldValues> Source::ValuesOf(const Field& field) {
  Result<FieldValues> values = schema_.is_on_json ? ValuesInJson(field) : ValuesInHash(field);
  if (values.ok() || values.error().code() != Code::kInvalidArgument) return values;
  return Unsuitable(
      fmt::format("field `{}`: {}", EscapeBytes(field.name), values.error().message()));
}

Result<FieldValues> Source::ValuesInHash(const Field& field) {
  FieldValues values;
  ASSIGN_OR_RETURN(values.is_present, hash_->Get(field.identifier, buffer_));
  if (!values.is_present) return values;
  if (const types::TtlSummary& ttls = hash_->ttls(); ttls.count != 0 && !ttls.is_held) {
    ASSIGN_OR_RETURN(const std::optional<types::FieldTtl> ttl, hash_->TtlOf(field.identifier));
    if (ttl) values.expires_at_ms = ttl->expires_at_ms;
  }
  if (field.type == FieldType::kNumeric) {
    const std::optional<double> number = ParseFieldNumber(buffer_);
    if (!number)
      return Unsuitable(fmt::format("Invalid numeric value: '{}'", EscapeBytes(buffer_)));
    values.numbers = {*number};
  } else if (field.type == FieldType::kGeo) {
    RETURN_IF_ERROR(AddPosition(buffer_, values.numbers));
  } else if (field.type == FieldType::kVector) {
    RETURN_IF_ERROR(memory_.Hold(field.vector.dimensions * sizeof(double)));
    ASSIGN_OR_RETURN(values.vectors.emplace_back(), DecodeVector(field.vector, buffer_));
  } else {
    RETURN_IF_ERROR(memory_.Hold(buffer_.size()));
    values.strings = {buffer_};
  }
  return values;
}

// A match may be a value or an array of values. A vector is itself an array.
Result<FieldValues> Source::ValuesInJson(const Field& field) {
  ASSIGN_OR_RETURN(const std::vector<json::Match> matches,
                   json::Select(*field.path, json_, memory_));
  FieldValues values;
  values.is_present = !matches.empty();
  for (const json::Match& match : matches) {
    RETURN_IF_ERROR(memory_.Spend(match.value.size()));
    const bool is_list = field.type == FieldType::kVector ? match.value.starts_with("[[")
                                                          : match.value.starts_with('[');
    if (!is_list) {
      RETURN_IF_ERROR(AddJsonValue(field, match.value, values));
      continue;
    }
    for (const json::Item& item : json::Items(match.value))
      RETURN_IF_ERROR(AddJsonValue(field, item.value, values));
  }
  return values;
}

Status Source::AddJsonValue(const Field& field, std::string_view value, FieldValues& values) {
  using enum json::Kind;
  const json::Kind kind = json::KindOf(value);
  RETURN_IF_ERROR(memory_.Spend(4 * json::kValueWork + value.size()));
  if (kind == kNull) return OkStatus();
  if (field.type == FieldType::kVector) {
    return kind == kArray ? AddJsonVector(field, value, values) : WrongJsonType(field, value);
  }
  RETURN_IF_ERROR(memory_.Hold(2 * sizeof(std::string) + value.size()));
  if (field.type == FieldType::kNumeric && kind == kNumber) {
    values.numbers.push_back(json::ToDouble(value));
  } else if (field.type == FieldType::kTag && kind == kBoolean) {
    values.strings.emplace_back(value);
  } else if (field.type == FieldType::kNumeric || kind != kString) {
    return WrongJsonType(field, value);
  } else if (field.type == FieldType::kGeo) {
    return AddPosition(json::Unquote(value), values.numbers);
  } else {
    values.strings.push_back(json::Unquote(value));
  }
  return OkStatus();
}

Status Source::AddJsonVector(const Field& field, std::string_view array, FieldValues& values) {
  const std::size_t dimensions = field.vector.dimensions;
  RETURN_IF_ERROR(memory_.Spend(4 * json::kValueWork * dimensions));
  RETURN_IF_ERROR(memory_.Hold(2 * sizeof(Vector) + dimensions * sizeof(double)));
  std::vector<double> numbers;
  numbers.reserve(dimensions);
  for (const json::Item& item : json::Items(array)) {
    if (json::KindOf(item.value) != json::Kind::kNumber) return WrongJsonType(field, item.value);
    if (numbers.size() == dimensions)
      return Unsuitable(fmt::format("the vector has more than {} elements", dimensions));
    numbers.push_back(json::ToDouble(item.value));
  }
  ASSIGN_OR_RETURN(values.vectors.emplace_back(), RoundVector(field.vector, std::move(numbers)));
  return OkStatus();
}

}  // namespace beachdb::search
