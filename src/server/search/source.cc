#include "search/source.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "types/hash/hash_expiry.h"

namespace beachdb::search {
namespace {

Error Unsuitable(std::string why) { return {Code::kInvalidArgument, std::move(why)}; }

std::optional<double> ParseFieldNumber(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  double number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  if (error != std::errc() || end != text.end() || std::isnan(number)) return std::nullopt;
  return number;
}

// Parses "longitude,latitude". Redis also accepts a space between the numbers.
Status AddPosition(std::string_view text, std::vector<double>& numbers) {
  constexpr double kLongitudeMax = 180, kLatitudeMax = 85.05112878;
  const std::size_t gap = std::min(text.find_first_of(", "), text.size());
  const std::size_t second = std::min(text.find_first_not_of(' ', gap + 1), text.size());
  const std::optional<double> longitude = ParseFieldNumber(text.substr(0, gap));
  const std::optional<double> latitude = ParseFieldNumber(text.substr(second));
  if (!longitude || !latitude || std::abs(*longitude) > kLongitudeMax ||
      std::abs(*latitude) > kLatitudeMax) {
    return Unsuitable(fmt::format("Invalid geo string '{}': expected longitude,latitude on the map",
                                  EscapeBytes(text)));
  }
  numbers.insert(numbers.end(), {*longitude, *latitude});
  return OkStatus();
}

}  // namespace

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
  if (schema_.is_on_json) return Error(Code::kNotSupported, "ERR indexes cannot read JSON");
  types::FieldClock clock;
  if (expired_ == ExpiredFields::kHide)
    clock = {store_.now_ms(), [this](std::uint64_t ms) { store_.HasExpired(ms); }};
  ASSIGN_OR_RETURN(hash_, types::Hash::Open(std::move(collection), std::move(clock)));
  return true;
}

Result<FieldValues> Source::ValuesOf(const Field& field) {
  Result<FieldValues> values = ValuesInHash(field);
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

}  // namespace beachdb::search
