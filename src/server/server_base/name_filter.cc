#include "server_base/name_filter.h"

#include <algorithm>
#include <iterator>

#include "base/hash.h"

namespace beachdb::cluster {
namespace {

// Returns 21 bits, which fit into a varint of three bytes.
std::uint32_t ShortHashOf(std::string_view name) {
  return static_cast<std::uint32_t>(Hash64(name) >> 43);
}

}  // namespace

NameFilter NameFilter::Everything() {
  NameFilter filter;
  filter.prefixes_.emplace_back();
  return filter;
}

void NameFilter::AddName(std::string_view name) {
  if (Matches(name)) return;
  const std::uint32_t hash = ShortHashOf(name);
  hashes_.insert(std::ranges::lower_bound(hashes_, hash), hash);
  if (hashes_.size() > kNamesMax) *this = Everything();
}

void NameFilter::AddPrefix(std::string_view prefix) {
  prefix = prefix.substr(0, kPrefixBytesMax);
  if (MatchesPrefix(prefix)) return;
  std::erase_if(prefixes_,
                [prefix](const std::string& other) { return other.starts_with(prefix); });
  prefixes_.emplace(std::lower_bound(prefixes_.begin(), prefixes_.end(), prefix), prefix);
  if (prefix.empty() || prefixes_.size() > kPrefixesMax) *this = Everything();
}

bool NameFilter::Matches(std::string_view name) const {
  return MatchesPrefix(name) ||
         (!hashes_.empty() && std::ranges::binary_search(hashes_, ShortHashOf(name)));
}

bool NameFilter::MatchesPrefix(std::string_view prefix) const {
  const auto after = std::upper_bound(prefixes_.begin(), prefixes_.end(), prefix);
  return after != prefixes_.begin() && prefix.starts_with(*std::prev(after));
}

bool NameFilter::is_valid() const {
  if (hashes_.size() > kNamesMax || prefixes_.size() > kPrefixesMax) return false;
  NameFilter rebuilt;
  for (const std::string& prefix : prefixes_) rebuilt.AddPrefix(prefix);
  return rebuilt.prefixes_ == prefixes_ && std::ranges::is_sorted(hashes_);
}

}  // namespace beachdb::cluster
