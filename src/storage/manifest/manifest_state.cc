#include "manifest/manifest_state.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/try.h"

namespace beachdb {

namespace {

Status Raise(std::string_view what, const std::optional<std::uint64_t>& to, std::uint64_t& value) {
  if (!to) return OkStatus();
  if (*to < value) {
    return Error(Code::kCorruption, std::string(what) + " goes back from " + std::to_string(value) +
                                        " to " + std::to_string(*to));
  }
  value = *to;
  return OkStatus();
}

bool KeepsVersion(const VersionEdit& edit) {
  return !edit.log_number && edit.added.empty() && edit.removed.empty() &&
         edit.added_values.empty() && edit.removed_values.empty() &&
         edit.dropped_references.empty();
}

}  // namespace

StateBuilder::StateBuilder(const ManifestState& base, std::uint64_t next_file_number)
    : version_(*base.version), numbers_(base), next_file_number_(next_file_number) {}

Status StateBuilder::Apply(const VersionEdit& edit) {
  RETURN_IF_ERROR(ApplyNumbers(edit));
  for (const FileMetadata* file : AddedFiles(edit)) RETURN_IF_ERROR(CheckAgainstNumbers(*file));
  ApplyFlushedLogs(edit);
  if (edit.required_logs) {
    numbers_.required_logs = std::make_shared<const RequiredLogs>(*edit.required_logs);
  }
  if (edit.edit_count) numbers_.edit_count = *edit.edit_count;
  if (edit.clock) numbers_.clock = *edit.clock;
  if (!KeepsVersion(edit)) numbers_.version = nullptr;
  return version_.Apply(edit);
}

void StateBuilder::ApplyFlushedLogs(const VersionEdit& edit) {
  if (!edit.flushed_logs) {
    if (!edit.log_number) return;
    flushed_logs_.reset();
    numbers_.flushed_logs = nullptr;
    return;
  }
  if (!flushed_logs_) {
    flushed_logs_ = numbers_.flushed_logs != nullptr ? *numbers_.flushed_logs : *edit.flushed_logs;
  }
  auto& logs = flushed_logs_->logs;
  for (const LogId& log : edit.flushed_logs->logs) {
    const auto at = std::ranges::lower_bound(logs, log);
    if (at == logs.end() || *at != log) logs.insert(at, log);
  }
}

Status StateBuilder::CheckAgainstNumbers(const FileMetadata& file) const {
  if (file.number >= next_file_number_) {
    return Error(Code::kCorruption,
                 "table " + std::to_string(file.number) +
                     " is added, but its number must be below the next file number " +
                     std::to_string(next_file_number_));
  }
  if (file.largest_seqno > numbers_.last_seqno) {
    return Error(Code::kCorruption, "table " + std::to_string(file.number) + " reaches seqno " +
                                        std::to_string(file.largest_seqno) +
                                        ", but last seqno is " +
                                        std::to_string(numbers_.last_seqno));
  }
  return OkStatus();
}

Status StateBuilder::ApplyNumbers(const VersionEdit& edit) {
  RETURN_IF_ERROR(Raise("log number", edit.log_number, numbers_.log_number));
  RETURN_IF_ERROR(Raise("next file number", edit.next_file_number, next_file_number_));
  RETURN_IF_ERROR(Raise("last seqno", edit.last_seqno, numbers_.last_seqno));
  return Raise("durable index", edit.durable_index, numbers_.durable_index);
}

ManifestState StateBuilder::Finish() && {
  ManifestState state = std::move(numbers_);
  if (state.version == nullptr) state.version = std::move(version_).Finish();
  if (flushed_logs_) state.flushed_logs = std::make_shared<FlushedLogs>(*std::move(flushed_logs_));
  return state;
}

}  // namespace beachdb
