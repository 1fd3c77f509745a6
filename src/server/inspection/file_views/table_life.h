// Reconstructs why a table file exists, for `beach why` and the inspector.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json.hpp>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb {

struct LoggedEvent {
  std::string line;
  nlohmann::json event;
};

// The events that created a table, moved it to another level, or replaced it with other tables.
struct TableLife {
  std::vector<LoggedEvent> events;
  bool used_up = false;  // True if a compaction or a collection has consumed the table.
};

// Returns the events of the table `number` that the event log in `directory` still has.
Result<TableLife> LifeOfTable(FileSystem& fs, const std::string& directory, std::uint64_t number);

// Returns a phrase that says which job wrote a table. The arguments are the table's properties, and
// `origin` is a result of TableOriginName. `level` is negative for a value table.
std::string OriginText(std::string_view origin, std::uint64_t job, int level,
                       const std::vector<std::uint64_t>& inputs);

}  // namespace beachdb
