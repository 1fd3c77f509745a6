// Runs the manual compactions of Db::CompactRange, one step at a time.
#pragma once

#include <string_view>

#include "background/compaction_scheduler.h"
#include "background/job_context.h"
#include "beachdb/result.h"

namespace beachdb {

// Implements Background::CompactRange on the calling thread.
Status CompactManually(JobContext& jobs, CompactionScheduler& scheduler,
                       const std::string_view* from, const std::string_view* to);

}  // namespace beachdb
