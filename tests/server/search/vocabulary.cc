#include "tests/server/search/vocabulary.h"

#include <algorithm>
#include <cctype>
#include <cstring>
#include <utility>

namespace beachdb::search_model {
namespace {

bool IsPartOfWord(char byte) {
  const auto code = static_cast<unsigned char>(byte);
  return code >= 0x80 || std::isalnum(code) != 0 || byte == '_';
}

}  // namespace

Words PartsOf(std::string_view text, char separator) {
  Words parts(1);
  for (const char byte : text) {
    if (byte == separator) {
      parts.emplace_back();
    } else {
      parts.back() += byte;
    }
  }
  return parts;
}

void Append(Words& words, const Words& more) {
  words.insert(words.end(), more.begin(), more.end());
}

// "ßaal" and "SSaal" differ in lower case, but not in folded case.
std::string DrawTag(Random& random) {
  // An index shortens these tags, which differ only at their ends.
  if (random.OneIn(12)) return std::string(1500, 'l') + OneOf(random, {"ong", "arge"});
  return OneOf(random,
               {"red", "red", "Red", "RED", "reddish", "blue", "blue", "dark blue", "the", "true",
                "a-b.c@d", "x;y", "x", "42", "Ärger", "ärger", "ßaal", "SSaal", ""});
}

std::string DrawWord(Random& random) {
  return OneOf(random,
               {"jump", "Jumps", "jumping", "JUMPED", "connect", "connection", "apple", "apples",
                "cat", "cats", "Ärger", "ärger", "ßaal", "SSaal", "users.42", "snake_case"});
}

std::string DrawText(Random& random) {
  std::string text;
  for (std::uint64_t left = random.Uniform(9); left > 0; --left) {
    text += random.OneIn(8) ? OneOf(random, {"the", "And"}) : Escaped(DrawWord(random));
    if (left > 1) text += OneOf(random, {" ", " ", " ", ", ", "-", ".  "});
  }
  return text;
}

double DrawNumber(Random& random) {
  constexpr double kRareNumbers[] = {-1e15, -0.0, 0.25, 1234567.5, 1e15};
  if (random.OneIn(6)) return OneOf(random, kRareNumbers);
  return static_cast<double>(random.Uniform(12)) - 4;
}

Numbers DrawPlace(Random& random) {
  static const Numbers kPlaces[] = {{13.4, 52.5},  {13.41, 52.51}, {13.1, 52.4},    {2.35, 48.85},
                                    {-0.12, 51.5}, {179.9, -16.5}, {-179.9, -16.6}, {0, 0}};
  return OneOf(random, kPlaces);
}

Numbers DrawVector(Random& random, std::size_t dimensions) {
  // Similar vectors have distances that differ by less than the error of their codes.
  const bool is_similar = random.OneIn(2);
  Numbers vector(dimensions);
  for (double& element : vector) {
    element = is_similar ? 1 + static_cast<double>(random.Uniform(3)) / 64
                         : static_cast<double>(random.Uniform(256)) / 64 - 2;
  }
  vector.front() = is_similar ? 8 : 0.5;  // No vector is zero.
  return vector;
}

std::string BlobOf(const Numbers& vector) {
  const std::vector<float> elements(vector.begin(), vector.end());
  std::string blob(elements.size() * sizeof(float), '\0');
  std::memcpy(blob.data(), elements.data(), blob.size());
  return blob;
}

std::string Escaped(std::string_view word) {
  std::string escaped;
  for (const char byte : word) {
    if (!IsPartOfWord(byte)) escaped += '\\';
    escaped += byte;
  }
  return escaped;
}

std::string Folded(std::string_view text) {
  std::string folded;
  for (const char byte : text) {
    folded += static_cast<char>(std::tolower(static_cast<unsigned char>(byte)));
    if (byte == '\x84' && folded.ends_with("Ä")) folded.replace(folded.size() - 2, 2, "ä");
  }
  return folded;
}

std::string InSortingCase(std::string_view text) {
  std::string folded = Folded(text);
  for (std::size_t at = 0; (at = folded.find("ß", at)) != std::string::npos;)
    folded.replace(at, 2, "ss");
  return folded;
}

std::string InUpperCase(std::string_view text) {
  std::string upper;
  for (const char byte : text) {
    upper += static_cast<char>(std::toupper(static_cast<unsigned char>(byte)));
    if (upper.ends_with("ä")) upper.replace(upper.size() - 2, 2, "Ä");
  }
  return upper;
}

Words WordsOf(std::string_view text) {
  text = text.substr(0, text.find_last_not_of(' ') + 1);  // Some texts end in thousands of spaces.
  Words words(1);
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\') {
      words.back() += text.at(++i);
    } else if (IsPartOfWord(text[i])) {
      words.back() += text[i];
    } else {
      words.emplace_back();
    }
  }
  for (std::string& word : words) word = Folded(word);
  std::erase_if(words,
                [](const auto& word) { return word.empty() || word == "the" || word == "and"; });
  return words;
}

std::string StemOf(const std::string& folded_word) {
  static const std::map<std::string, std::string> kStems = {
      {"jumps", "jump"},         {"jumping", "jump"},        {"jumped", "jump"},
      {"apple", "appl"},         {"apples", "appl"},         {"cats", "cat"},
      {"connection", "connect"}, {"snake_case", "snake_cas"}};
  const auto found = kStems.find(folded_word);
  return found == kStems.end() ? folded_word : found->second;
}

}  // namespace beachdb::search_model
