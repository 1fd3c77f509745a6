// Writes the files of a small sample database, which are the input for the golden dump tests and
// the independent parsers. The bytes are identical on every run, because the database identity and
// the clock are fixed and the format writers are called without the engine.
#pragma once

#include <string>

namespace beachdb {

// These are the files that WriteSampleFiles creates. Together they use every feature of the
// formats, and include keys and values that are not text.
inline constexpr char kSampleManifest[] = "MANIFEST-000001";  // comes with CURRENT and IDENTITY
inline constexpr char kSampleLog[] = "000008.wal";
inline constexpr char kSampleRecycledLog[] = "000010.wal";  // stale records follow the valid ones
inline constexpr char kSampleTable[] = "000007.sst";        // uncompressed
inline constexpr char kSampleLz4Table[] = "000011.sst";     // the same entries, compressed with LZ4
inline constexpr char kSampleWideTable[] = "000012.sst";  // has a block over 64 KiB, and no filter
// has range tombstones and a put with a TTL
inline constexpr char kSampleRangesTable[] = "000013.sst";
inline constexpr char kSampleValueTable[] = "000014.sst";
inline constexpr char kSampleReferencesTable[] = "000015.sst";  // refers to kSampleValueTable
// belongs to a second database, whose edits add, collect and remove value tables
inline constexpr char kSampleValuesManifest[] = "values/MANIFEST-000021";

// Writes the sample files into the empty directory `folder`. Any error fails the running test.
void WriteSampleFiles(const std::string& folder);

}  // namespace beachdb
