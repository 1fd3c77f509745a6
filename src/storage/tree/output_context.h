// Tells the jobs that write tables into the database directory where and how to write them. These
// jobs are flushes, compactions, recovery and bulk loads.
#pragma once

#include <atomic>

#include "cache/block_cache.h"
#include "compaction/table_writer.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"

namespace beachdb {

// Returns the context in which a job writes its tables. See OutputContext for `stop` and `cache`.
// All arguments must outlive the result.
OutputContext OutputOf(EngineContext& context, LsmTree& tree, const std::atomic<bool>& stop,
                       BlockCache* cache = nullptr);

}  // namespace beachdb
