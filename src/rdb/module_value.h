// Reads the two types that are stored as values of modules (see format.h).
//
//   JSON document = kJsonModuleId, kString, string (the text), kEnd
//   Bloom filter  = kBloomModuleId, row*, kEnd
//   row           = kUnsigned, length (the number of strings), (kString, string)*
#pragma once

#include <memory>

#include "beachdb/result.h"
#include "rdb/input.h"
#include "rdb/value_reader.h"

namespace beachdb::rdb {

// Works like ValueReader::Open for Encoding::kModule.
Result<std::unique_ptr<ValueReader>> OpenModuleValue(Input& input);

}  // namespace beachdb::rdb
