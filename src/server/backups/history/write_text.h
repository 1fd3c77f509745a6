// Describes the record of a key, and a write of it, in one short line. No function reads a body.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "types/records.h"

namespace beachdb::history {

// Returns the name that the TYPE command reports.
std::string_view TypeText(const types::Record& record);
// Returns text such as `3 fields, expires 2026-01-31T09:30:00.000Z`. `lead_ms` is that of Instant.
Result<std::string> RecordText(const types::Record& record, std::int64_t lead_ms);
// Returns how a batch has changed the elements of a collection, such as `+ "a" "1", - "b"`. The
// text is empty if that is unknown. `before` is null for a new key.
Result<std::string> ElementsText(types::Records& records, const types::Record* before,
                                 const types::Record& after, std::string_view batch);

}  // namespace beachdb::history
