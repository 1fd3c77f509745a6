// Reads the hashes that share their field names through a template. Redis 8.10 writes them if its
// option hash-min-template-entries is set.
//
//   template (an item of a file) = ID, count, field*
//   value in a file              = listpack (ID, value*) | ID, value*
//   value in a payload           = fields, (listpack (ID, value*) | value*)
//   fields                       = 0, listpack (field*) | 1, count, field*
#pragma once

#include <memory>

#include "beachdb/result.h"
#include "rdb/format.h"
#include "rdb/input.h"
#include "rdb/value_reader.h"

namespace beachdb::rdb {

// Reads the item after Opcode::kHashTemplate into `input.hash_templates`.
Status ReadHashTemplate(Input& input);

bool IsTemplateHash(Encoding encoding, const Input& input);
// REQUIRES: IsTemplateHash(encoding, input).
Result<std::unique_ptr<ValueReader>> OpenTemplateHash(Input& input, Encoding encoding);

}  // namespace beachdb::rdb
