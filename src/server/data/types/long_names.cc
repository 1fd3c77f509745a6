#include "types/long_names.h"

#include <optional>

#include "base/crc32c.h"
#include "base/hash.h"
#include "base/try.h"

namespace beachdb::types {
namespace {

std::string KeyOfLongName(const Collection& collection, std::string_view digest) {
  return collection.KeyOf(Part::kNames).append(digest);
}

}  // namespace

// Two names that differ in only two places can have the same XXH3 with a chance of about 2^-32,
// whatever its width. The CRC is independent of that.
std::string DigestOfName(const Collection& collection, std::string_view name) {
  const XXH128_hash_t hash =
      XXH3_128bits_withSeed(name.data(), name.size(), collection.metadata.seed);
  std::string digest;
  digest.reserve(kNameDigestSize);
  AppendBigEndian(digest, hash.high64);
  AppendBigEndian(digest, hash.low64);
  PutFixed32(digest, crc32c::Value(name));
  return digest;
}

Result<std::string> SpendOnDigest(const Collection& collection, std::string_view name) {
  constexpr std::size_t kHashedBytesPerUnit = 8;
  RETURN_IF_ERROR(collection.records().Spend(name.size() / kHashedBytesPerUnit));
  return DigestOfName(collection, name);
}

Status PutLongName(Collection& collection, std::string_view digest, std::string_view name) {
  collection.metadata.Set(kLongNames, true);
  return collection.Put(KeyOfLongName(collection, digest), name);
}

Status DeleteLongName(const Collection& collection, std::string_view digest) {
  return collection.records().Delete(KeyOfLongName(collection, digest));
}

// Records::Get would copy the name, and count each copy as memory until the command ends.
Result<bool> VisitLongName(const Collection& collection, std::string_view digest,
                           const NameVisitor& visit) {
  const std::string key = KeyOfLongName(collection, digest);
  std::optional<bool> result;
  RETURN_IF_ERROR(collection.records().Scan(key, key + '\0', ScanOrder::kForward,
                                            [&](const Record& record) -> Result<bool> {
                                              ASSIGN_OR_RETURN(result, visit(record.value));
                                              return false;
                                            }));
  if (!result) return collection.Damaged("the record of a long name is missing");
  return *result;
}

Status CheckLongNames(const Collection& collection,
                      const std::function<Status(std::string_view digest)>& visit) {
  return collection.records().Scan(
      collection.KeyOf(Part::kNames), collection.EndOf(Part::kNames), ScanOrder::kForward,
      [&](const Record& record) -> Result<bool> {
        ASSIGN_OR_RETURN(const std::string digest, SpendOnDigest(collection, record.value));
        if (!IsLongName(collection, record.value) || record.key.substr(kPartPrefixSize) != digest)
          return collection.Damaged("a long name is stored under a wrong digest");
        RETURN_IF_ERROR(visit(digest));
        return true;
      });
}

}  // namespace beachdb::types
