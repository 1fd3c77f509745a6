// Reads a stream as the rows of value_reader.h. A number in brackets is the first version of the
// encoding that has the field.
//
//   stream   = count, node*, size, last ID, [2] first ID, [2] max deleted ID, [2] entries added,
//              count, group*, [4] (duration, size, count, producer*, messages added, duplicates)
//   node     = string (a raw ID), string (a listpack; see stream_node.h)
//   group    = name, last ID, [2] entries read, count, (raw ID, time, deliveries)*,
//              count, consumer*, [5] count, [5] raw ID* (the entries that XNACK has released)
//   consumer = name, seen time, [3] active time, count, raw ID*
//   producer = name, count, (name of the message, ID)*
//
// An ID is two lengths, a raw ID is two big-endian numbers of 8 bytes, and a time has 8 bytes.
#pragma once

#include <memory>

#include "beachdb/result.h"
#include "rdb/format.h"
#include "rdb/input.h"
#include "rdb/value_reader.h"

namespace beachdb::rdb {

bool IsStream(Encoding encoding, const Input& input);
// REQUIRES: IsStream(encoding, input).
Result<std::unique_ptr<ValueReader>> OpenStream(Input& input, Encoding encoding);

}  // namespace beachdb::rdb
