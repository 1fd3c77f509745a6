// A new thread inherits the priority and the processors of the thread that starts it. The engine
// starts its background threads on demand, so any thread that writes could pass on its own.
#pragma once

namespace beachdb {

// A thread sets this flag if its priority or its processors may differ from those of the process.
// The executor then lets one of its own threads start the threads that this one needs.
inline constinit thread_local bool has_own_scheduling = false;

}  // namespace beachdb
