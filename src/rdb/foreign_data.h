// Reports data that BeachDB cannot store, and steps over it if the caller agrees. Each function
// expects the input just after the opcode, or just after the key.
#pragma once

#include <cstdint>

#include "beachdb/result.h"
#include "rdb/format.h"
#include "rdb/input.h"

namespace beachdb::rdb {

// Returns kNotSupported if the format does not tell where the value ends.
Status SkipForeignValue(Input& input, Encoding encoding);
// Expects the input after the ID of the type.
Status SkipModuleValue(Input& input, std::uint64_t id);
Status SkipModuleData(Input& input);
Status SkipSlotImport(Input& input);
// Does not report the metadata. The caller does so when it has read the key, which follows.
Status SkipKeyMetadata(Input& input);

}  // namespace beachdb::rdb
