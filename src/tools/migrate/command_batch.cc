#include "tools/migrate/command_batch.h"

#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "io/clock.h"
#include "protocol/words.h"
#include "service/keyspace.h"
#include "types/transfer/chunk.h"

namespace beachdb::tools {

bool CommandBatch::is_full() const {
  constexpr std::size_t kCommandsMax = 1024;
  constexpr std::size_t kBytesMax = 1u << 20;
  return has_steps() && (steps_.back().added_commands - applied_commands_ >= kCommandsMax ||
                         steps_.back().end >= kBytesMax);
}

Status CommandBatch::AddWrite(protocol::Arguments command) {
  ASSIGN_OR_RETURN(const protocol::Arguments words,
                   rewriter_.Rewrite(command, SystemClock().WallMicros() / 1000));
  if (words.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const bool exists, target_.HasCommand(words[0]));
  if (!exists) return Error(Code::kNotSupported, "beachd does not have this command");
  const bool needs_database =
      !protocol::Is(words[0], "flushall") && !protocol::Is(words[0], "function") &&
      !protocol::Is(words[0], "publish") && !protocol::Is(words[0], "spublish");
  if (needs_database && database_ >= service::kDatabases)
    return Error(Code::kNotSupported, "BeachDB has only the databases 0 to 15");
  AppendFollowedCommand(commands_, needs_database ? database_ : 0, words);
  ++added_commands_;
  return OkStatus();
}

Status CommandBatch::Add(protocol::Arguments command, std::uint64_t offset) {
  if (protocol::Is(command[0], "multi")) {
    in_transaction_ = true;
  } else if (protocol::Is(command[0], "exec")) {
    in_transaction_ = false;
  } else if (protocol::Is(command[0], "select") && command.size() == 2) {
    const std::int64_t number = protocol::ParseInteger(command[1]).value_or(-1);
    if (number < 0) return Error(Code::kInvalidArgument, "Redis has selected an invalid database");
    database_ = static_cast<std::uint64_t>(number);
  } else if (const Status added = AddWrite(command); !added.ok()) {
    const std::string what =
        fmt::format("{} {} in database {}, at offset {}: {}", EscapeBytes(command[0]),
                    command.size() > 1 ? EscapeBytes(command[1]) : "", database_, offset,
                    added.error().message());
    if (added.error().code() != Code::kNotSupported)
      return Error(added.error().code(), "cannot apply " + what);
    if (if_unsupported_ == IfUnsupported::kRefuse) {
      return Error(Code::kInvalidArgument,
                   "cannot apply " + what + "; --skip-unsupported continues without it");
    }
    Say("beach", "skipped " + what);
    ++skipped_in_step_;
  }
  if (!in_transaction_) {
    steps_.push_back(
        {commands_.size(), offset, database_, added_commands_, std::exchange(skipped_in_step_, 0)});
  }
  return OkStatus();
}

Status CommandBatch::SkipStep(std::string_view commands, FollowPosition& next,
                              const Error& refusal) {
  const std::string write = fmt::format("the write that ends at offset {}", next.offset);
  // Other errors, such as a full disk, are not caused by the step.
  if (refusal.code() != Code::kInvalidArgument && refusal.code() != Code::kNotSupported)
    return RefusedWrite(refusal, write, "; the next run starts with this write");
  if (if_unsupported_ == IfUnsupported::kRefuse) {
    return RefusedWrite(refusal, write,
                        "; all earlier writes are applied, and the next run starts with this one: "
                        "remove the cause, skip the write with --skip-unsupported, or end the "
                        "migration with --detach");
  }
  // The report comes first, so that no step is skipped silently if the process is killed.
  Say("beach", RefusedWrite(refusal, write, "").message());
  RETURN_IF_ERROR(types::Chunk{.rows = commands}.VisitRows([&](types::Row row) -> Result<bool> {
    ++next.skipped;
    Say("beach",
        fmt::format("skipped {} {} in database {}; its keys may now differ from Redis",
                    EscapeBytes(row[1]), row.size() > 2 ? EscapeBytes(row[2]) : "", row[0]));
    return true;
  }));
  return target_.Apply("", next);
}

Status CommandBatch::ApplySteps(std::size_t first, std::size_t end) {
  const std::size_t begin = first == 0 ? 0 : steps_[first - 1].end;
  const Step& last = steps_[end - 1];
  FollowPosition next = position_;
  next.offset = last.offset;
  next.database = last.database;
  for (std::size_t i = first; i < end; ++i) next.skipped += steps_[i].skipped;
  const std::string_view commands = std::string_view(commands_).substr(begin, last.end - begin);
  Status applied = target_.Apply(commands, next);
  if (!applied.ok() && applied.error().code() != Code::kBusy && end - first == 1)
    applied = SkipStep(commands, next, applied.error());
  if (applied.ok()) {
    position_ = std::move(next);
    applied_commands_ = last.added_commands;
    return OkStatus();
  }
  if (applied.error().code() == Code::kBusy || end - first == 1) return applied;
  // The steps may exceed a limit only together. Otherwise the halving finds the step that fails.
  const std::size_t middle = first + (end - first) / 2;
  RETURN_IF_ERROR(ApplySteps(first, middle));
  return ApplySteps(middle, end);
}

Status CommandBatch::Flush() {
  if (steps_.empty()) return OkStatus();
  const Status applied = ApplySteps(0, steps_.size());
  commands_.erase(0, steps_.back().end);
  steps_.clear();
  return applied;
}

}  // namespace beachdb::tools
