#include "memtable/version_chain.h"

#include <new>

namespace beachdb {
namespace {

// Returns the links from `entry` to the older versions of its key. The oldest version has no stored
// links. For that version, the function returns a length of 1 and a `jump` pointer to `entry`
// itself, so that PushVersion needs no special case.
VersionLinks LinksOrRoot(const Entry* entry) {
  return entry->has_older ? LinksOf(entry) : VersionLinks{nullptr, entry, 1};
}

}  // namespace

Entry* PushVersion(Arena& arena, const Entry* newest, std::string_view key, std::uint64_t trailer,
                   std::string_view value) {
  CHECK(trailer > newest->trailer);
  Entry* entry = NewEntry(arena, sizeof(VersionLinks), key, trailer, value);
  const VersionLinks head = LinksOrRoot(newest);
  const VersionLinks first = LinksOrRoot(head.jump);
  const VersionLinks second = LinksOrRoot(first.jump);
  // Choose the target of the new entry's `jump` pointer, which lets searches skip many versions at
  // once. Consider the two consecutive jumps that start at `newest`. If both skip the same number
  // of versions, the new pointer leads to the destination of the second jump. Otherwise the new
  // pointer leads to `newest`. This rule limits a search to O(log n) steps.
  const bool merge = head.length - first.length == first.length - second.length;
  new (reinterpret_cast<char*>(entry) - sizeof(VersionLinks))
      VersionLinks{newest, merge ? first.jump : newest, head.length + 1};
  entry->has_older = 1;
  return entry;
}

}  // namespace beachdb
