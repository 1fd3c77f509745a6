// Tells whether the machine has a processor that no thread is using at this moment.
//
// The answer is one sample of /proc/loadavg, which covers the whole machine. It ignores the CPU
// affinity and the CPU quota of the process. Use it only to decide when optional work starts.
#pragma once

#include <string_view>

namespace beachdb {

// Returns true if `load_average`, the text of /proc/loadavg, lists fewer runnable threads than
// `processors`. Also returns true if the text has another format, or if `processors` is 0.
bool ShowsIdleProcessor(std::string_view load_average, unsigned processors);

// Applies ShowsIdleProcessor to the current load, in which the caller counts as a runnable thread.
// Returns true if /proc/loadavg cannot be read. The function is thread-safe.
bool SampleIdleProcessor(unsigned processors);

}  // namespace beachdb
