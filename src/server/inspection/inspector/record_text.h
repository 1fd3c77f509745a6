// Explains the raw records of job queues and of search indexes, whose bytes say little to a reader.
#pragma once

#include <optional>
#include <string>

#include "beachdb/result.h"
#include "types/records.h"

namespace beachdb::inspector {

// Returns nullopt for any other record. For a damaged record, the text describes the damage.
Result<std::optional<std::string>> DescribeRawRecord(types::Records& records,
                                                     const types::Record& record);

}  // namespace beachdb::inspector
