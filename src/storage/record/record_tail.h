// Reads the records at the end of a file to which another process may be appending. Unlike a
// RecordReader, these functions start with a small read, so finding no new record is cheap.
//
// Errors: an error means that the file cannot be read. The records that were appended to `out`
// before the error are valid.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"

namespace beachdb {

// Appends the consecutive valid records that are stored at `position` to `out`, in their encoded
// form. `offset` is the file offset for which the first record was encoded. It differs from
// `position` only in the staging area of a WAL file. Returns the size of the record that follows
// them if that record has a plausible header but a wrong checksum, and 0 otherwise.
Result<std::uint64_t> AppendValidRecords(File& file, const FileIdentity& identity,
                                         std::uint64_t position, std::uint64_t offset,
                                         std::string& out);

// Appends the consecutive valid records at `offset` to `out`. Returns false if they end at an
// invalid record that is followed by a valid one, which means that the file may be damaged. A
// record that is invalid only because its append is in progress does not count.
Result<bool> ReadRecordTail(File& file, const FileIdentity& identity, std::uint64_t offset,
                            std::string& out);

}  // namespace beachdb
