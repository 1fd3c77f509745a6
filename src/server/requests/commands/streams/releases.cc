// XNACK, which returns pending entries to their group, so that any consumer can claim them at once.
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "commands/option_parser.h"
#include "commands/streams/stream_commands.h"
#include "commands/streams/stream_steps.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

struct ReleaseOptions {
  Arguments ids;
  std::optional<std::uint64_t> deliveries;  // If it is set, it replaces the count.
  bool undoes_delivery = false;
  bool creates_pending = false;
};

Result<ReleaseOptions> ParseReleaseOptions(const Call& call) {
  ReleaseOptions parsed;
  if (call.Is(3, "silent")) {
    parsed.undoes_delivery = true;
  } else if (call.Is(3, "fatal")) {
    parsed.deliveries = INT64_MAX;
  } else if (!call.Is(3, "fail")) {
    return InvalidArgument("mode must be SILENT, FAIL, or FATAL");
  }
  for (OptionParser options(call.args, 4); !options.done();) {
    if (options.TakeValue("ids")) {
      const std::int64_t count = protocol::ParseInteger(options.value()).value_or(0);
      if (count < 1) return InvalidArgument("numids must be a positive integer");
      const Arguments rest = call.args.subspan(options.index() + 1);
      if (std::cmp_greater(count, rest.size()))
        return InvalidArgument("number of IDs doesn't match numids");
      parsed.ids = rest.first(static_cast<std::size_t>(count));
      for (std::int64_t i = 0; i < count; ++i) options.Skip();
    } else if (options.TakeValue("retrycount")) {
      ASSIGN_OR_RETURN(const std::int64_t count, call.Integer(options.index()));
      if (count < 0) return InvalidArgument("Invalid RETRYCOUNT value, must be >= 0");
      parsed.deliveries = static_cast<std::uint64_t>(count);
    } else if (options.TakeFlag("force")) {
      parsed.creates_pending = true;
    } else {
      return InvalidArgument(
          fmt::format("Unrecognized XNACK option '{}'", NameInError(options.Peek())));
    }
  }
  if (parsed.ids.empty()) return InvalidArgument("syntax error, expected IDS keyword");
  return parsed;
}

}  // namespace

Status XNack(Call& call) {
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 1));
  ASSIGN_OR_RETURN(types::StreamGroup group, OpenGroup(stream, call.args[2]));
  ASSIGN_OR_RETURN(const ReleaseOptions options, ParseReleaseOptions(call));
  std::int64_t released = 0;
  for (const std::string_view text : options.ids) {
    ASSIGN_OR_RETURN(const types::StreamId id, ParseStreamId(text));
    ASSIGN_OR_RETURN(const std::optional<types::PendingEntry> pending, group.FindPending(id));
    if (!pending) {
      if (!options.creates_pending) continue;
      ASSIGN_OR_RETURN(const bool exists, stream.Contains(id));
      if (!exists) continue;
    }
    std::uint64_t deliveries = pending ? pending->deliveries : 0;
    if (options.undoes_delivery && deliveries > 0) --deliveries;
    RETURN_IF_ERROR(group.Release(id, options.deliveries.value_or(deliveries)));
    ++released;
  }
  if (released > 0) call.shard().waiters.NoteGroupMoved(call.args[1]);
  RETURN_IF_ERROR(group.Save());
  return call.ReplyInteger(released);
}

}  // namespace beachdb::service
