#include "tools/migrate/follow_target.h"

#include <algorithm>
#include <iterator>
#include <random>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/strings.h"
#include "base/try.h"
#include "io/clock.h"
#include "protocol/words.h"
#include "service/time_units.h"
#include "tools/beach/indexes.h"
#include "tools/beach/interruption.h"

namespace beachdb::tools {
namespace {

constexpr std::string_view kFollowPhaseNames[] = {"none", "copying", "following", "finishing"};

constexpr std::string_view kSkippedLabel = "skipped=";

// Takes an entry of COMMAND INFO. XGROUP has the flag only on its subcommands.
bool MayWrite(const Answer& command) {
  constexpr std::size_t kFlagsIndex = 2, kSubcommandsIndex = 9;
  const std::vector<Answer>& fields = command.items;
  const auto is_write = [](const Answer& flag) { return flag.bytes == "write"; };
  return (fields.size() > kFlagsIndex &&
          std::ranges::any_of(fields[kFlagsIndex].items, is_write)) ||
         (fields.size() > kSubcommandsIndex &&
          std::ranges::any_of(fields[kSubcommandsIndex].items, MayWrite));
}

}  // namespace

// The text begins with the count of skipped keys, unless that is 0.
std::string EncodeFollowPosition(const FollowPosition& position) {
  return fmt::format(
      "{}{} {} {} {} {}",
      position.skipped == 0 ? "" : fmt::format("{}{} ", kSkippedLabel, position.skipped),
      kFollowPhaseNames[static_cast<int>(position.phase)], position.id, position.offset,
      position.database, position.source);
}

Result<FollowPosition> DecodeFollowPosition(const Answer& answer) {
  if (!answer.bytes || answer.bytes->empty()) return FollowPosition();
  std::string_view rest = *answer.bytes;
  const auto take = [&rest] {
    const std::string_view word = rest.substr(0, rest.find(' '));
    rest.remove_prefix(std::min(word.size() + 1, rest.size()));
    return word;
  };
  const std::int64_t skipped =
      rest.starts_with(kSkippedLabel)
          ? protocol::ParseInteger(take().substr(kSkippedLabel.size())).value_or(-1)
          : 0;
  const auto* const phase = std::ranges::find(kFollowPhaseNames, take());
  const std::string_view id = take();
  const std::int64_t offset = protocol::ParseInteger(take()).value_or(-1);
  const std::int64_t database = protocol::ParseInteger(take()).value_or(-1);
  if (phase == std::end(kFollowPhaseNames) || offset < 0 || database < 0 || skipped < 0) {
    return Error(
        Code::kNotSupported,
        fmt::format("the stored position '{}' is of another version of beach; use that one",
                    EscapeBytes(*answer.bytes)));
  }
  return FollowPosition{static_cast<FollowPosition::Phase>(phase - kFollowPhaseNames),
                        std::string(id),
                        static_cast<std::uint64_t>(offset),
                        static_cast<std::uint64_t>(database),
                        std::string(rest),
                        static_cast<std::uint64_t>(skipped)};
}

std::string NewRunName() {
  std::random_device random;
  return fmt::format("{:08x}{:08x}", random(), random());
}

Result<FollowTarget> FollowTarget::Connect(const Common& common) {
  FollowTarget target;
  ASSIGN_OR_RETURN(target.remote_, Remote::Connect(common, kBeachdTimeoutMs));
  ASSIGN_OR_RETURN(const bool can_follow, target.HasCommand("beach.follow"));
  if (!can_follow)
    return Error(Code::kNotSupported, "this beachd is too old to follow Redis: upgrade it");
  ASSIGN_OR_RETURN(target.is_sharded_, target.remote_->IsSharded());
  if (target.is_sharded_) return target;
  RETURN_IF_ERROR(target.ReadPosition());  // This fails unless the user is an admin.
  ASSIGN_OR_RETURN(const Answer limits, target.Ask(SizeLimits::Request()));
  ASSIGN_OR_RETURN(target.limits_, SizeLimits::Of(limits));
  return target;
}

std::uint64_t FollowTarget::bytes_max() const {
  constexpr std::uint64_t kRequestOverhead = 8u << 10;
  return std::max(limits_.request, 2 * kRequestOverhead) - kRequestOverhead;
}

Result<Answer> FollowTarget::Ask(const Client::Words& words) {
  for (bool has_waited = false;; has_waited = true) {
    Answer answer = std::move(remote_->client().Pipeline({&words, 1}).front());
    if (answer.status.ok()) {
      if (has_waited) Say("beach", "beachd answers again");
      return answer;
    }
    const Error& error = answer.status.error();
    if (error.code() == Code::kConflict) return Error(Code::kBusy, std::string(kTakenOver));
    if (error.code() != Code::kBusy && error.code() != Code::kIoError) return error;
    RETURN_IF_ERROR(Interruption::Check());
    if (!has_waited) Say("beach", "waiting for beachd: " + error.message());
    SystemClock().SleepNanos(100 * service::kMillisecond);
  }
}

std::string FollowTarget::NewToken() { return fmt::format("{}-{}", name_, ++tokens_made_); }

Result<FollowPosition> FollowTarget::ReadPosition() {
  ASSIGN_OR_RETURN(const Answer answer, Ask({"BEACH.FOLLOW", "POSITION"}));
  return DecodeFollowPosition(answer);
}

Result<bool> FollowTarget::HasRecord() {
  ASSIGN_OR_RETURN(const Answer answer, Ask({"BEACH.FOLLOW", "POSITION"}));
  return answer.bytes.has_value();
}

Result<FollowPosition> FollowTarget::Claim() {
  token_ = NewToken();
  ASSIGN_OR_RETURN(const Answer answer, Ask({"BEACH.FOLLOW", "CLAIM", token_}));
  return DecodeFollowPosition(answer);
}

Status FollowTarget::Apply(std::string_view commands, const FollowPosition& position) {
  if (commands.size() > bytes_max()) {
    return Error(Code::kInvalidArgument,
                 fmt::format("a write of {} is too large for beachd: raise its max-request-size "
                             "above that size, and its client-memory above five times that size",
                             FormatBytes(commands.size())));
  }
  std::string next = NewToken();
  RETURN_IF_ERROR(
      Ask({"BEACH.FOLLOW", "APPLY", token_, next, EncodeFollowPosition(position), commands}));
  token_ = std::move(next);
  return OkStatus();
}

Status FollowTarget::ReleaseTtls(const std::function<void()>& on_step) {
  for (std::optional<std::string> from = ""; from;) {
    ASSIGN_OR_RETURN(Answer answer, Ask({"BEACH.FOLLOW", "RELEASE", token_, *from}));
    from = std::move(answer.bytes);
    on_step();
  }
  return OkStatus();
}

Status FollowTarget::End() {
  RETURN_IF_ERROR(Ask({"BEACH.FOLLOW", "END", token_}));
  return OkStatus();
}

Result<bool> FollowTarget::HasKeys() {
  Result<std::vector<int>> databases = DatabasesWithKeys(*remote_);
  const auto may_pass = [](Code code) { return code == Code::kBusy || code == Code::kIoError; };
  if (!databases.ok() && !is_sharded_ && may_pass(databases.error().code())) {
    RETURN_IF_ERROR(ReadPosition());  // This waits until the server answers again.
    databases = DatabasesWithKeys(*remote_);
  }
  RETURN_IF_ERROR(databases);
  return !databases->empty();
}

Result<bool> FollowTarget::HasData() {
  ASSIGN_OR_RETURN(const bool has_keys, HasKeys());
  ASSIGN_OR_RETURN(const bool has_functions, HasCommand("function"));
  if (has_keys || !has_functions) return has_keys;
  ASSIGN_OR_RETURN(const Answer libraries, Ask({"FUNCTION", "LIST"}));
  if (!libraries.items.empty()) return true;
  ASSIGN_OR_RETURN(const IndexDefinitions indexes, IndexesOfServer(*remote_));
  return !indexes.empty();
}

Result<FollowTarget::Command> FollowTarget::LookUp(std::string_view name) {
  if (const auto known = commands_.find(name); known != commands_.end()) return known->second;
  ASSIGN_OR_RETURN(const Answer info, Ask({"COMMAND", "INFO", name}));
  const bool exists = !info.items.empty() && !info.items[0].items.empty();
  return commands_[std::string(name)] = {exists, exists && MayWrite(info.items[0])};
}

Result<bool> FollowTarget::IsWriteCommand(std::string_view name) {
  ASSIGN_OR_RETURN(const Command command, LookUp(name));
  return command.writes;
}

Result<bool> FollowTarget::HasCommand(std::string_view name) {
  ASSIGN_OR_RETURN(const Command command, LookUp(name));
  return command.exists;
}

Error RefusedWrite(const Error& refusal, std::string_view write, std::string_view advice) {
  // An exceeded limit has the code kNotSupported, whose exit code would be misleading.
  return {refusal.code() == Code::kNotSupported ? Code::kInvalidArgument : refusal.code(),
          fmt::format("beachd refused {}: {}{}", write, refusal.message(), advice)};
}

Error RefusedDeletion(const FollowPosition& position, std::string_view source,
                      std::string_view target) {
  const std::string held = position.source.empty() ? "keys, indexes or function libraries"
                                                   : "what it has copied from " + position.source;
  return {Code::kInvalidArgument,
          fmt::format("{0} holds {1}, which a copy of {2} would delete: use an empty {0}, or "
                      "allow the deletion with --replace",
                      target, held, source)};
}

void AppendFollowedCommand(std::string& commands, std::uint64_t database,
                           protocol::Arguments words) {
  // This is a row of types/transfer/chunk.h.
  PutVarint64(commands, words.size() + 1);
  PutLengthPrefixed(commands, std::to_string(database));
  for (const std::string_view word : words) PutLengthPrefixed(commands, word);
}

}  // namespace beachdb::tools
