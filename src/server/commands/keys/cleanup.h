// The background work that collections ask for with Collection::ScheduleCleanup.
#pragma once

#include <cstdint>

#include "beachdb/result.h"

namespace beachdb::service {

class Call;

// Deletes the request for the body `id` at `due_ms`, and runs one step of its collection's cleanup.
// Does nothing if the request does not exist or is not due.
Status RunCleanup(Call& call, std::uint64_t due_ms, std::uint64_t id);

}  // namespace beachdb::service
