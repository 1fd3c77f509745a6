// Writes a text with tags around its matching words, or only the fragments that have such words.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace beachdb::search {

// Says how the reply shows one field.
struct Markup {
  struct Tags {
    std::string_view open = "<b>";
    std::string_view close = "</b>";
  };
  struct Summary {
    std::uint64_t fragments = 3;
    std::uint64_t words = 20;  // in each fragment
    std::string_view separator = "... ";
  };

  bool applies() const { return tags || summary; }

  std::optional<Tags> tags;
  std::optional<Summary> summary;
};

// The bytes of one word in a text.
struct TextWord {
  std::size_t begin = 0;
  std::size_t end = 0;
  std::optional<std::size_t> term = {};  // the number of the query's term that matches the word
};

// Returns the text as the reply shows it. REQUIRES: the words ascend. They include all words for a
// summary, and otherwise at least the matching ones.
std::string MarkUp(std::string_view text, std::span<const TextWord> words, const Markup& markup);
// Returns an upper bound of the size of that result.
std::size_t MarkedUpBytesMax(std::string_view text, std::span<const TextWord> words,
                             const Markup& markup);

}  // namespace beachdb::search
