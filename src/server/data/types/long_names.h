// The fields and members that are too long to be part of an engine key. Such a name is the value of
// a record of its own, and all keys hold its digest in its place. See
// docs/internals/formats/collections.md.
//
// The digest is fast but not cryptographic, so it never decides that two names are equal. A lookup
// also compares the stored name, and a name is refused if another name already has its digest.
//
// REQUIRES for all functions: the collection is a hash, set or sorted set with a body.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "beachdb/options.h"
#include "types/collection.h"

namespace beachdb::types {

inline constexpr std::size_t kNameDigestSize = 20;
// The longest name that fits into a key, after a hash or a score.
inline constexpr std::size_t kShortNameSizeMax = kMaxKeySize - kPartPrefixSize - 8;

// Receives a name, which is valid during the call. Returns whether to continue.
using NameVisitor = std::function<Result<bool>(std::string_view name)>;

inline bool IsLongName(const Collection& collection, std::string_view name) {
  constexpr std::size_t kGenerationSizeMax = 5;
  return name.size() + (collection.metadata.type == Type::kSet ? kGenerationSizeMax : 0) >
         kShortNameSizeMax;
}

// Returns the digest, which depends on the seed of the body. The caller counts the work.
std::string DigestOfName(const Collection& collection, std::string_view name);
// Works like DigestOfName, and counts the work.
Result<std::string> SpendOnDigest(const Collection& collection, std::string_view name);

// Stores the name, and sets kLongNames in the metadata. REQUIRES: no name has this digest.
Status PutLongName(Collection& collection, std::string_view digest, std::string_view name);
Status DeleteLongName(const Collection& collection, std::string_view digest);
// Passes the stored name to `visit` without copying it, and returns the visitor's result. Reports
// damage if no name has this digest.
Result<bool> VisitLongName(const Collection& collection, std::string_view digest,
                           const NameVisitor& visit);
// Checks that each stored name is long and has the digest in its key, and visits the digests.
Status CheckLongNames(const Collection& collection,
                      const std::function<Status(std::string_view digest)>& visit);

}  // namespace beachdb::types
