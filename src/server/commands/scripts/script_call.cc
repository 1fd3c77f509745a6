#include "commands/scripts/script_call.h"

#include <utility>

#include "service/errors.h"

namespace beachdb::service {

Result<scripts::Invocation> ScriptCall::Prepare(scripts::Writes writes, std::int64_t key_count) {
  const bool only_reads = call_.command.spec->has(kOnlyReads);
  if (only_reads && writes == scripts::Writes::kYes)
    return InvalidArgument("Can not execute a script with write flag using *_ro command.");
  if (only_reads || writes == scripts::Writes::kNo) host_.ForbidWrites();
  const auto count = static_cast<std::size_t>(key_count);
  keys_.reserve(count);
  for (const std::string_view key : call_.args.subspan(3, count)) keys_.push_back(ClientKey(key));
  return scripts::Invocation{host_, call_.service.settings.script_memory, keys_,
                             call_.args.subspan(3 + count)};
}

Status ScriptCall::Finish(const Result<scripts::Outcome>& outcome) {
  if (!outcome.ok()) return outcome.error();
  // An error of the script is a reply, not a failed status, so that its earlier writes stay.
  if (*outcome == scripts::Outcome::kErrorReply)
    call_.service.metrics.Of(*call_.command.spec).failed.Add();
  return OkStatus();
}

Status CheckKeyCount(const Call& call, std::int64_t count) {
  if (count < 0) return InvalidArgument("Number of keys can't be negative");
  if (std::cmp_greater(count, call.args.size() - 3))
    return InvalidArgument("Number of keys can't be greater than number of args");
  return OkStatus();
}

}  // namespace beachdb::service
