#include "tests/server/model/reply_match.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <set>
#include <string>
#include <vector>

namespace beachdb::server_model {
namespace {

using Parts = std::vector<const Response*>;

bool IsAggregate(const Response& reply) { return reply.text.find_first_of("[{~>") == 0; }

char TypeSign(const Response& reply, const MatchOptions& options) {
  const char sign = reply.text[0];
  return options.native && sign == '{' ? '[' : sign;
}

// Sorts groups of `size` parts by their first part.
Parts Sorted(const Parts& parts, std::size_t size) {
  std::vector<std::size_t> starts;
  for (std::size_t i = 0; i < parts.size(); i += size) starts.push_back(i);
  std::sort(starts.begin(), starts.end(),
            [&](std::size_t a, std::size_t b) { return parts[a]->text < parts[b]->text; });
  Parts sorted;
  for (const std::size_t start : starts) {
    for (std::size_t i = start; i < std::min(start + size, parts.size()); ++i)
      sorted.push_back(parts[i]);
  }
  return sorted;
}

// Removes from a part of the reply of XINFO or XPENDING what the servers need not agree on. That
// includes the fields "entries-read" and "lag", whose rules have changed between versions of Redis.
Parts WithoutVolatileParts(Parts parts, const MatchOptions& options) {
  static const std::set<std::string> kFields = {"length",
                                                "last-generated-id",
                                                "max-deleted-entry-id",
                                                "entries-added",
                                                "entries",
                                                "first-entry",
                                                "last-entry",
                                                "recorded-first-entry-id",
                                                "groups",
                                                "name",
                                                "last-delivered-id",
                                                "pel-count",
                                                "pending"};
  if (parts.size() < 3) return parts;
  if (parts[0]->bytes != "length" && parts[0]->bytes != "name") {
    // A pending entry ends with a time and the number of its deliveries.
    if (parts.back()->text.starts_with(':')) parts.erase(parts.end() - 2);
    return parts;
  }
  Parts kept;
  for (std::size_t i = 0; i + 1 < parts.size(); i += 2) {
    const std::string& name = parts[i]->bytes;
    const bool is_about_queues = name.starts_with("idmp-") || name.starts_with("iids-") ||
                                 name == "pids-tracked" || name == "nacked-count";
    if (kFields.contains(name) || (name == "consumers" && options.peer_version >= kRedis72) ||
        (is_about_queues && options.match == Match::kQueueState))
      kept.insert(kept.end(), {parts[i], parts[i + 1]});
  }
  return kept;
}

// Returns the parts of an aggregate that must match, in the order in which to compare them.
Parts PartsToCompare(const Response& reply, const MatchOptions& options) {
  Parts parts;
  for (const Response& item : reply.items) parts.push_back(&item);
  if (options.match == Match::kStreamState || options.match == Match::kQueueState)
    return WithoutVolatileParts(std::move(parts), options);
  const bool is_scan = parts.size() == 2 && IsAggregate(*parts[1]);
  if (options.match == Match::kExact || options.match == Match::kPositions || is_scan) return parts;
  return Sorted(parts, options.match == Match::kAnyPairOrder ? 2 : 1);
}

// Redis may write a score with 17 digits where BeachDB has another last digit, or fewer (see
// docs/internals/formats/collections-sorted-set.md).
bool IsSameLongScore(const Response& ours, const Response& expected) {
  const std::string &a = ours.bytes, &b = expected.bytes;
  const auto is_fraction = [](const std::string& text) {
    return text.find('.') != std::string::npos &&
           text.find_first_not_of("-.0123456789") == std::string::npos;
  };
  return ours.text[0] == expected.text[0] && b.size() > 17 && a.size() <= b.size() &&
         is_fraction(a) && is_fraction(b) &&
         std::strtod(a.c_str(), nullptr) == std::strtod(b.c_str(), nullptr);
}

bool IsSameCoordinate(const Response& ours, const Response& expected) {
  const auto number = [](const Response& reply) {
    return std::strtod(reply.bytes.c_str(), nullptr);
  };
  return ours.text[0] == expected.text[0] && ours.bytes.size() > 12 && number(ours) != 0 &&
         std::abs(number(ours) - number(expected)) < 2e-17;
}

}  // namespace

bool RepliesMatch(const Response& ours, const Response& expected, const MatchOptions& options) {
  if (ours.text == expected.text || expected.text == "+any") return true;
  if (IsSameLongScore(ours, expected)) return true;
  if (options.match == Match::kPositions && IsSameCoordinate(ours, expected)) return true;
  if (options.native && ours.text == "nil") return expected.text.substr(1) == "nil";
  if (!IsAggregate(ours) || TypeSign(ours, options) != TypeSign(expected, options)) return false;
  const Parts our_parts = PartsToCompare(ours, options), parts = PartsToCompare(expected, options);
  return std::equal(
      our_parts.begin(), our_parts.end(), parts.begin(), parts.end(),
      [&](const Response* a, const Response* b) { return RepliesMatch(*a, *b, options); });
}

}  // namespace beachdb::server_model
