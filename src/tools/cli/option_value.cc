#include "tools/cli/option_value.h"

#include <algorithm>
#include <optional>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/strings.h"

namespace beachdb::tools {
namespace {

// Parses a decimal or 0x-prefixed number. Returns nullopt if it is invalid or too large. A leading
// zero does not mean octal, so 010 is ten.
std::optional<std::uint64_t> ParseDecimalOrHex(std::string_view text) {
  const bool is_hex = text.starts_with("0x") || text.starts_with("0X");
  return is_hex ? ParseNumber<std::uint64_t, 16>(text.substr(2)) : ParseNumber<std::uint64_t>(text);
}

[[noreturn]] void Refuse(const std::string& name, const std::string& expected,
                         const std::string& found) {
  throw CLI::ValidationError(
      name, fmt::format("expected {}, found '{}'", expected, EscapeBytes(found, 40)));
}

// Returns the edit distance, which counts insertions, deletions, substitutions and swaps of
// adjacent letters.
std::size_t Distance(std::string_view a, std::string_view b) {
  std::vector<std::vector<std::size_t>> steps(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
  for (std::size_t i = 0; i <= a.size(); ++i) {
    for (std::size_t j = 0; j <= b.size(); ++j) {
      if (i == 0 || j == 0) {
        steps[i][j] = i + j;
        continue;
      }
      const std::size_t changed = steps[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      steps[i][j] = std::min({steps[i - 1][j] + 1, steps[i][j - 1] + 1, changed});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
        steps[i][j] = std::min(steps[i][j], steps[i - 2][j - 2] + 1);
      }
    }
  }
  return steps[a.size()][b.size()];
}

}  // namespace

CLI::Option* AddNumber(CLI::App& app, const std::string& name, std::uint64_t least,
                       const std::string& about, std::function<void(std::uint64_t)> take) {
  const auto read = [name, least, take = std::move(take)](const CLI::results_t& given) {
    const auto number = ParseDecimalOrHex(given.back());
    if (!number || *number < least) {
      Refuse(name, least == 0 ? "a whole number" : fmt::format("a whole number from {} up", least),
             given.back());
    }
    take(*number);
    return true;
  };
  return app.add_option(name, CLI::callback_t(read), about)->type_name("N");
}

CLI::Option* AddNumber(CLI::App& app, const std::string& name, std::uint64_t least,
                       const std::string& about, std::uint64_t& number) {
  return AddNumber(app, name, least, about, [&number](std::uint64_t given) { number = given; });
}

CLI::Option* AddSeconds(CLI::App& app, const std::string& name, const std::string& about,
                        std::function<void(std::uint64_t)> take) {
  const auto read = [name, take = std::move(take)](const CLI::results_t& given) {
    constexpr std::uint64_t kSeconds[] = {1, 60, 3600, 86400};
    const std::string_view text = given.back();
    auto number = ParseDecimalOrHex(text);
    const std::size_t unit =
        text.empty() ? std::string_view::npos : std::string_view("smhd").find(text.back());
    if (!number && unit != std::string_view::npos) {
      const auto count = ParseDecimalOrHex(text.substr(0, text.size() - 1));
      if (count && *count <= UINT64_MAX / kSeconds[unit]) number = *count * kSeconds[unit];
    }
    if (!number) Refuse(name, "a whole number", given.back());
    take(*number);
    return true;
  };
  return app.add_option(name, CLI::callback_t(read), about)->type_name("TIME");
}

CLI::Option* AddWord(CLI::App& app, const std::string& name, std::vector<std::string> words,
                     const std::string& about, std::function<void(std::size_t)> take) {
  std::string text = fmt::format("{}", fmt::join(words, "|"));
  const auto read = [name, words = std::move(words),
                     take = std::move(take)](const CLI::results_t& given) {
    const auto found = std::find(words.begin(), words.end(), given.back());
    if (found == words.end()) {
      Refuse(name, fmt::format("one of {}", fmt::join(words, ", ")), given.back());
    }
    take(static_cast<std::size_t>(found - words.begin()));
    return true;
  };
  return app.add_option(name, CLI::callback_t(read), about)->option_text(std::move(text));
}

std::string_view NearestWord(std::string_view word, const std::vector<std::string>& known) {
  // Input longer than this is too long to be a misspelling of any known word.
  constexpr std::size_t kLongest = 40;
  if (word.size() > kLongest) return {};
  std::string_view nearest;
  // The smallest edit distance found so far. The initial value is a threshold: only a candidate
  // with a smaller distance is similar enough to be suggested.
  std::size_t least = std::min<std::size_t>(3, (word.size() + 2) / 2);
  for (const std::string& candidate : known) {
    const std::size_t distance = Distance(word, candidate);
    if (distance >= least) continue;
    least = distance;
    nearest = candidate;
  }
  return nearest;
}

}  // namespace beachdb::tools
