#include "replication/forwarding/forwarded_pipeline.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/try.h"
#include "service/errors.h"
#include "service/jobs/receipt_requests.h"
#include "service/stored_options.h"

namespace beachdb::cluster {
namespace {

bool MayRunInTurn(const service::CommandSpec& spec, const Forward::Item& item,
                  bool in_transaction) {
  if (spec.is(service::Special::kWatch) && item.watch == 0) return false;
  return IsBatchable(spec.route) || spec.name == "save" || ConcernsStoredOptions(spec, item.args) ||
         DropsReceipt(spec, item.args) || (in_transaction && spec.has(service::kInMulti));
}

// Returns the command of a forwarded item, or an error if this node cannot run it on `route`. A
// correct peer has checked the same, but it may have a newer version.
Result<const service::CommandSpec*> SpecOf(const service::Service& service, service::Route route,
                                           const Forward::Item& item, bool in_transaction) {
  const service::CommandSpec* const spec = service.commands.Find(item.args.front());
  const bool may_run =
      spec != nullptr && (route == service::Route::kWrite
                              ? MayRunInTurn(*spec, item, in_transaction)
                              : spec->route == route || spec->route == service::Route::kRead);
  if (!may_run)
    return service::InvalidArgument("the cluster's leader does not know this command; upgrade it");
  RETURN_IF_ERROR(spec->CheckArity(item.args));
  return spec;
}

std::optional<ForwardDetails> DetailsOf(const service::Pipeline& pipeline) {
  // Shorter times would only make every entry longer.
  constexpr std::uint64_t kReportedNanosMin = kMillisecond;
  const service::Pipeline::Timing& timing = pipeline.timing;
  const std::vector<std::string>& keys = pipeline.outcome.read_keys;
  if (!pipeline.origin.wants_details || pipeline.next == 0 ||
      (keys.empty() && timing.run < timing.sent + kReportedNanosMin))
    return std::nullopt;
  const auto micros = [](std::uint64_t from, std::uint64_t to) {
    return (to - std::min(from, to)) / 1000;
  };
  return ForwardDetails{.queued = micros(timing.sent, timing.taken),
                        .slowest_command = timing.slowest,
                        .slowest = timing.slowest_nanos / 1000,
                        .others = micros(timing.taken + timing.slowest_nanos, timing.run),
                        .read_keys = {keys.begin(), keys.end()}};
}

}  // namespace

bool IsWellFormed(const Forward& forward) {
  std::size_t members_left = 0;
  for (const Forward::Item& item : forward.commands) {
    if (item.args.empty() || item.database >= service::kDatabases ||
        (members_left > 0 && item.members > 0))
      return false;
    members_left = members_left > 0 ? members_left - 1 : item.members;
  }
  return !forward.commands.empty() && members_left == 0 &&
         forward.dialect <= protocol::Dialect::kUnframed;
}

Status FillPipeline(const service::Service& service, service::Pipeline& pipeline,
                    const Forward& forward, const WatchOfItem& watch_of) {
  std::size_t bytes = 0;
  for (const Forward::Item& item : forward.commands) {
    for (const std::string_view arg : item.args) bytes += arg.size() + sizeof(std::string_view);
  }
  // The commands may fit one at a time.
  RETURN_IF_ERROR(pipeline.charge().Grow(bytes, /*of_request=*/0));

  std::size_t members_left = 0;
  for (const Forward::Item& item : forward.commands) {
    service::Command command{.id = item.id, .database = item.database, .members = item.members};
    const auto spec =
        item.answered ? nullptr : SpecOf(service, pipeline.route, item, members_left > 0);
    members_left = members_left > 0 ? members_left - 1 : item.members;
    if (!spec.ok()) {
      std::string refusal;
      protocol::Reply(refusal, forward.dialect).Failure(spec.error());
      const std::string_view only = refusal;
      pipeline.AddStored(std::move(command), {&only, 1});
      continue;
    }
    command.spec = *spec;
    if (item.watch != 0 && watch_of) command.watch = watch_of(item);
    pipeline.AddStored(std::move(command), item.args);
  }
  pipeline.Account();
  pipeline.client.no_touch = forward.no_touch;
  pipeline.origin.wants_details = forward.wants_details.has_value();
  pipeline.origin.wants_read_keys = forward.wants_details.value_or(false);

  // This node checks the rights again, against its own users.
  service::Login& login = pipeline.client.login;
  login.generation = service.users.generation();
  login.is_provisional = false;
  if (forward.by_password) login.user = service.users.FindEvenIfDisabled(forward.user);
  // Only a command that turns a user off leaves its clients logged in, and it needs stored users.
  if (login.user != nullptr && !login.user->is_enabled && service.users.revision().number == 0)
    login.user = nullptr;
  login.by_password = login.user != nullptr;
  if (!forward.by_password) login.certified_name = forward.user;
  if (login.user == nullptr) login.user = service.users.WithoutPassword(login.certified_name);
  pipeline.client.rights_changed = true;
  return OkStatus();
}

ForwardResult ResultOf(const service::Pipeline& pipeline) {
  ForwardResult result{
      {pipeline.origin.process, pipeline.origin.sequence}, pipeline.next, pipeline.replies};
  result.first_expiry_ms = pipeline.outcome.first_expiry_ms;
  result.tickets = pipeline.outcome.tickets;
  result.details = DetailsOf(pipeline);
  if (pipeline.outcome.selected)
    result.selected = {pipeline.outcome.selected->command, pipeline.outcome.selected->database};
  return result;
}

void TakeDetails(const ForwardResult& result, service::Pipeline& pipeline) {
  if (!result.details) return;
  const ForwardDetails& details = *result.details;
  pipeline.outcome.read_keys.assign(details.read_keys.begin(), details.read_keys.end());
  service::Pipeline::Timing& timing = pipeline.timing;
  timing.slowest =
      std::min(pipeline.next + details.slowest_command, pipeline.commands().size() - 1);
  timing.slowest_nanos = details.slowest * 1000;
  timing.taken += details.queued * 1000;
  timing.run = timing.taken + timing.slowest_nanos + details.others * 1000;
}

OutgoingMessage ChargedMessage(NodeId to, const PeerMessage& message, service::Budget& budget,
                               const std::shared_ptr<service::ConnectionMemory>& owner) {
  OutgoingMessage outgoing{to, EncodeMessage(message)};
  if (outgoing.bytes.size() > service::Budget::kSmall) {
    outgoing.charge = std::make_shared<service::Charge>(budget, owner);
    outgoing.charge->Set(outgoing.bytes.size());
  }
  return outgoing;
}

}  // namespace beachdb::cluster
