// Converts the expiry times of a restored database to the system clock, which judges them from then
// on. The original judged them by its expiry clock (see server_base/clock_records.h). If the two
// clocks agreed, as they usually do, the conversion costs one lookup.
//
// All functions return the warnings for the operator.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "archive/survey.h"
#include "beachdb/db.h"

namespace beachdb::archive {

// Makes the search indexes of a database begin again, because their records hold expiry times. The
// caller supplies it, because this layer lies beside that of search. Without it, a database with
// indexes cannot be converted.
using RestartIndexes = std::function<Status(Db&)>;

// Converts a database whose expiry clock was `lead_ms` ahead. The requirements are those of
// types::ShiftExpiryTimes.
Result<std::vector<std::string>> RemoveClockLead(Db& db, std::int64_t lead_ms,
                                                 const RestartIndexes& restart_indexes);

// Converts a database that has the state at `position` of a log. The requirements are those of
// types::ShiftExpiryTimes.
Result<std::vector<std::string>> AdoptSystemClock(Db& db, const LogSurvey& log,
                                                  std::uint64_t position,
                                                  const RestartIndexes& restart_indexes);

// Restores the backup of a repository into `directory`, and converts it. `copy` must restore the
// backup into an empty folder, and may be called twice. An interrupted conversion leaves a
// directory that cannot be opened.
Result<std::vector<std::string>> RestoreWithSystemClock(
    const std::string& directory, Options options,
    const std::function<Status(const std::string& folder)>& copy,
    const RestartIndexes& restart_indexes = nullptr);

}  // namespace beachdb::archive
