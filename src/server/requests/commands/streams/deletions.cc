// XDELEX and XACKDEL, which delete entries with regard to the groups that reference them.
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/try.h"
#include "commands/option_parser.h"
#include "commands/streams/stream_commands.h"
#include "commands/streams/stream_steps.h"
#include "service/errors.h"
#include "types/stream/stream_references.h"

namespace beachdb::service {
namespace {

// The reply for one ID.
enum class Deletion : std::int8_t { kNoSuchId = -1, kDeleted = 1, kStillReferenced = 2 };

struct DeletionOptions {
  types::ReferencePolicy policy = types::ReferencePolicy::kKeep;
  Arguments ids;
};

Result<DeletionOptions> ParseDeletionOptions(const Call& call, std::size_t first) {
  std::optional<types::ReferencePolicy> policy;
  Arguments ids;
  for (OptionParser options(call.args, first); !options.done();) {
    if (TakeReferencePolicy(options, policy)) continue;
    if (!options.TakeValue("ids")) return SyntaxError();
    const std::int64_t count = protocol::ParseInteger(options.value()).value_or(0);
    if (count < 1) return InvalidArgument("Number of IDs must be a positive integer");
    const Arguments rest = call.args.subspan(options.index() + 1);
    if (static_cast<std::uint64_t>(count) > rest.size())
      return InvalidArgument("The `numids` parameter must match the number of arguments");
    ids = rest.first(static_cast<std::size_t>(count));
    for (std::size_t i = 0; i < ids.size(); ++i) options.Skip();
  }
  if (ids.empty()) return InvalidArgument("IDS option is required");
  return DeletionOptions{policy.value_or(types::ReferencePolicy::kKeep), ids};
}

Status ReplyNoSuchIds(Call& call, Arguments ids) {
  call.reply.Array(ids.size());
  for (std::size_t i = 0; i < ids.size(); ++i)
    call.reply.Integer(static_cast<std::int64_t>(Deletion::kNoSuchId));
  return OkStatus();
}

// Deletes entries under one policy. It opens the groups only if the policy concerns them.
class EntryDeleter {
 public:
  EntryDeleter(types::Stream& stream, types::ReferencePolicy policy)
      : stream_(stream), policy_(policy), size_before_(stream.size()) {}

  Status Open() {
    if (policy_ == types::ReferencePolicy::kKeep) return OkStatus();
    ASSIGN_OR_RETURN(references_, types::StreamReferences::Open(stream_));
    return OkStatus();
  }
  // Returns the group, or null if there is none. Call it at most once.
  Result<types::StreamGroup*> FindGroup(std::string_view name) {
    if (references_) return references_->Find(name);
    ASSIGN_OR_RETURN(group_, types::StreamGroup::Find(stream_, name));
    return group_ ? &*group_ : nullptr;
  }
  Result<Deletion> Delete(types::StreamId id) {
    if (policy_ == types::ReferencePolicy::kSpare) {
      ASSIGN_OR_RETURN(const bool is_referenced, references_->IsReferenced(id));
      if (is_referenced) return Deletion::kStillReferenced;
    }
    if (policy_ == types::ReferencePolicy::kDelete) RETURN_IF_ERROR(references_->Drop(id));
    ASSIGN_OR_RETURN(const bool existed, stream_.Erase(id));
    return existed ? Deletion::kDeleted : Deletion::kNoSuchId;
  }
  Status Finish(Call& call) {
    if (group_) RETURN_IF_ERROR(group_->Save());
    if (references_) RETURN_IF_ERROR(references_->Save());
    if (stream_.size() == size_before_) return OkStatus();
    RETURN_IF_ERROR(stream_.Save());
    return call.Notify(kStreamEvent, "xdel", call.args[1]);
  }

 private:
  types::Stream& stream_;
  const types::ReferencePolicy policy_;
  const std::uint64_t size_before_;
  std::optional<types::StreamReferences> references_;
  std::optional<types::StreamGroup> group_;
};

// An entry that was pending counts as deleted even if the stream no longer contained it.
Result<Deletion> AcknowledgeAndDelete(types::StreamGroup& group, EntryDeleter& deleter,
                                      types::StreamId id) {
  ASSIGN_OR_RETURN(const bool was_pending, group.Acknowledge(id));
  if (!was_pending) return Deletion::kNoSuchId;
  ASSIGN_OR_RETURN(const Deletion deletion, deleter.Delete(id));
  return deletion == Deletion::kNoSuchId ? Deletion::kDeleted : deletion;
}

}  // namespace

Status XDelEx(Call& call) {
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 1));
  ASSIGN_OR_RETURN(const DeletionOptions options, ParseDeletionOptions(call, 2));
  if (!stream.collection().is_stored()) return ReplyNoSuchIds(call, options.ids);
  EntryDeleter deleter(stream, options.policy);
  RETURN_IF_ERROR(deleter.Open());
  call.reply.Array(options.ids.size());
  for (const std::string_view text : options.ids) {
    ASSIGN_OR_RETURN(const types::StreamId id, ParseStreamId(text));
    ASSIGN_OR_RETURN(const Deletion deletion, deleter.Delete(id));
    call.reply.Integer(static_cast<std::int64_t>(deletion));
  }
  return deleter.Finish(call);
}

Status XAckDel(Call& call) {
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 1));
  ASSIGN_OR_RETURN(const DeletionOptions options, ParseDeletionOptions(call, 3));
  EntryDeleter deleter(stream, options.policy);
  RETURN_IF_ERROR(deleter.Open());
  ASSIGN_OR_RETURN(types::StreamGroup* const group, deleter.FindGroup(call.args[2]));
  if (group == nullptr) return ReplyNoSuchIds(call, options.ids);
  call.reply.Array(options.ids.size());
  for (const std::string_view text : options.ids) {
    ASSIGN_OR_RETURN(const types::StreamId id, ParseStreamId(text));
    ASSIGN_OR_RETURN(const Deletion deletion, AcknowledgeAndDelete(*group, deleter, id));
    call.reply.Integer(static_cast<std::int64_t>(deletion));
  }
  return deleter.Finish(call);
}

}  // namespace beachdb::service
