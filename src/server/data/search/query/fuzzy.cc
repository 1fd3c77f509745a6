#include "search/query/fuzzy.h"

#include <algorithm>
#include <cstddef>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "base/utf8.h"

namespace beachdb::search {
namespace {

std::string_view TakeCharacter(std::string_view& text) {
  const std::size_t size = std::max<std::size_t>(Utf8Length(text), 1);
  return std::exchange(text, text.substr(size)).substr(0, size);
}

// `start` has used up all edits, and `failed` could not follow it. Only a character of the wanted
// word can, so this returns `start` with the next of those, or with a byte after all characters.
std::string NextHopefulWord(std::string_view start, std::string_view failed,
                            const std::vector<std::string_view>& wanted) {
  std::string_view next = "\xff";
  for (const std::string_view character : wanted) {
    if (character > failed) next = std::min(next, character);
  }
  return std::string(start).append(next);
}

}  // namespace

WordVerdict JudgeFuzzily(const clause::Fuzzy& fuzzy, std::string_view word, std::uint64_t& steps) {
  std::vector<std::string_view> wanted;
  wanted.reserve(fuzzy.word.size());
  for (std::string_view rest = fuzzy.word; !rest.empty();) wanted.push_back(TakeCharacter(rest));
  // Element i is the distance between the first i wanted characters and the start of the word.
  std::vector<std::size_t> distances(wanted.size() + 1);
  std::iota(distances.begin(), distances.end(), 0);
  for (std::string_view rest = word; !rest.empty();) {
    const std::string_view start = word.substr(0, word.size() - rest.size());
    const std::string_view character = TakeCharacter(rest);
    steps += distances.size();
    std::size_t diagonal = distances[0]++;
    for (std::size_t i = 1; i < distances.size(); ++i) {
      const std::size_t replaced = diagonal + (wanted[i - 1] == character ? 0 : 1);
      diagonal = distances[i];
      distances[i] = std::min({replaced, distances[i] + 1, distances[i - 1] + 1});
    }
    if (std::ranges::min(distances) <= fuzzy.edits) continue;
    // A stray byte may be the start of a character in a later word, so it allows no skip.
    if (!IsUtf8(fuzzy.word) || !IsUtf8(start) || !IsUtf8(character)) return {};
    return {false, NextHopefulWord(start, character, wanted)};
  }
  return {distances.back() <= fuzzy.edits};
}

}  // namespace beachdb::search
