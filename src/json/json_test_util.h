// Provides random JSON texts, a tree that serves as the oracle, and a meter with a limit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "base/random.h"
#include "json/meter.h"

namespace beachdb::json {

using Tree = nlohmann::ordered_json;

struct LimitedMeter final : Meter {
  explicit LimitedMeter(std::uint64_t its_limit = UINT64_MAX) : limit(its_limit) {}

  Status Spend(std::uint64_t units) override {
    spent += units;
    if (spent > limit) return Error(Code::kNotSupported, "too much work");
    return OkStatus();
  }
  Status Hold(std::size_t bytes) override {
    held += bytes;
    return OkStatus();
  }

  std::uint64_t limit;
  std::uint64_t spent = 0;
  std::uint64_t held = 0;
};

template <std::size_t Count>
std::string OneOf(Random& random, const char* const (&choices)[Count]) {
  return choices[random.Uniform(Count)];
}

inline std::string Repeated(std::string_view text, std::size_t times) {
  std::string result;
  for (std::size_t i = 0; i < times; ++i) result += text;
  return result;
}

// Half of the strings come from a small set, so that names repeat and comparisons succeed.
inline std::string RandomString(Random& random) {
  if (random.OneIn(2))
    return OneOf(random, {R"("a")", R"("b")", R"("\u0061")", R"("")", R"("\"")", R"("\\")"});
  std::string text = "\"";
  for (std::uint64_t n = random.Uniform(random.OneIn(8) ? 40 : 3); n > 0; --n) {
    text += OneOf(random, {"a",
                           "b",
                           "[",
                           "}",
                           ",",
                           ":",
                           " ",
                           "\\\"",
                           "\\\\",
                           "\\/",
                           "\\n",
                           "\\b",
                           "\\u000A",
                           "\\u001F",
                           "\\u0000",
                           "\\u005c",
                           "\\u00e9",
                           "\\u20AC",
                           "é",
                           "€",
                           "😀",
                           "\x7f",
                           "\\ud83d\\uDE00"});
  }
  return text + '"';
}

// Each number has the digits that Tree writes for it.
inline std::string RandomScalar(Random& random) {
  if (random.OneIn(3)) return RandomString(random);
  return OneOf(random,
               {"null", "true", "false", "0", "1", "1.0", "2", "-3", "2.5", "1e+30", "1234567890"});
}

// Returns valid JSON with white space, unneeded escapes and duplicate names.
inline std::string RandomText(Random& random, std::size_t depth) {
  const auto space = [&] { return OneOf(random, {"", "", "", " ", "\r\n\t"}); };
  std::string text = space();
  if (depth == 0 || random.OneIn(5)) return text + RandomScalar(random);
  const bool is_object = random.OneIn(2);
  text += is_object ? '{' : '[';
  for (std::uint64_t n = random.Uniform(depth == 1 && random.OneIn(8) ? 30 : 5); n > 0; --n) {
    text += space();
    if (is_object) text += RandomString(random);
    if (is_object) text += space() + ':';
    text += RandomText(random, depth - 1);
    text += space() + (n > 1 ? "," : "");
  }
  text += is_object ? '}' : ']';
  return text + space();
}

}  // namespace beachdb::json
