// Returns events from EVENTS.log in the form of docs/internals/http-inspector.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb {

// Returns a sentence that explains the reason of a flush, compaction or move. The result is empty
// if the reason is unknown.
std::string_view ExplainReason(std::string_view reason);

// Returns the reply of the route `events`. `cursor` is empty, or the field "next" of an earlier
// reply. The function reads at most about 128 KiB.
Result<std::string> EventTailJson(FileSystem& fs, const std::string& directory,
                                  std::string_view cursor);

// Returns a JSON array of the events that created, moved or consumed the table `number`.
Result<std::string> TableEventsJson(FileSystem& fs, const std::string& directory,
                                    std::uint64_t number);

}  // namespace beachdb
