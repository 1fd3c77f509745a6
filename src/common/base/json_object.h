// Builds one JSON object, with the fields in the order of the calls:
//
//   JsonObject().Add("job", job).Add("detail", detail).Text()
//
// This class does not use a JSON library, because it must accept arbitrary bytes in keys and paths,
// and must report a failed allocation only by throwing std::bad_alloc. There are two ways to add
// bytes that may not be valid UTF-8:
//
//   Add     is for people to read. It keeps printable text, writes every other byte as \xNN, and
//           doubles every backslash.
//   Bytes   is for programs to read. It writes valid UTF-8 as a JSON string, and anything else as
//           base64 in a field named NAME_base64.
//
// Field names are not escaped, so they must be plain words. This class is not thread-safe.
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
  // Adds a field that holds `bytes` in base64, even if they are valid UTF-8. The field's name is
  // `name` followed by "_base64".
  JsonObject& Base64(std::string_view name, std::string_view bytes);
  // Adds a field whose value is already encoded as JSON.
  JsonObject& Raw(std::string_view name, std::string_view json);

  std::string Text() const { return text_.empty() ? "{}" : text_ + '}'; }

 private:
  // Returns the shortest decimal text that parses back to `value`.
  static std::string Shortest(double value);

  std::string text_;
};

// Returns `bytes` as a quoted JSON string for people to read. Printable text is kept, every other
// byte is written as \xNN, and every backslash is doubled.
std::string JsonText(std::string_view bytes);
// Returns `text` as a JSON string that decodes to exactly `text`. REQUIRES: IsUtf8(text).
std::string JsonQuote(std::string_view text);
// Returns a JSON array of `values`, each of which is already encoded as JSON.
std::string JsonArray(const std::vector<std::string>& values);

}  // namespace beachdb
