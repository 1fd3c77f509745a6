// Defines the field tags of manifest records, which edits and snapshot records share. The contents
// of each field are specified in docs/internals/formats/manifest.md, and field_reader.h describes
// how fields are framed.
//
// Even tags mark required fields, so a reader must reject a file that has an even tag it does not
// know. Odd tags mark optional fields, which a reader may skip. When you add a field, the next free
// even tag is 30 and the next free odd tag is 37.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/result.h"
#include "manifest/field_reader.h"
#include "manifest/version_edit.h"

namespace beachdb {

// A flag in FileHeader::compatible_features. It announces that the writer of the MANIFEST maintains
// the fields kRequiredLogs, kEditCount and kClock.
inline constexpr std::uint32_t kFeatureDependencies = 1;

namespace edit_tag {
// The next three tags appear only in the first record of a MANIFEST, which is a snapshot of the
// whole state.
inline constexpr std::uint32_t kComparator = 2;
inline constexpr std::uint32_t kLevelCount = 4;
inline constexpr std::uint32_t kRecordCount = 6;
// The remaining tags appear both in the snapshot record and in edit records.
inline constexpr std::uint32_t kLogNumber = 8;
inline constexpr std::uint32_t kNextFileNumber = 10;
inline constexpr std::uint32_t kLastSeqno = 12;
inline constexpr std::uint32_t kDurableIndex = 14;
inline constexpr std::uint32_t kRemoved = 16;
inline constexpr std::uint32_t kAdded = 18;
inline constexpr std::uint32_t kAddedWithMore = 20;
inline constexpr std::uint32_t kReferences = 22;
inline constexpr std::uint32_t kDeadNote = 23;
inline constexpr std::uint32_t kRemovedValues = 24;
inline constexpr std::uint32_t kAddedValues = 26;
inline constexpr std::uint32_t kDroppedReferences = 28;
inline constexpr std::uint32_t kFlushedLogs = 29;
inline constexpr std::uint32_t kRequiredLogs = 31;
inline constexpr std::uint32_t kEditCount = 33;
inline constexpr std::uint32_t kClock = 35;
}  // namespace edit_tag

// These functions encode and decode the facts that the manifest records for every kind of table.
void PutFileFacts(std::string& out, const FileMetadata& file);
Status TakeFileFacts(FieldReader& in, FileMetadata& file);
// Checks that the facts about one table do not contradict each other.
Status CheckMetadata(const FieldReader& in, const FileMetadata& file);

// Decodes the field at which the reader `in` is positioned, and stores the result in `edit`.
Status TakeEditField(FieldReader& in, VersionEdit& edit);

}  // namespace beachdb
