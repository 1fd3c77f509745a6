#include "tools/import/chunk_sequence.h"

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "kv/batch_format.h"
#include "kv/expiry.h"
#include "rdb_keys/index_definition.h"
#include "types/transfer/chunk.h"

namespace beachdb::tools {

Status ChunkSequence::Check(const WriteBatch& batch) {
  BatchReader reader(batch.bytes());
  for (BatchOp op; reader.Next(op);) {
    if (op.kind != Kind::kPutMarked) {
      RETURN_IF_ERROR(CheckEnd());
      if (op.kind == Kind::kPut && op.key.starts_with(rdb_keys::kIndexRecordPrefix))
        RETURN_IF_ERROR(rdb_keys::IndexDefinition::Decode(op.value));
      continue;
    }
    ASSIGN_OR_RETURN(const types::Chunk chunk, types::Chunk::Decode(ValueBehindExpiry(op.value)));
    if (!open_ && chunk.part != 0) {
      return Error(Code::kInvalidArgument,
                   fmt::format("expected part 0 of the {} '{}', found part {}",
                               types::NameOf(chunk.type), EscapeBytes(op.key), chunk.part));
    }
    if (open_ &&
        (op.key != open_->key || chunk.type != open_->type || chunk.part != open_->next_part))
      return CheckEnd();
    open_.reset();
    if (chunk.more) open_ = Open{std::string(op.key), chunk.type, chunk.part + 1};
  }
  return OkStatus();
}

Status ChunkSequence::CheckEnd() const {
  if (!open_) return OkStatus();
  return Error(Code::kInvalidArgument,
               fmt::format("the {} '{}' is incomplete: its part {} is missing",
                           types::NameOf(open_->type), EscapeBytes(open_->key), open_->next_part));
}

}  // namespace beachdb::tools
