#include "tree/output_context.h"

#include "tree/sizes.h"

namespace beachdb {

OutputContext OutputOf(EngineContext& context, LsmTree& tree, const std::atomic<bool>& stop,
                       BlockCache* cache) {
  const Options& options = context.options;
  const IoMode io = options.direct_writes ? IoMode::kDirect : IoMode::kBuffered;
  return {.fs = context.fs,
          .clock = context.clock,
          .directory = context.directory,
          .database = context.database,
          .io = io,
          .new_file_number = [&tree] { return tree.NewFileNumber(); },
          .cache = cache,
          .stop = stop,
          .separation = {.value_bytes_min = LargeValueBytes(options),
                         .inline_bytes = InlineLargeBytes(options),
                         .table_size = options.table_size,
                         .compression = options.compression,
                         .io = io}};
}

}  // namespace beachdb
