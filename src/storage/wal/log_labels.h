// Prints the bytes of a log record with an explanation of each field, for `wal_dump --hex`. It
// follows docs/reference/formats/record.md, wal.md and batch.md.
//
// The input may be corrupt. Every byte is printed, and bytes that do not match the format are
// labelled as unreadable.
#pragma once

#include <string_view>

#include "format/byte_labels.h"

namespace beachdb {

// Labels the 16-byte header that precedes a record's payload.
void LabelRecordHeader(ByteLabels& bytes);
// Labels a record's payload: the seqnos, the applied index and the batch.
void LabelLogEntry(ByteLabels& bytes);

}  // namespace beachdb
