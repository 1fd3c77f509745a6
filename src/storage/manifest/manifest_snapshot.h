// Encodes and decodes the snapshot of the whole state with which every MANIFEST begins. The format
// is specified in docs/internals/formats/manifest.md.
//
// The first record has the type kManifestSnapshot. It stores the key order, the number of levels,
// and the number of records in the snapshot. The rest of it is encoded like an edit that adds all
// tables. Tables that do not fit in the first record follow in edit records.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "manifest/manifest_state.h"
#include "manifest/version.h"
#include "manifest/version_edit.h"

namespace beachdb {

// The name of the only supported key order, which compares unsigned bytes.
inline constexpr std::string_view kComparatorName = "bytewise";
// The target size in bytes of one record of a MANIFEST's initial snapshot. Once a record reaches
// this size, the list of tables continues in a new record. A record can exceed the target by the
// metadata of one table, which is at most 128 KiB.
inline constexpr std::size_t kSnapshotRecordBytes = 1u << 20;

struct ManifestSnapshot {
  std::string comparator{kComparatorName};
  std::uint64_t levels = kLevels;
  std::uint64_t records = 1;  // records in the snapshot, including this one
  // the counters (such as last_seqno) and the live tables that are stored in this record
  VersionEdit edit;
};

// Encodes `state` as the initial snapshot of a MANIFEST, and returns the record payloads in order.
// The first payload is the snapshot record. If the tables do not all fit in that record, further
// payloads follow, which are edits that add the remaining tables. Only tests set `record_bytes`.
std::vector<std::string> EncodeSnapshot(const ManifestState& state, std::uint64_t next_file_number,
                                        std::size_t record_bytes = kSnapshotRecordBytes);
// Decodes a snapshot record. Returns kCorruption, with the field and offset, if it is malformed.
Result<ManifestSnapshot> DecodeSnapshot(std::string_view bytes);
// Returns kNotSupported if the snapshot uses another key order, or more levels than this build
// supports.
Status CheckSnapshot(const ManifestSnapshot& snapshot);

}  // namespace beachdb
