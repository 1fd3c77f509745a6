#include "search/index_keys.h"

#include <bit>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/hash.h"
#include "types/body_keys.h"

namespace beachdb::search {
namespace {

// A word's term ends with kEndOfWord. The bytes 0 and 1 in the word follow kEscape, increased by
// one, so that the terms sort like the words. kShortened and a digest follow a shortened word.
constexpr char kEndOfWord = '\0', kEscape = '\1', kShortened = '\3';

void AppendFieldNumber(std::string& key, FieldNumber field) {
  key += static_cast<char>(field >> 8);
  key += static_cast<char>(field);
}

}  // namespace

std::string WordTermPrefix(TermKind kind, std::string_view prefix) {
  std::string term = PlainTerm(kind);
  for (const char byte : prefix.substr(0, kWordBytesMax)) {
    if (byte == kEndOfWord || byte == kEscape) {
      term += {kEscape, static_cast<char>(byte + 1)};
    } else {
      term += byte;
    }
  }
  return term;
}

std::string WordTerm(TermKind kind, std::string_view word) {
  std::string term = WordTermPrefix(kind, word);
  if (word.size() > kWordBytesMax) {
    const XXH128_hash_t digest = XXH3_128bits(word.data(), word.size());
    term += fmt::format("{}{}{:016x}{:016x}", kEscape, kShortened, digest.high64, digest.low64);
  }
  return term += kEndOfWord;
}

std::string NumberTerm(double number) {
  constexpr std::uint64_t kSignBit = std::uint64_t{1} << 63;
  const auto bits = std::bit_cast<std::uint64_t>(number == 0 ? 0.0 : number);
  std::string term = PlainTerm(TermKind::kNumber);
  types::AppendBigEndian(term, (bits & kSignBit) != 0 ? ~bits : bits | kSignBit);
  return term;
}

std::string PlaceTerm(std::uint64_t code) {
  return PlainTerm(TermKind::kPlace) + types::BigEndian(code);
}

std::string EndOfPrefix(std::string prefix) {
  while (prefix.ends_with('\xff')) prefix.pop_back();
  if (!prefix.empty())
    prefix.back() = static_cast<char>(static_cast<unsigned char>(prefix.back()) + 1);
  return prefix;
}

std::string WordPosting::Encode(std::string_view word,
                                const std::vector<std::uint32_t>& positions) {
  std::string value;
  if (word.size() > kWordBytesMax) PutLengthPrefixed(value, word);
  std::uint32_t previous = 0;
  for (const std::uint32_t position : positions) {
    PutVarint32(value, position - previous);
    previous = position;
  }
  return value;
}

std::optional<WordPosting> WordPosting::Decode(std::string_view term, std::string_view value) {
  if (term.size() < 2 || term.back() != kEndOfWord) return std::nullopt;
  WordPosting posting{{}, value};
  for (std::size_t i = 1; i + 1 < term.size(); ++i) {
    if (term[i] != kEscape) {
      posting.word += term[i];
    } else if (term[++i] != kShortened) {
      posting.word += static_cast<char>(term[i] - 1);
    } else {
      std::string_view whole;
      if (!GetLengthPrefixed(posting.positions, whole)) return std::nullopt;
      posting.word = whole;
      break;
    }
  }
  return posting;
}

bool WordPosting::AppendPositions(std::vector<std::uint32_t>& out) const {
  std::uint32_t position = 0;
  for (std::string_view rest = positions; !rest.empty();) {
    std::uint32_t gap = 0;
    if (!GetVarint32(rest, gap)) return false;
    out.push_back(position += gap);
  }
  return true;
}

IndexKeys::IndexKeys(int database, std::uint64_t id) : prefix_(PrefixOf(database)) {
  types::AppendBigEndian(prefix_, id);
}

std::string IndexKeys::PrefixOf(int database) {
  return std::string(types::kLastIndexKey) + 'i' + static_cast<char>(database);
}

std::string IndexKeys::Row(DocumentId document) const {
  return types::KeyWithId(Of(Kind::kRow), document);
}

std::string IndexKeys::Postings(FieldNumber field, std::string_view term) const {
  std::string key;
  key.reserve(prefix_.size() + 1 + sizeof field + term.size() + sizeof(DocumentId));
  key.append(prefix_) += static_cast<char>(Kind::kPosting);
  AppendFieldNumber(key, field);
  key += term;
  return key;
}

std::string IndexKeys::Posting(FieldNumber field, std::string_view term,
                               DocumentId document) const {
  std::string key = Postings(field, term);
  types::AppendBigEndian(key, document);
  return key;
}

std::string IndexKeys::DueKey(const Due& due) const {
  std::string key = types::KeyWithId(Of(Kind::kDue), due.at_ms);
  types::AppendBigEndian(key, due.document);
  AppendFieldNumber(key, due.field);
  return key;
}

Result<DocumentId> IndexKeys::DocumentOf(std::string_view row_or_posting) const {
  if (row_or_posting.size() <= prefix_.size() + sizeof(DocumentId)) return DamagedIndex("a key");
  return types::ReadBigEndian(row_or_posting.substr(row_or_posting.size() - sizeof(DocumentId)));
}

Result<std::string_view> IndexKeys::TermOf(std::string_view posting) const {
  const std::size_t begin = prefix_.size() + 1 + sizeof(FieldNumber);
  if (posting.size() <= begin + sizeof(DocumentId)) return DamagedIndex("a posting");
  return posting.substr(begin, posting.size() - begin - sizeof(DocumentId));
}

Result<Due> IndexKeys::DueOf(std::string_view key) const {
  constexpr std::size_t kNumbersSize = 2 * sizeof(std::uint64_t);
  if (key.size() != prefix_.size() + 1 + kNumbersSize + sizeof(FieldNumber))
    return DamagedIndex("a due record");
  key.remove_prefix(prefix_.size() + 1);
  return Due{types::ReadBigEndian(key), types::ReadBigEndian(key.substr(sizeof(std::uint64_t))),
             static_cast<FieldNumber>(KeyPrefix32(key.substr(kNumbersSize)) >> 16)};
}

Error DamagedIndex(std::string_view what) {
  return {Code::kCorruption,
          fmt::format("{} of a search index is damaged: drop the index and create it again", what)};
}

}  // namespace beachdb::search
