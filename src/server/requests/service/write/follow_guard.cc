#include "service/write/follow_guard.h"

#include <cstddef>
#include <memory>
#include <string>

#include "base/try.h"
#include "service/call.h"
#include "service/errors.h"
#include "types/transfer/follow_state.h"

namespace beachdb::service {
namespace {

// The commands of a script are checked when it calls them. The script cache is not copied, and the
// sweeper changes nothing that a client can see, because eviction pauses by itself.
bool IsRefusedDuringMigration(const CommandSpec& spec, Arguments args) {
  if (spec.name == "function") {
    return args.size() > 1 && (protocol::Is(args[1], "load") || protocol::Is(args[1], "delete") ||
                               protocol::Is(args[1], "flush") || protocol::Is(args[1], "restore"));
  }
  return spec.writes() && !spec.has(kScripting) && !spec.is(Special::kExec) &&
         spec.name != "publish" && spec.name != "spublish" && spec.name != "beach.sweep" &&
         spec.name != "beach.confirm" && spec.name != "beach.follow" && spec.name != "beach.shared";
}

}  // namespace

// A nested command has the index of the command that runs it.
bool IsFollowed(const Call& call) {
  return call.pipeline.commands()[call.index()].spec->name == "beach.follow";
}

Status CheckDuringMigration(const Call& call) {
  const Pipeline& pipeline = call.pipeline;
  if (IsFollowed(call)) return OkStatus();
  const auto refuse = [](const char* context) {
    return InvalidArgument(std::string(context)
                               .append("READONLY You can't write against a read only replica: ")
                               .append(kUnfinishedMigration));
  };
  if (IsRefusedDuringMigration(*call.command.spec, call.args)) return refuse("");
  if (!call.command.spec->is(Special::kExec)) return OkStatus();
  // Many clients do not look for errors among the replies of a transaction.
  for (std::size_t i = 1; i <= call.command.members; ++i) {
    const Command& member = pipeline.commands()[call.index() + i];
    if (member.spec != nullptr && IsRefusedDuringMigration(*member.spec, pipeline.ArgsOf(member)))
      return refuse("EXECABORT Transaction discarded because of: ");
  }
  return OkStatus();
}

void BeginMigration(Call& call) { call.SetFlag(call.shard().is_following, 1); }
void EndMigration(Call& call) { call.SetFlag(call.shard().is_following, 0); }

Status LoadFollowState(Shard& shard) {
  const std::shared_ptr<Db> db = shard.db.Current();
  KeyLookup record{types::kFollowKey};
  db->LookupMany({&record, 1});
  RETURN_IF_ERROR(record.status);
  shard.is_following = record.value ? 1 : 0;
  return OkStatus();
}

}  // namespace beachdb::service
