// Turns text into the words that an index stores and a query looks up. Documents and queries must
// use the same rules, so both use this file.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "search/schema.h"

struct sb_stemmer;

namespace beachdb::search {

// Returns the text with Unicode's case folding. Bytes that are not UTF-8 stay as they are.
std::string FoldCase(std::string_view text);
// Returns whether the byte separates words: ASCII punctuation other than '_' and '\', a space, or a
// control character.
bool SeparatesWords(char byte);
// Returns whether a stemmer exists for the language, whose name is in lower case.
bool HasStemmer(std::string_view language);

// Thread safety: none. Lifetime: the schema must outlive the analyzer.
class Analyzer {
 public:
  // A query may name another language than its index. REQUIRES: HasStemmer(language).
  Analyzer(const Schema& schema, std::string language);
  explicit Analyzer(const Schema& schema) : Analyzer(schema, schema.language) {}

  // Visits the words of a text in folded case, without the stop words. A backslash makes the next
  // byte a part of the word.
  Status Split(std::string_view text, const std::function<Status(std::string)>& visit) const;
  // REQUIRES: the word is in folded case.
  bool IsStopWord(std::string_view word) const;
  // Returns the stem of a word in folded case, which may be the word itself.
  Result<std::string> StemOf(std::string_view word);

 private:
  const Schema& schema_;
  const std::string language_;
  std::unique_ptr<sb_stemmer, void (*)(sb_stemmer*)> stemmer_;  // The first StemOf creates it.
};

}  // namespace beachdb::search
