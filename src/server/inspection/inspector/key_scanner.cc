#include "inspector/key_scanner.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "protocol/words.h"
#include "service/errors.h"

namespace beachdb::inspector {
namespace {

// A match cannot be interrupted, and may take as many steps as the product of the lengths of the
// pattern and the key.
constexpr std::size_t kPatternBytesMax = 1024;

Result<std::optional<types::Type>> ParseKeyType(std::string_view name) {
  using enum types::Type;
  if (name.empty()) return std::optional<types::Type>();
  for (const types::Type type : {kString, kHash, kList, kSet, kSortedSet, kStream, kJson, kBloom}) {
    if (types::NameOf(type) == name) return std::optional(type);
  }
  return service::InvalidArgument(
      "type: expected string, hash, list, set, zset, stream, ReJSON-RL or MBbloom--");
}

Result<std::vector<std::string>> ParseKeyPatterns(const Call& call) {
  std::vector<std::string> patterns;
  for (const char* const name : {"pattern", "or_pattern"}) {
    ASSIGN_OR_RETURN(std::string pattern, call.Bytes(name));
    if (pattern.size() > kPatternBytesMax) {
      return service::InvalidArgument(fmt::format(
          "{}: the limit is {} bytes; use a shorter pattern with a *", name, kPatternBytesMax));
    }
    if (!pattern.empty()) patterns.push_back(std::move(pattern));
  }
  return patterns;
}

// Returns the text with which every match of the patterns begins. REQUIRES: there are at most two.
std::string PrefixOfPatterns(const std::vector<std::string>& patterns) {
  if (patterns.empty()) return "";
  const std::string first = protocol::GlobPrefix(patterns.front());
  const std::string last = protocol::GlobPrefix(patterns.back());
  return {first.begin(), std::ranges::mismatch(first, last).in1};
}

}  // namespace

std::vector<std::string> ReadablePrefixes(const service::User& user) {
  if (user.May(service::Right::kRead, "")) return {""};
  std::vector<std::string> prefixes = user.reads;
  prefixes.insert(prefixes.end(), user.writes.begin(), user.writes.end());
  std::sort(prefixes.begin(), prefixes.end());
  prefixes.erase(std::unique(prefixes.begin(), prefixes.end()), prefixes.end());
  return prefixes;
}

Result<KeySelection> KeySelection::Of(const Call& call) {
  KeySelection selection;
  ASSIGN_OR_RETURN(selection.database, call.Database());
  ASSIGN_OR_RETURN(const std::string prefix, call.Bytes("prefix"));
  ASSIGN_OR_RETURN(selection.delimiter, call.Bytes("delimiter"));
  ASSIGN_OR_RETURN(const std::string cursor, call.Bytes("cursor"));
  ASSIGN_OR_RETURN(selection.type, ParseKeyType(call.Text("type")));
  ASSIGN_OR_RETURN(selection.patterns, ParseKeyPatterns(call));
  selection.range = service::KeyRange::OfPrefix(prefix);
  selection.range.NarrowTo(service::KeyRange::OfPrefix(PrefixOfPatterns(selection.patterns)));
  selection.range.NarrowTo({cursor, ""});
  selection.prefix_size = prefix.size();
  return selection;
}

bool KeySelection::Matches(const KeyScanner& keys) const {
  const auto matches = [&](const std::string& glob) {
    return protocol::GlobMatches(glob, keys.key());
  };
  if (!patterns.empty() && std::ranges::none_of(patterns, matches)) return false;
  if (!type) return true;
  const std::optional<types::Metadata> metadata = keys.metadata();
  return *type == (metadata ? metadata->type : types::Type::kString);
}

std::optional<std::string> KeySelection::GroupOf(std::string_view key) const {
  if (delimiter.empty()) return std::nullopt;
  const std::size_t found = key.find(delimiter, prefix_size);
  if (found == std::string_view::npos) return std::nullopt;
  return std::string(key.substr(0, found + delimiter.size()));
}

KeyScanner::KeyScanner(const Call& call, LogicalDb database, service::KeyRange range)
    : call_(call),
      db_(call.db()),
      database_(database),
      range_(std::move(range)),
      readable_(ReadablePrefixes(call.user())) {
  EnterNextPart("");
}

std::optional<std::string> KeyScanner::Cursor() const {
  if (!Valid()) return std::nullopt;
  return std::string(key());
}

bool KeyScanner::FindOwnKey(ScanBudget& budget) {
  for (; Valid() && budget.HasMore(); Next()) {
    if (call_.Owns(at_->key())) return true;
    budget.CountItem();
  }
  return false;
}

void KeyScanner::Next() {
  at_->Next();
  EnterNextPart("");
}

void KeyScanner::SkipPrefix(std::string_view prefix) {
  const std::string after = service::KeyRange::OfPrefix(prefix).to;
  if (after.empty()) return at_.reset();
  const std::string stored = database_ ? service::StoredKey(*database_, after) : after;
  at_->Seek(stored);
  EnterNextPart(stored);
}

std::optional<types::Metadata> KeyScanner::metadata() const {
  if (!at_->marked()) return std::nullopt;
  // A program that embeds the library may mark any value, so one that does not decode is a string.
  Result<types::Metadata> decoded = types::DecodeMetadata(at_->value());
  if (!decoded.ok()) return std::nullopt;
  return *std::move(decoded);
}

Result<std::string> KeyScanner::LastKey() const {
  for (auto part = parts_.rbegin(); part != parts_.rend(); ++part) {
    Iterator last = IteratorOver(*part);
    last.SeekToLast();
    RETURN_IF_ERROR(last.status());
    if (last.Valid()) return std::string(database_ ? service::ClientKey(last.key()) : last.key());
  }
  return std::string(key());  // The remaining keys have just expired.
}

// The engine's estimate includes keys that were overwritten or deleted. Their share among the keys
// that the caller has passed is known, and this function assumes the same share for the remainder.
Result<std::uint64_t> KeyScanner::EstimateRemaining(const service::KeyRange& within,
                                                    const std::string& first,
                                                    std::uint64_t found) const {
  constexpr std::uint64_t kRepresentativeKeysMin = 100;
  service::KeyRange ahead = within;
  ahead.NarrowTo({std::string(key()), ""});
  ASSIGN_OR_RETURN(const std::uint64_t stored_ahead, EstimateStored(ahead));
  double live_share = 1;
  if (found >= kRepresentativeKeysMin) {
    ASSIGN_OR_RETURN(const std::uint64_t stored_behind,
                     EstimateStored({first, std::string(key())}));
    live_share = static_cast<double>(found) / static_cast<double>(std::max(found, stored_behind));
  }
  const auto live = static_cast<std::uint64_t>(live_share * static_cast<double>(stored_ahead));
  return std::max<std::uint64_t>(live, 1);
}

std::vector<service::KeyRange> KeyScanner::StoredParts(const service::KeyRange& within) const {
  std::vector<service::KeyRange> parts;
  const std::string* covering = nullptr;
  for (const std::string& prefix : readable_) {
    if (covering != nullptr && prefix.starts_with(*covering)) continue;
    covering = &prefix;
    service::KeyRange part = service::KeyRange::OfPrefix(prefix);
    part.NarrowTo(range_);
    part.NarrowTo(within);
    if (!part.to.empty() && part.from >= part.to) continue;
    const std::vector<service::KeyRange> stored = database_
                                                      ? service::StoredRanges(*database_, part)
                                                      : std::vector<service::KeyRange>(1, part);
    parts.insert(parts.end(), stored.begin(), stored.end());
  }
  return parts;
}

Result<std::uint64_t> KeyScanner::EstimateStored(const service::KeyRange& within) const {
  std::uint64_t keys = 0;
  for (const service::KeyRange& part : StoredParts(within)) {
    ASSIGN_OR_RETURN(const RangeEstimate estimate, db_.EstimateRange(part.from, part.to));
    keys += estimate.keys;
  }
  return keys;
}

Iterator KeyScanner::IteratorOver(const service::KeyRange& part) const {
  Iterator iterator = db_.NewIterator({.snapshot = &records_.snapshot(),
                                       .fill_cache = false,
                                       .lower = part.from,
                                       .upper = part.to});
  iterator.SkipValues();
  return iterator;
}

void KeyScanner::EnterNextPart(std::string_view floor) {
  while (!Valid() && status().ok() && next_part_ < parts_.size()) {
    at_ = IteratorOver(parts_[next_part_++]);
    at_->Seek(floor);
  }
}

}  // namespace beachdb::inspector
