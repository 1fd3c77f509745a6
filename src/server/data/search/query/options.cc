#include "search/query/options.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "search/analyzer.h"

namespace beachdb::search {
namespace {

constexpr std::size_t kParametersMax = 16384;

Status TakeParameters(Words& rest, QueryOptions& options) {
  ASSIGN_OR_RETURN(const Words pairs, TakeList(rest, "PARAMS"));
  if (pairs.size() % 2 != 0) return InvalidQuery("PARAMS needs pairs of a name and a value");
  if (options.parameters.size() + pairs.size() / 2 > kParametersMax)
    return InvalidQuery(fmt::format("a query may have at most {} parameters", kParametersMax));
  for (std::size_t i = 0; i < pairs.size(); i += 2) {
    if (!options.parameters.emplace(pairs[i], pairs[i + 1]).second)
      return InvalidQuery(fmt::format("Duplicate parameter `{}`", EscapeBytes(pairs[i])));
  }
  return OkStatus();
}

Status TakeDialect(Words& rest, QueryOptions& options) {
  ASSIGN_OR_RETURN(const std::uint64_t dialect, TakeCount(rest, "DIALECT"));
  if (dialect != 1 && dialect != 2)
    return InvalidQuery(fmt::format("DIALECT {} is not supported: use 1 or 2", dialect));
  options.dialect = static_cast<int>(dialect);
  return OkStatus();
}

Status TakeQueryLanguage(Words& rest, QueryOptions& options) {
  ASSIGN_OR_RETURN(const std::string_view name, TakeValue(rest, "LANGUAGE"));
  options.language = protocol::Lower(name);
  if (HasStemmer(*options.language)) return OkStatus();
  return InvalidQuery(
      fmt::format("LANGUAGE {} is not supported: it has no stemmer", EscapeBytes(name)));
}

Status TakeScorer(Words& rest, QueryOptions& options) {
  using enum Scorer;
  constexpr std::pair<std::string_view, Scorer> kScorers[] = {
      {"bm25std", kBm25},          {"bm25", kBm25},        {"bm25std.norm", kBm25Norm},
      {"bm25std.tanh", kBm25Tanh}, {"tfidf", kTfIdf},      {"tfidf.docnorm", kTfIdf},
      {"dismax", kDisMax},         {"docscore", kDocScore}};
  ASSIGN_OR_RETURN(const std::string_view name, TakeValue(rest, "SCORER"));
  for (const auto& [known, scorer] : kScorers) {
    if (!protocol::Is(name, known)) continue;
    options.scorer = scorer;
    return OkStatus();
  }
  return InvalidQuery(fmt::format(
      "SCORER {} is not supported: use BM25STD, BM25STD.NORM, BM25STD.TANH, TFIDF, DISMAX or "
      "DOCSCORE",
      EscapeBytes(name)));
}

Status TakeSlop(Words& rest, QueryOptions& options) {
  if (TakeKeyword(rest, "-1")) return OkStatus();  // This value means that there is no limit.
  ASSIGN_OR_RETURN(const std::uint64_t slop, TakeCount(rest, "SLOP"));
  options.slop = static_cast<std::uint32_t>(std::min<std::uint64_t>(slop, UINT32_MAX));
  return OkStatus();
}

}  // namespace

Result<bool> QueryOptions::Take(Words& rest) {
  if (TakeKeyword(rest, "params")) {
    RETURN_IF_ERROR(TakeParameters(rest, *this));
  } else if (TakeKeyword(rest, "dialect")) {
    RETURN_IF_ERROR(TakeDialect(rest, *this));
  } else if (TakeKeyword(rest, "timeout")) {
    ASSIGN_OR_RETURN(timeout_ms, TakeCount(rest, "TIMEOUT"));
  } else if (TakeKeyword(rest, "verbatim")) {
    is_verbatim = true;
  } else if (TakeKeyword(rest, "nostopwords")) {
    keeps_stop_words = true;
  } else if (TakeKeyword(rest, "language")) {
    RETURN_IF_ERROR(TakeQueryLanguage(rest, *this));
  } else if (TakeKeyword(rest, "scorer")) {
    RETURN_IF_ERROR(TakeScorer(rest, *this));
  } else if (TakeKeyword(rest, "bm25std_tanh_factor")) {
    ASSIGN_OR_RETURN(tanh_factor, TakeCount(rest, "BM25STD_TANH_FACTOR"));
    if (tanh_factor == 0) return InvalidQuery("BM25STD_TANH_FACTOR must be at least 1");
  } else if (TakeKeyword(rest, "slop")) {
    RETURN_IF_ERROR(TakeSlop(rest, *this));
  } else if (TakeKeyword(rest, "inorder")) {
    is_in_order = true;
  } else if (TakeKeyword(rest, "infields")) {
    ASSIGN_OR_RETURN(in_fields, TakeList(rest, "INFIELDS"));
  } else if (TakeKeyword(rest, "inkeys")) {
    ASSIGN_OR_RETURN(in_keys, TakeList(rest, "INKEYS"));
  } else {
    return false;
  }
  return true;
}

bool TakeKeyword(Words& rest, std::string_view keyword) {
  if (rest.empty() || !protocol::Is(rest.front(), keyword)) return false;
  rest = rest.subspan(1);
  return true;
}

Result<std::string_view> TakeValue(Words& rest, std::string_view option) {
  if (rest.empty()) return InvalidQuery(fmt::format("{} lacks an argument", option));
  return std::exchange(rest, rest.subspan(1)).front();
}

Result<std::uint64_t> TakeCount(Words& rest, std::string_view option) {
  ASSIGN_OR_RETURN(const std::string_view text, TakeValue(rest, option));
  const std::optional<std::int64_t> count = protocol::ParseInteger(text);
  if (count && *count >= 0) return static_cast<std::uint64_t>(*count);
  return InvalidQuery(
      fmt::format("{} needs an integer of at least 0, not `{}`", option, EscapeBytes(text)));
}

Result<Words> TakeList(Words& rest, std::string_view option) {
  ASSIGN_OR_RETURN(const std::uint64_t count, TakeCount(rest, option));
  if (count > rest.size()) {
    return InvalidQuery(
        fmt::format("{} announces {} arguments, but only {} follow", option, count, rest.size()));
  }
  return std::exchange(rest, rest.subspan(count)).first(count);
}

Error InvalidQuery(std::string message) { return {Code::kInvalidArgument, std::move(message)}; }

}  // namespace beachdb::search
