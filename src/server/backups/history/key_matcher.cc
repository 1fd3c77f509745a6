#include "history/key_matcher.h"

#include <algorithm>
#include <cstddef>

#include "protocol/words.h"

namespace beachdb::history {
namespace {

bool HasWildcard(std::string_view pattern) {
  for (std::size_t i = 0; i < pattern.size(); i += pattern[i] == '\\' ? 2 : 1) {
    if (pattern[i] == '*' || pattern[i] == '?' || pattern[i] == '[') return true;
  }
  return false;
}

}  // namespace

void Ownership::Add(cluster::ShardNumber shard) {
  const cluster::SlotRange range = cluster::SlotsOf(shard);
  for (std::size_t slot = range.first; slot <= range.last; ++slot) slots_.set(slot);
  owns_all_ = slots_.all();
}

bool Ownership::Owns(std::string_view stored) const {
  return owns_all_ ||
         slots_[layout_.SlotOf(service::DatabaseOf(stored), service::ClientKey(stored))];
}

bool Ownership::OwnsKeysOf(int database) const {
  return layout_.IsHashed(database) || slots_[cluster::HomeSlot(database)];
}

KeyMatcher::KeyMatcher(const KeyFilter& filter) : database_(filter.database) {
  std::vector<std::string> patterns = filter.other_patterns;
  patterns.push_back(filter.pattern);
  std::vector<service::KeyRange> ranges;
  for (const std::string& pattern : patterns) {
    service::KeyRange names = service::KeyRange::OfPrefix(protocol::GlobPrefix(pattern));
    if (HasWildcard(pattern)) {
      globs_.push_back(pattern);
    } else {
      names.to = names.from + '\0';
      names_.insert(names.from);
    }
    for (int database = 0; database < service::kDatabases; ++database) {
      if (database != database_.value_or(database)) continue;
      for (service::KeyRange& range : service::StoredRanges(database, names))
        ranges.push_back(std::move(range));
    }
  }
  std::ranges::sort(ranges, {}, &service::KeyRange::from);
  for (const service::KeyRange& range : ranges) {
    if (ranges_.empty() || range.from >= ranges_.back().to) ranges_.push_back(range);
    ranges_.back().to = std::max(ranges_.back().to, range.to);
  }
}

bool KeyMatcher::Matches(std::string_view stored, const Ownership& owner) const {
  if (!service::IsClientKey(stored)) return false;
  if (database_ && service::DatabaseOf(stored) != *database_) return false;
  const std::string_view key = service::ClientKey(stored);
  const auto fits = [key](const std::string& glob) {
    return glob == "*" || protocol::GlobMatches(glob, key);
  };
  return (names_.contains(key) || std::ranges::any_of(globs_, fits)) && owner.Owns(stored);
}

bool KeyMatcher::MayMatch(const Ownership& owner) const {
  return std::ranges::any_of(ranges_, [&](const service::KeyRange& range) {
    return is_literal() ? owner.Owns(range.from)
                        : owner.OwnsKeysOf(service::DatabaseOf(range.from));
  });
}

std::vector<service::KeyRange> KeyMatcher::Narrow(std::string_view from, std::string_view to,
                                                  const Ownership& owner) const {
  std::vector<service::KeyRange> parts;
  auto range =
      std::ranges::partition_point(ranges_, [from](const auto& r) { return r.to <= from; });
  for (; range != ranges_.end() && range->from < to; ++range) {
    if (!owner.OwnsKeysOf(service::DatabaseOf(range->from))) continue;
    parts.push_back({std::string(from), std::string(to)});
    parts.back().NarrowTo(*range);
  }
  return parts;
}

}  // namespace beachdb::history
