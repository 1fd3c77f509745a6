// The metadata that the manifest records for one live table. This is plain data, because the
// manifest layer cannot read tables.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "format/file_header.h"
#include "kv/expiry.h"
#include "kv/internal_key.h"

namespace beachdb {

// Describes a table that was built outside the database and ingested unchanged (Db::Ingest).
struct FileOrigin {
  FileIdentity identity;  // the identity that its header and checksums use
  Seqno base_seqno = 0;   // added to every seqno in it, to order it among the writes

  friend bool operator==(const FileOrigin&, const FileOrigin&) = default;
};

struct FileMetadata {
  std::uint64_t number = 0;
  std::uint64_t size = 0;      // in bytes; checked when the table is opened
  std::uint32_t checksum = 0;  // CRC-32C of the whole file
  std::uint64_t entries = 0;
  std::uint64_t tombstones = 0;
  std::uint64_t distinct_keys = 0;     // distinct user keys; at most `entries`
  std::uint64_t range_tombstones = 0;  // not included in `entries`
  // Inclusive bounds on the user keys of all entries and range tombstones. `largest` may be the
  // exclusive end of a range, which is not a key in the table.
  std::string smallest;
  std::string largest;
  Seqno smallest_seqno = 0;  // both seqno bounds include the base seqno
  Seqno largest_seqno = 0;
  std::optional<FileOrigin> origin;
  // The number of entries that the table's own range tombstones hide. They were kept because a
  // snapshot needed them when the table was written.
  std::uint64_t range_deleted = 0;
  // The expiry times of the entries, or nullopt if they are unknown, as in tables from older
  // versions.
  std::optional<Endings> endings;

  // Returns a lower bound on the number of entries that have expired by `now`.
  std::uint64_t EndedBy(std::uint64_t now) const {
    return endings.has_value() ? endings->EndedBy(now) : 0;
  }
  // Returns the number of entries that are not the newest version of their key in this table. They
  // were kept because a snapshot needed them when the table was written.
  std::uint64_t old_versions() const { return entries - distinct_keys; }

  // Returns the identity that the file's header should have, if the file belongs to `database`.
  FileIdentity IdentityIn(const DatabaseId& database) const {
    return origin.has_value() ? origin->identity : FileIdentity{database, number};
  }
  Seqno base_seqno() const { return origin.has_value() ? origin->base_seqno : 0; }

  friend bool operator==(const FileMetadata&, const FileMetadata&) = default;
};

using FileRef = std::shared_ptr<const FileMetadata>;

}  // namespace beachdb
