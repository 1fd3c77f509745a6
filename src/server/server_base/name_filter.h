// A compact superset of the channels or the keys that the clients of one node want. An observer
// sends it to its source. docs/internals/formats/peer-protocol.md specifies it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace beachdb::cluster {

class NameFilter {
 public:
  // A filter that would exceed one of these two limits matches everything.
  static constexpr std::size_t kNamesMax = 2048;
  static constexpr std::size_t kPrefixesMax = 64;
  static constexpr std::size_t kPrefixBytesMax = 64;  // A longer prefix is shortened.

  // The default filter matches nothing.
  static NameFilter Everything();

  void AddName(std::string_view name);
  void AddPrefix(std::string_view prefix);

  // Returns true for all that was added, and for at most about one of 1,000 other names.
  bool Matches(std::string_view name) const;
  // Returns whether every name with this prefix matches.
  bool MatchesPrefix(std::string_view prefix) const;
  bool matches_everything() const { return MatchesPrefix(""); }
  // Returns whether the filter is sorted and within its limits. Check this after decoding one.
  bool is_valid() const;

  friend bool operator==(const NameFilter&, const NameFilter&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.hashes_, self.prefixes_); }

 private:
  std::vector<std::uint32_t> hashes_;  // sorted
  std::vector<std::string> prefixes_;  // sorted; none begins with another one
};

}  // namespace beachdb::cluster
