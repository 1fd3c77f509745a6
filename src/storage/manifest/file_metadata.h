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
#include "kv/reference.h"

namespace beachdb {

// Describes a table that was built outside the database and ingested unchanged (Db::Ingest).
struct FileOrigin {
  FileIdentity identity;  // the database ID and file number that the file was built with
  // Readers add this number to every seqno in the table, so that the table's entries are newer than
  // all writes from before the ingestion.
  Seqno base_seqno = 0;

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
  // The smallest and largest user keys of the table, including the keys that its range tombstones
  // cover. Both bounds are inclusive. `largest` may be the exclusive end of a range tombstone, in
  // which case the table has no entry with that key.
  std::string smallest;
  std::string largest;
  // The smallest and largest seqnos in the table. For an ingested table, both already include
  // origin->base_seqno.
  Seqno smallest_seqno = 0;
  Seqno largest_seqno = 0;
  std::optional<FileOrigin> origin;
  // The number of entries in this table that are hidden by range tombstones in the same table.
  // These entries were kept because a snapshot needed them when the table was written.
  std::uint64_t range_deleted = 0;
  // A summary of when the table's entries expire. This field is nullopt if the expiry times are
  // unknown, as they are for tables that older BeachDB releases wrote.
  std::optional<Endings> endings;
  ValueCount references = {};  // the separated values that the table refers to

  // Returns the table's size plus the size of the separated values that it refers to.
  std::uint64_t weight() const { return size + references.bytes; }
  // Returns a lower bound on the number of entries that have expired by `now`.
  std::uint64_t EndedBy(std::uint64_t now) const {
    return endings.has_value() ? endings->EndedBy(now) : 0;
  }
  // Returns the number of entries that are not the newest version of their key in this table. They
  // were kept because a snapshot needed them when the table was written.
  std::uint64_t old_versions() const { return entries - distinct_keys; }

  // Returns the database ID and file number that the table file's header must contain. An ingested
  // table keeps the ID and number with which it was originally built. For any other table, the
  // result is `database` and this table's `number`.
  FileIdentity IdentityIn(const DatabaseId& database) const {
    return origin.has_value() ? origin->identity : FileIdentity{database, number};
  }
  Seqno base_seqno() const { return origin.has_value() ? origin->base_seqno : 0; }

  friend bool operator==(const FileMetadata&, const FileMetadata&) = default;
};

using FileRef = std::shared_ptr<const FileMetadata>;

}  // namespace beachdb
