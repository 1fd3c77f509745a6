#include "archive/model_node_test_util.h"

#include <algorithm>
#include <string_view>

#include "archive/checkpoint_files.h"
#include "base/check.h"
#include "base/try.h"

namespace beachdb::archive::model {
namespace {

void AddOperations(const ModelEntry& entry, WriteBatch& batch) {
  for (const Operation& operation : entry.operations) {
    const Status added =
        operation.kind == ChangeKind::kPut      ? batch.Put(operation.key, operation.value)
        : operation.kind == ChangeKind::kDelete ? batch.Delete(operation.key)
                                                : batch.DeleteRange(operation.key, operation.value);
    CHECK(added.ok());
  }
}

}  // namespace

Contents CommittedLog::StateAt(std::uint64_t position) const {
  Contents state;
  for (std::uint64_t at = 1; at <= position; ++at) {
    for (const Operation& operation : At(at).operations) {
      if (operation.kind == ChangeKind::kPut) state[operation.key] = operation.value;
      if (operation.kind == ChangeKind::kDelete) state.erase(operation.key);
      if (operation.kind == ChangeKind::kDeleteRange)
        state.erase(state.lower_bound(operation.key), state.lower_bound(operation.value));
    }
  }
  return state;
}

std::uint64_t CommittedLog::WriteAfter(std::uint64_t position) const {
  while (++position <= last()) {
    if (!At(position).operations.empty()) return position;
  }
  return 0;
}

std::uint64_t CommittedLog::WriteUpTo(std::uint64_t position) const {
  while (position > 0 && At(position).operations.empty()) --position;
  return position;
}

Options NodeDbOptions(Environment& environment) {
  Options options;
  options.memory_budget = 4u << 20;
  options.write_buffer = 64u << 10;
  options.log_owner = LogOwner::kCaller;
  options.log = [](LogLevel, std::string_view) {};
  options.environment = &environment;
  return options;
}

Status ModelNode::StartNewTimeline() {
  CHECK(!id.is_cluster);
  earlier_timelines.insert(id.timeline);
  id.timeline = machine.Seed();
  return OkStatus();
}

Point ModelNode::PointAt(std::uint64_t position) const {
  const std::uint64_t exact = log->At(position).history;
  return {position, position == snapshot ? ClusterHistory(TermOfHistory(exact), {}) : exact};
}

SourceRead::Outcome ModelNode::Judge(Point after) const {
  using enum SourceRead::Outcome;
  if (after.position > applied) return id.is_cluster ? kNotYet : kOtherHistory;
  if (after.position < floor && id.is_cluster) return kNotRetained;
  if (!SameHistory(id.is_cluster, after.history, PointAt(after.position).history))
    return kOtherHistory;
  return after.position < floor ? kNotRetained : kRead;
}

Result<SourceRead> ModelNode::Read(Point after, std::size_t bytes_max) {
  constexpr std::uint64_t kEntryOverheadBytes = 30;
  SourceRead read{.outcome = Judge(after), .last = after};
  on_read(read.outcome);
  if (read.outcome != SourceRead::Outcome::kRead) return read;
  while (read.last.position < applied && read.log_bytes <= bytes_max) {
    read.last = PointAt(read.last.position + 1);
    const ModelEntry& entry = log->At(read.last.position);
    WriteBatch batch;
    AddOperations(entry, batch);
    read.log_bytes += batch.bytes().size() + kEntryOverheadBytes;
    if (!batch.empty())
      read.batches.push_back({read.last.position, entry.time_ms, std::string(batch.bytes())});
  }
  return read;
}

void ModelNode::Release(Point point) {
  if (machine.crashed()) return;
  floor = std::max(floor, std::min(point.position, applied));
  on_release(point);
}

Status ModelNode::ApplyLog(Db& db) const {
  const std::uint64_t from = db.AppliedIndex();
  const std::uint64_t to = applied;
  if (from == to) return OkStatus();
  WriteBatch batch;
  for (std::uint64_t at = from + 1; at <= to; ++at) AddOperations(log->At(at), batch);
  return db.Write(batch, {.applied_index = to});
}

Result<std::uint64_t> ModelNode::Checkpoint(const std::string& directory) {
  ASSIGN_OR_RETURN(Db db, Db::Open("/db", NodeDbOptions(machine)));
  Status made = ApplyLog(db);
  if (made.ok()) made = db.Checkpoint(directory);
  RETURN_IF_ERROR(db.Close());
  RETURN_IF_ERROR(made);
  LocalCheckpoint files(machine.file_system(), directory);
  ASSIGN_OR_RETURN(const CheckpointSummary summary, ReadCheckpointSummary(files));
  return summary.applied_index;
}

std::size_t ModelNode::CountLines(const std::string& text) const {
  return static_cast<std::size_t>(
      std::count_if(lines.begin(), lines.end(),
                    [&](const std::string& line) { return line.find(text) != std::string::npos; }));
}

}  // namespace beachdb::archive::model
