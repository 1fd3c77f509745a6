#include "routing/spanning.h"

#include <algorithm>

#include "base/try.h"
#include "routing/spanning_command.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// Says when a command needs no object, and goes unchanged to the one shard of a whole database.
enum class Unchanged : std::uint8_t {
  kNever,
  kInWholeDatabase,
  kInWholeDatabaseOnMainPort,  // On redis-cluster-port, only the shard's leader reports its keys.
};

struct SpanningRule {
  std::string_view name;
  NewSpanning (*make)(const SpanningContext&);
  Unchanged unchanged = Unchanged::kNever;
};

constexpr SpanningRule kSpanningRules[] = {
    {"mget", NewSpanningMGet},
    {"json.mget", NewSpanningMGet},
    {"mset", NewSpanningMSet},
    {"del", NewSumOverKeys},
    {"unlink", NewSumOverKeys},
    {"exists", NewSumOverKeys},
    {"touch", NewSumOverKeys},
    {"scan", NewSpanningScan, Unchanged::kInWholeDatabaseOnMainPort},
    {"keys", NewSpanningKeys, Unchanged::kInWholeDatabaseOnMainPort},
    {"dbsize", NewSpanningCount, Unchanged::kInWholeDatabaseOnMainPort},
    {"beach.count", NewSpanningCount, Unchanged::kInWholeDatabaseOnMainPort},
    {"randomkey", NewSpanningRandomKey, Unchanged::kInWholeDatabase},
    {"beach.range", NewSpanningRange, Unchanged::kInWholeDatabase},
    {"beach.delrange", NewOnEveryShard, Unchanged::kInWholeDatabase},
    {"beach.write", NewOnEveryShard},  // Its batch has nothing but one range delete.
    {"flushdb", NewOnEveryShard, Unchanged::kInWholeDatabase},
    {"flushall", NewOnEveryShard},
    {"beach.archive", NewOnEveryShard},
    {"config", NewSharedChange},
    {"script", NewScriptManagement},
    {"function", NewScriptManagement},
    {"beach.cluster", NewSpanningAdministration},
    {"beach.open", NewSpanningOpen},
    {"beach.next", NewSpanningNext},
    {"beach.close", NewSpanningClose},
    {"beach.stored", NewSpanningStored},
    {"beach.receipts", NewSpanningReceipts},
};

}  // namespace

Result<std::unique_ptr<SpanningCommand>> NewSpanningCommand(const SpanningContext& context) {
  const Command& command = CommandOf(context);
  // The users may have changed since the request arrived.
  Login login = context.pipeline.client.login;
  login.Refresh(context.service.users);
  RETURN_IF_ERROR(CheckCommandRight(login.user.get(), *command.spec));
  RETURN_IF_ERROR(
      CheckRules(login.user.get(), *command.spec, ArgumentsOf(context), KeyForm::kAsStored));
  const auto* const rule =
      std::ranges::find(kSpanningRules, command.spec->name, &SpanningRule::name);
  // The only other command with this placement is BEACH.PAGE.
  if (rule == std::end(kSpanningRules)) return PagesAreInternal();
  const bool is_unchanged = rule->unchanged == Unchanged::kInWholeDatabase ||
                            (rule->unchanged == Unchanged::kInWholeDatabaseOnMainPort &&
                             !context.pipeline.client.on_cluster_port);
  if (is_unchanged && !context.view.layout.IsHashed(command.database))
    return std::unique_ptr<SpanningCommand>();
  return rule->make(context);
}

}  // namespace beachdb::service
