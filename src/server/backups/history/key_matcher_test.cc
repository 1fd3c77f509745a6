// Compares KeyMatcher with a plain match of each key against each pattern. The alphabet is small,
// so the ranges of the patterns are often equal, nested or adjacent.
#include "history/key_matcher.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "protocol/words.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::history::key_matcher_test {
namespace {

constexpr int kUsedDatabases[] = {0, 1, 15};
constexpr char kLetters[] = {'\0', 'a', 'b', '*', '\xff'};

// Returns all stored keys whose names have at most three letters.
std::vector<std::string> AllKeys() {
  std::vector<std::string> names = {""};
  for (std::size_t i = 0; names[i].size() < 3; ++i) {
    for (const char letter : kLetters) names.push_back(names[i] + letter);
  }
  std::vector<std::string> keys;
  for (const int database : kUsedDatabases) {
    for (const std::string& name : names) {
      if (service::CheckKey(database, name).ok())
        keys.push_back(service::StoredKey(database, name));
    }
  }
  return keys;
}

std::string RandomPattern(Random& random) {
  constexpr const char* kEndings[] = {"", "", "*", "*", "?", "[ab]", "*a"};
  std::string pattern;
  for (std::uint64_t i = random.Uniform(3); i > 0; --i) {
    const char letter = kLetters[random.Uniform(std::size(kLetters))];
    if (letter == '*') pattern += '\\';
    pattern += letter;
  }
  return pattern + kEndings[random.Uniform(std::size(kEndings))];
}

KeyFilter RandomFilter(Random& random) {
  KeyFilter filter{.pattern = RandomPattern(random)};
  if (random.OneIn(2)) filter.database = kUsedDatabases[random.Uniform(std::size(kUsedDatabases))];
  for (std::uint64_t i = random.Uniform(5); i > 0; --i)
    filter.other_patterns.push_back(RandomPattern(random));
  return filter;
}

Ownership RandomOwner(Random& random) {
  cluster::Layout layout;
  for (char& kind : layout.kinds) {
    if (random.OneIn(2)) kind = cluster::Layout::kHashed;
  }
  Ownership owner(layout);
  owner.Add(static_cast<cluster::ShardNumber>(random.OneIn(2) ? 1 : 2 + random.Uniform(6)));
  return owner;
}

bool IsSelected(const KeyFilter& filter, const std::string& stored) {
  const auto fits = [&](const std::string& pattern) {
    return protocol::GlobMatches(pattern, service::ClientKey(stored));
  };
  return (!filter.database || *filter.database == service::DatabaseOf(stored)) &&
         (fits(filter.pattern) || std::ranges::any_of(filter.other_patterns, fits));
}

// Checks that the parts are sorted, disjoint and within [from, to), and that they contain each
// selected key of that range.
void CheckParts(const std::vector<service::KeyRange>& parts, const std::string& from,
                const std::string& to, const std::vector<std::string>& selected) {
  std::string end = from;
  for (const service::KeyRange& part : parts) {
    ASSERT_TRUE(end <= part.from && part.from < part.to && part.to <= to);
    end = part.to;
  }
  for (const std::string& key : selected) {
    const auto has_key = [&](const auto& part) { return part.from <= key && key < part.to; };
    ASSERT_EQ(std::ranges::any_of(parts, has_key), from <= key && key < to)
        << testing::PrintToString(key);
  }
}

TEST(KeyMatcherTest, NoShortcutLosesAKeyThatAnyPatternMatches) {
  const std::vector<std::string> keys = AllKeys();
  const std::string after_all = "\xff\xff\xff";
  for (CampaignSeeds seeds(500); const auto seed = seeds.Next();) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    Random random(*seed);
    const KeyFilter filter = RandomFilter(random);
    const Ownership owner = RandomOwner(random);
    const KeyMatcher matcher(filter);
    std::vector<std::string> selected;
    for (const std::string& key : keys) {
      const bool is_selected = IsSelected(filter, key) && owner.Owns(key);
      ASSERT_EQ(matcher.Matches(key, owner), is_selected) << testing::PrintToString(key);
      if (is_selected) selected.push_back(key);
    }
    ASSERT_TRUE(selected.empty() || matcher.MayMatch(owner));
    for (int i = 0; i < 10; ++i) {
      const std::string from = i == 0 ? "" : keys[random.Uniform(keys.size())];
      const std::string to = i <= 1 ? after_all : keys[random.Uniform(keys.size())];
      if (from >= to) continue;
      ASSERT_NO_FATAL_FAILURE(CheckParts(matcher.Narrow(from, to, owner), from, to, selected));
    }
  }
}

}  // namespace
}  // namespace beachdb::history::key_matcher_test
