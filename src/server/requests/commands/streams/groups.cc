// XGROUP, which creates, changes and removes groups and consumers.
#include <algorithm>
#include <optional>

#include "base/try.h"
#include "commands/option_parser.h"
#include "commands/streams/stream_commands.h"
#include "commands/streams/stream_steps.h"
#include "commands/subcommands.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

struct GroupOptions {
  bool creates_stream = false;
  std::optional<std::uint64_t> entries_read;
};

// Parses the options of CREATE and SETID. The other subcommands have no arguments at that place.
Result<GroupOptions> ParseGroupOptions(const Call& call) {
  GroupOptions parsed;
  for (OptionParser options(call.args, 5); !options.done();) {
    if (call.Is(1, "create") && options.TakeFlag("mkstream")) {
      parsed.creates_stream = true;
    } else if (options.TakeValue("entriesread")) {
      ASSIGN_OR_RETURN(const std::int64_t read, call.Integer(options.index()));
      if (read < -1) return InvalidArgument("value for ENTRIESREAD must be positive or -1");
      parsed.entries_read =
          read == -1 ? std::nullopt : std::optional(static_cast<std::uint64_t>(read));
    } else {
      return WrongSubcommandOptions(call);
    }
  }
  return parsed;
}

// A group cannot have read more entries than were ever added.
std::optional<std::uint64_t> EntriesRead(const types::Stream& stream, const GroupOptions& options) {
  if (!options.entries_read) return std::nullopt;
  return std::min(*options.entries_read, stream.counters().entries_added);
}

Status CreateGroup(Call& call, types::Stream& stream, const GroupOptions& options) {
  if (call.args.size() > 8) return WrongSubcommandOptions(call);
  types::StreamId id = stream.last_id();
  if (call.args[4] != "$") {
    ASSIGN_OR_RETURN(id, ParseStreamId(call.args[4]));
  }
  ASSIGN_OR_RETURN(const auto existing, types::StreamGroup::Find(stream, call.args[3]));
  if (existing) return InvalidArgument("BUSYGROUP Consumer Group name already exists");
  ASSIGN_OR_RETURN(types::StreamGroup group, types::StreamGroup::Create(stream, call.args[3]));
  group.last_delivered = id;
  group.entries_read = EntriesRead(stream, options);
  RETURN_IF_ERROR(group.Save());
  RETURN_IF_ERROR(call.Notify(kStreamEvent, "xgroup-create", call.args[2]));
  return call.ReplyOk();
}

Status SetGroupId(Call& call, types::Stream& stream, const GroupOptions& options) {
  ASSIGN_OR_RETURN(types::StreamGroup group, OpenGroupToManage(stream, call.args[3]));
  if (call.args.size() > 7) return WrongSubcommandOptions(call);
  group.last_delivered = stream.last_id();
  if (call.args[4] != "$") {
    ASSIGN_OR_RETURN(group.last_delivered, ParseStreamBound(call.args[4]));
  }
  group.entries_read = EntriesRead(stream, options);
  call.shard().waiters.NoteGroupMoved(call.args[2]);
  RETURN_IF_ERROR(group.Save());
  RETURN_IF_ERROR(call.Notify(kStreamEvent, "xgroup-setid", call.args[2]));
  return call.ReplyOk();
}

Status DestroyGroup(Call& call, types::Stream& stream) {
  ASSIGN_OR_RETURN(auto group, types::StreamGroup::Find(stream, call.args[3]));
  if (!group) return call.ReplyInteger(0);
  RETURN_IF_ERROR(group->Destroy());
  RETURN_IF_ERROR(call.Notify(kStreamEvent, "xgroup-destroy", call.args[2]));
  return call.ReplyInteger(1);
}

Status CreateConsumer(Call& call, types::Stream& stream) {
  ASSIGN_OR_RETURN(types::StreamGroup group, OpenGroupToManage(stream, call.args[3]));
  const std::uint64_t consumers = group.consumer_count();
  RETURN_IF_ERROR(OpenConsumer(call, call.args[2], group, call.args[4]));
  RETURN_IF_ERROR(group.Save());
  return Call::Replied(WriteUnsigned(call.reply, group.consumer_count() - consumers));
}

Status DeleteConsumer(Call& call, types::Stream& stream) {
  ASSIGN_OR_RETURN(types::StreamGroup group, OpenGroupToManage(stream, call.args[3]));
  ASSIGN_OR_RETURN(types::StreamConsumer* const consumer, group.FindConsumer(call.args[4]));
  if (consumer == nullptr) return call.ReplyInteger(0);
  WriteUnsigned(call.reply, consumer->pending.count);
  RETURN_IF_ERROR(group.RemoveConsumer(*consumer));
  RETURN_IF_ERROR(group.Save());
  return call.Notify(kStreamEvent, "xgroup-delconsumer", call.args[2]);
}

}  // namespace

Status XGroup(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "help") return ReplyHelp(call);
  ASSIGN_OR_RETURN(const GroupOptions options, ParseGroupOptions(call));
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 2));
  if (!stream.collection().is_stored() && !options.creates_stream) {
    return InvalidArgument(
        "The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use "
        "the MKSTREAM option to create an empty stream automatically.");
  }
  if (subcommand == "create") return CreateGroup(call, stream, options);
  if (subcommand == "setid") return SetGroupId(call, stream, options);
  if (subcommand == "createconsumer") return CreateConsumer(call, stream);
  call.CountAsRemoval();
  if (subcommand == "destroy") return DestroyGroup(call, stream);
  return DeleteConsumer(call, stream);
}

}  // namespace beachdb::service
