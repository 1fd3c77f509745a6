#include "memtable/version_chain.h"

#include <new>

namespace beachdb {
namespace {

// Returns the links of `entry`. The oldest version stores none, so it is treated as a list of
// length one that jumps to itself.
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
  // If the next two jumps have equal lengths, the new jump spans both of them.
  const bool merge = head.length - first.length == first.length - second.length;
  new (reinterpret_cast<char*>(entry) - sizeof(VersionLinks))
      VersionLinks{newest, merge ? first.jump : newest, head.length + 1};
  entry->has_older = 1;
  return entry;
}

}  // namespace beachdb
