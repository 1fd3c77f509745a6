#include "search/analyzer.h"

#include <libstemmer.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include <utf8proc.h>

#include "base/try.h"
#include "base/utf8.h"

namespace beachdb::search {
namespace {

// These are the stop words of Redis, in ascending order.
constexpr std::string_view kDefaultStopWords[] = {
    "a",   "an",    "and",  "are",   "as",    "at",   "be",   "but", "by",  "for",  "if",
    "in",  "into",  "is",   "it",    "no",    "not",  "of",   "on",  "or",  "such", "that",
    "the", "their", "then", "there", "these", "they", "this", "to",  "was", "will", "with"};

void AppendCodePoint(utf8proc_int32_t code_point, std::string& out) {
  std::array<utf8proc_uint8_t, 4> bytes = {};
  out.append(bytes.begin(), bytes.begin() + utf8proc_encode_char(code_point, bytes.data()));
}

void AppendLowered(utf8proc_int32_t character, std::string& out) {
  // Only this character becomes two, which utf8proc_tolower cannot express.
  constexpr utf8proc_int32_t kCapitalIWithDot = 0x130, kCombiningDot = 0x307;
  AppendCodePoint(utf8proc_tolower(character), out);
  if (character == kCapitalIWithDot) AppendCodePoint(kCombiningDot, out);
}

void AppendFolded(utf8proc_int32_t character, std::string& out) {
  std::array<utf8proc_int32_t, 4> folded = {};  // Unicode folds a character to at most three.
  const utf8proc_ssize_t count =
      utf8proc_decompose_char(character, folded.data(), folded.size(), UTF8PROC_CASEFOLD, nullptr);
  if (count < 1 || static_cast<std::size_t>(count) > folded.size())
    return AppendCodePoint(character, out);
  for (const utf8proc_int32_t code_point : std::span(folded).first(count))
    AppendCodePoint(code_point, out);
}

// Lowers the letters of ASCII, and passes each other valid character to `append`.
std::string MapCase(std::string_view text, void (*append)(utf8proc_int32_t, std::string&)) {
  std::string mapped;
  mapped.reserve(text.size());
  while (!text.empty()) {
    const char first = text.front();
    const std::size_t size = static_cast<unsigned char>(first) < 0x80 ? 1 : Utf8Length(text);
    if (size > 1) {
      append(static_cast<utf8proc_int32_t>(CodePointOf(text.substr(0, size))), mapped);
    } else {
      mapped += first >= 'A' && first <= 'Z' ? static_cast<char>(first - 'A' + 'a') : first;
    }
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return mapped;
}

std::string_view WithoutOuterSpaces(std::string_view tag) {
  constexpr std::string_view kSpaces = " \t\n\v\f\r";
  tag.remove_prefix(std::min(tag.find_first_not_of(kSpaces), tag.size()));
  return tag.substr(0, tag.find_last_not_of(kSpaces) + 1);
}

}  // namespace

std::string LowerCase(std::string_view text) { return MapCase(text, AppendLowered); }

std::string FoldCase(std::string_view text) { return MapCase(text, AppendFolded); }

std::string StoredCase(IndexFormat format, std::string lower) {
  if (format == IndexFormat::kFoldedCase) return FoldCase(lower);
  return lower;
}

// Of the characters that fold to ASCII, only ß, ſ and ligatures such as ﬁ have another lower case.
bool IsAmbiguousWhenFolded(std::string_view word) {
  return std::ranges::any_of(word, [](char byte) {
    return static_cast<unsigned char>(byte) >= 0x80 || byte == 's' || byte == 'f';
  });
}

bool SeparatesWords(char byte) {
  const bool is_alphanumeric =
      (byte >= '0' && byte <= '9') || (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z');
  return static_cast<unsigned char>(byte) < 0x80 && !is_alphanumeric && byte != '_' && byte != '\\';
}

Status SplitTags(const Field& field, std::string_view text,
                 const std::function<Status(std::string_view)>& visit) {
  if (!field.separator) return visit(text);
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(*field.separator, begin), text.size());
    RETURN_IF_ERROR(visit(WithoutOuterSpaces(text.substr(begin, end - begin))));
    begin = end + 1;
  }
  return OkStatus();
}

bool HasStemmer(std::string_view language) {
  for (const char** name = sb_stemmer_list(); *name != nullptr; ++name) {
    if (language == *name) return language != "porter";  // That is an algorithm, not a language.
  }
  return false;
}

Analyzer::Analyzer(const Schema& schema, std::string language)
    : schema_(schema), language_(std::move(language)), stemmer_(nullptr, sb_stemmer_delete) {}

Status Analyzer::Split(std::string_view text,
                       const std::function<Status(std::string)>& visit) const {
  std::string word;
  for (std::size_t i = 0; i <= text.size(); ++i) {
    if (i < text.size() && !SeparatesWords(text[i])) {
      if (text[i] == '\\' && i + 1 < text.size()) ++i;
      word += text[i];
    } else if (!word.empty()) {
      std::string lower = LowerCase(word);
      word.clear();
      if (!IsStopWord(lower)) RETURN_IF_ERROR(visit(std::move(lower)));
    }
  }
  return OkStatus();
}

Status Analyzer::SplitValues(const Field& field, std::span<const std::string> values,
                             const std::function<Status(std::string, std::uint32_t)>& visit) const {
  // Phrases must not match across the values of a JSON array. As in Redis, SLOP 99 does.
  const std::uint32_t unused_positions = schema_.format == IndexFormat::kFoldedCase ? 100 : 99;
  std::uint32_t position = 0;
  const auto place = [&](std::string word) { return visit(std::move(word), position++); };
  for (const std::string& text : values) {
    RETURN_IF_ERROR(text.empty() && field.indexes_empty ? place({}) : Split(text, place));
    position += unused_positions;
  }
  return OkStatus();
}

bool Analyzer::IsStopWord(std::string_view word) const {
  std::string folded;
  if (schema_.format == IndexFormat::kFoldedCase) word = folded = FoldCase(word);
  return schema_.stop_words
             ? std::binary_search(schema_.stop_words->begin(), schema_.stop_words->end(), word)
             : std::ranges::binary_search(kDefaultStopWords, word);
}

Result<std::string> Analyzer::StemOf(std::string_view word) {
  // Redis does not stem shorter words, and no language has longer ones.
  constexpr std::size_t kStemmedBytesMin = 4, kStemmedBytesMax = 256;
  if (word.size() < kStemmedBytesMin || word.size() > kStemmedBytesMax || !IsUtf8(word))
    return std::string(word);
  if (stemmer_ == nullptr) stemmer_.reset(sb_stemmer_new(language_.c_str(), "UTF_8"));
  const sb_symbol* const stem =
      stemmer_ == nullptr
          ? nullptr
          : sb_stemmer_stem(stemmer_.get(), reinterpret_cast<const sb_symbol*>(word.data()),
                            static_cast<int>(word.size()));
  if (stem == nullptr) return Error(Code::kBusy, "TRYAGAIN the stemmer has run out of memory");
  const int size = sb_stemmer_length(stemmer_.get());
  return size > 0 ? std::string(stem, stem + size) : std::string(word);
}

}  // namespace beachdb::search
