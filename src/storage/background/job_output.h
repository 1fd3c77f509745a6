// Where flushes, compactions, recoveries and bulk loads write their tables: into the database.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "beachdb/events.h"
#include "cache/block_cache.h"
#include "compaction/table_writer.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"

namespace beachdb {

// `stop`, `cache`: see OutputContext. All four must outlive it.
OutputContext OutputOf(EngineContext& context, LsmTree& tree, const std::atomic<bool>& stop,
                       BlockCache* cache = nullptr);

// Of the tables that a merge into `level` makes.
Compression CompressionAt(int level, const Version& version, const Options& options);

// What a job tells of itself.
std::vector<std::uint64_t> NumbersOf(const std::vector<FileMetadata>& files);
Event EventOf(EventKind kind, const JobResult& job, const std::vector<std::uint64_t>& made);

}  // namespace beachdb
