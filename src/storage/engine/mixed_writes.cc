// Implements Db::Add, Db::Append and Db::WriteMixed, whose writes the leader of the commit group
// completes or checks.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/try.h"
#include "beachdb/db.h"
#include "engine/active_transaction.h"
#include "engine/engine.h"
#include "write/value_update.h"

namespace beachdb {
namespace {

Result<std::int64_t> CommitUpdate(Engine* engine, const ValueUpdate& update,
                                  const WriteOptions& options) {
  if (!Engine::IsOpen(engine)) return Engine::WhyClosed(engine);
  PendingUpdate pending{update};
  Writer writer;
  RETURN_IF_ERROR(engine->PrepareUpdate(writer, pending, options));
  RETURN_IF_ERROR(engine->Submit(writer));
  return pending.number;
}

// Holds what one request of WriteMixed needs until its group has been committed.
struct PreparedRequest {
  PendingUpdate update;
  std::optional<Transaction> transaction;  // taken from the request, which ends it for the caller
  Writer* writer = nullptr;                // nullptr if the request takes no part in the commit
};

// Makes `writer` perform a request that is not a commit. Returns false if there is nothing to do.
Result<bool> PrepareRequest(Engine& engine, const WriteRequest& request, PendingUpdate& pending,
                            Writer& writer) {
  if (request.kind == RequestKind::kBatch) {
    if (request.batch == nullptr) return Error(Code::kInvalidArgument, "WriteRequest has no batch");
    RETURN_IF_ERROR(engine.PrepareBatch(writer, *request.batch, request.options));
    return !request.batch->empty() || request.options.applied_index != 0;
  }
  pending.update = {
      request.kind == RequestKind::kAdd ? ValueUpdate::Op::kAdd : ValueUpdate::Op::kAppend,
      request.key, request.delta, request.suffix};
  RETURN_IF_ERROR(engine.PrepareUpdate(writer, pending, request.options));
  return true;
}

}  // namespace

Status Engine::PrepareBatch(Writer& writer, const WriteBatch& batch, const WriteOptions& options) {
  RETURN_IF_ERROR(CheckWritable());
  Fill(writer, batch, options);
  return OkStatus();
}

Status Engine::PrepareUpdate(Writer& writer, PendingUpdate& pending, const WriteOptions& options) {
  RETURN_IF_ERROR(CheckWritable());
  RETURN_IF_ERROR(CheckKey(pending.update.key));
  Fill(writer, {}, 0, options);
  writer.update = &pending;
  return OkStatus();
}

Result<std::int64_t> Db::Add(std::string_view key, std::int64_t delta,
                             const WriteOptions& options) {
  return CommitUpdate(engine_.get(), {ValueUpdate::Op::kAdd, key, delta}, options);
}

Result<std::uint64_t> Db::Append(std::string_view key, std::string_view suffix,
                                 const WriteOptions& options) {
  ASSIGN_OR_RETURN(
      const std::int64_t length,
      CommitUpdate(engine_.get(), {ValueUpdate::Op::kAppend, key, 0, suffix}, options));
  return static_cast<std::uint64_t>(length);
}

void Db::WriteMixed(std::span<WriteRequest> requests) {
  Engine* const engine = engine_.get();
  const auto prepare = [engine](const WriteRequest& request, PreparedRequest& prepared,
                                Writer& writer) -> Result<bool> {
    const bool commits = request.kind == RequestKind::kCommit;
    if (commits && request.transaction != nullptr) {
      prepared.transaction.emplace(std::move(*request.transaction));
    }
    if (!Engine::IsOpen(engine)) return Engine::WhyClosed(engine);
    if (!commits) return PrepareRequest(*engine, request, prepared.update, writer);
    if (!prepared.transaction.has_value()) {
      return Error(Code::kInvalidArgument, "WriteRequest has no transaction");
    }
    RETURN_IF_ERROR(prepared.transaction->Check());
    ActiveTransaction& transaction = *prepared.transaction->state_;
    if (&transaction.engine() != engine) {
      return Error(Code::kInvalidArgument, "the transaction belongs to another database");
    }
    return transaction.PrepareCommit(writer, request.options);
  };
  std::vector<PreparedRequest> prepared(requests.size());
  std::vector<Writer> writers(requests.size());
  std::size_t count = 0;
  for (std::size_t i = 0; i < requests.size(); ++i) {
    const Result<bool> takes_part = prepare(requests[i], prepared[i], writers[count]);
    requests[i].result = takes_part.ok() ? OkStatus() : takes_part.error();
    requests[i].number = 0;
    if (takes_part.ok() && *takes_part) prepared[i].writer = &writers[count++];
  }
  if (count > 0) engine->Submit(std::span(writers).first(count));
  for (std::size_t i = 0; i < requests.size(); ++i) {
    if (prepared[i].writer == nullptr) continue;
    requests[i].result = std::move(prepared[i].writer->result);
    if (requests[i].result.ok()) requests[i].number = prepared[i].update.number;
  }
}

}  // namespace beachdb
