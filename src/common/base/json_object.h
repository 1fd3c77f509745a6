// Writes one JSON object, field by field, in the order of the calls:
//
//   JsonObject().Add("job", job).Add("detail", detail).Text()
//
// By hand, because no allocation that fails and no byte of a key or of a path may end in anything
// but std::bad_alloc or a string. Bytes are no Unicode, so there are two ways for them:
//
//   Add     to be read by people: text stands as it is, every other byte as \xNN, and a backslash
//           is doubled, always
//   Bytes   to be read back: text as a JSON string, anything else as base64 under NAME_base64
//
// Names are plain words. Thread safety: none.
#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

namespace beachdb {

class JsonObject {
 public:
  template <typename Value>
  requires std::is_arithmetic_v<Value> JsonObject& Add(std::string_view name, Value value) {
    if constexpr (std::same_as<Value, bool>) {
      return Raw(name, value ? "true" : "false");
    } else if constexpr (std::integral<Value>) {
      return Raw(name, std::to_string(value));
    } else {
      return Raw(name, Shortest(value));
    }
  }
  JsonObject& Add(std::string_view name, std::string_view bytes);
  JsonObject& Add(std::string_view name, const std::vector<std::uint64_t>& numbers);
  JsonObject& Bytes(std::string_view name, std::string_view bytes);
  // As Bytes does it with what is no text.
  JsonObject& Base64(std::string_view name, std::string_view bytes);
  // `json` is a JSON value already.
  JsonObject& Raw(std::string_view name, std::string_view json);

  std::string Text() const { return text_.empty() ? "{}" : text_ + '}'; }

 private:
  // The fewest digits that read back as the same number.
  static std::string Shortest(double value);

  std::string text_;
};

// `bytes` as a JSON string, escaped as by Add.
std::string JsonText(std::string_view bytes);
// `text` as a JSON string that means the same. REQUIRES: IsUtf8(text).
std::string JsonQuote(std::string_view text);
// "[a,b]" of values that are JSON already.
std::string JsonArray(const std::vector<std::string>& values);

}  // namespace beachdb
