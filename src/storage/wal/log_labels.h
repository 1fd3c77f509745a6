// Prints the bytes of a log record with an explanation of each field, for `wal_dump --hex`. It
// follows docs/internals/formats/record.md, wal.md and batch.md.
//
// The input may be corrupt. Every byte is printed, and bytes that do not match the format are
// labelled as unreadable.
#pragma once

#include <string_view>

#include "format/byte_labels.h"

namespace beachdb {

// Prints the 16-byte header of a WAL record as a hex dump, with a description of each field.
void LabelRecordHeader(ByteLabels& bytes);
// Prints the payload of a WAL record (the seqnos, the applied index and the batch) as a hex dump,
// with a description of each field.
void LabelLogEntry(ByteLabels& bytes);

}  // namespace beachdb
