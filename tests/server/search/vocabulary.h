// The values from which the histories build their documents and queries. There are few of them, so
// that queries match, and so that the oracle needs neither a stemmer nor the tables of Unicode.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"

namespace beachdb::search_model {

using Words = std::vector<std::string>;
using Numbers = std::vector<double>;
// Counts the situations that the histories have reached, by their names.
using Counts = std::map<std::string, std::uint64_t>;

template <typename Range>
const auto& OneOf(Random& random, const Range& choices) {
  return std::data(choices)[random.Uniform(std::size(choices))];
}
inline std::string OneOf(Random& random, std::initializer_list<const char*> choices) {
  return choices.begin()[random.Uniform(choices.size())];
}

// Returns the parts between the separators, including the empty ones.
Words PartsOf(std::string_view text, char separator = ' ');
void Append(Words& words, const Words& more);

std::string DrawTag(Random& random);   // It may be empty, or contain a separator.
std::string DrawWord(Random& random);  // It is no stop word, and its punctuation is not escaped.
std::string DrawText(Random& random);
double DrawNumber(Random& random);
Numbers DrawPlace(Random& random);  // a longitude and a latitude
// Returns multiples of 1/64, so that every sum of their products is exact.
Numbers DrawVector(Random& random, std::size_t dimensions);

// Returns the elements in the form of FLOAT32.
std::string BlobOf(const Numbers& vector);
// Puts a backslash before each space and each punctuation mark.
std::string Escaped(std::string_view word);
std::string Folded(std::string_view text);
// Works like Folded, but also turns ß into ss, as a sort does.
std::string InSortingCase(std::string_view text);
std::string InUpperCase(std::string_view text);
// Returns the words of a text in folded case, without the default stop words.
Words WordsOf(std::string_view text);
std::string StemOf(const std::string& folded_word);

}  // namespace beachdb::search_model
