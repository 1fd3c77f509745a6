// Turns text into the words that an index stores and a query looks up. Documents and queries must
// use the same rules, so both use this file.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "search/schema.h"

struct sb_stemmer;

namespace beachdb::search {

// Returns the text with each character in lower case. Words and tags match if they are equal in
// this form, so "Weiß" differs from "Weiss". Bytes that are not UTF-8 stay as they are.
std::string LowerCase(std::string_view text);
// Works like LowerCase with Unicode's case folding, by which Redis sorts. Do not match with it.
std::string FoldCase(std::string_view text);
// Returns the form in which an index of this format stores a word or tag that is in lower case.
std::string StoredCase(IndexFormat format, std::string lower);
// Returns whether another word in lower case can have the same folded form as this one.
bool IsAmbiguousWhenFolded(std::string_view word);
// Returns whether the byte separates words: ASCII punctuation other than '_' and '\', a space, or a
// control character.
bool SeparatesWords(char byte);
// Visits the tags in one value of a TAG field as they are written, including the empty ones.
Status SplitTags(const Field& field, std::string_view text,
                 const std::function<Status(std::string_view)>& visit);
// Returns whether a stemmer exists for the language, whose name is in lower case.
bool HasStemmer(std::string_view language);

// Thread safety: none. Lifetime: the schema must outlive the analyzer.
class Analyzer {
 public:
  // A query may name another language than its index. REQUIRES: HasStemmer(language).
  Analyzer(const Schema& schema, std::string language);
  explicit Analyzer(const Schema& schema) : Analyzer(schema, schema.language) {}

  // Visits the words of a text in lower case, without the stop words. A backslash makes the next
  // byte a part of the word.
  Status Split(std::string_view text, const std::function<Status(std::string)>& visit) const;
  // Visits the words of all values of a TEXT field, with the positions that their postings hold.
  Status SplitValues(const Field& field, std::span<const std::string> values,
                     const std::function<Status(std::string, std::uint32_t position)>& visit) const;
  // REQUIRES: the word is in lower case.
  bool IsStopWord(std::string_view word) const;
  // Returns the stem of a word in lower case, which may be the word itself.
  Result<std::string> StemOf(std::string_view word);

 private:
  const Schema& schema_;
  const std::string language_;
  std::unique_ptr<sb_stemmer, void (*)(sb_stemmer*)> stemmer_;  // The first StemOf creates it.
};

}  // namespace beachdb::search
