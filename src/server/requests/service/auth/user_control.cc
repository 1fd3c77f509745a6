#include "service/auth/user_control.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/try.h"
#include "protocol/words.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/service.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

constexpr std::string_view kReportedRevision = "users-revision";
constexpr std::string_view kReportedConflicts = "users-conflicts";

std::string_view ReportedValue(const cluster::NodeReport& report, std::string_view name) {
  const auto found = std::ranges::find(report.options, name, &cluster::ReportedOption::name);
  return found != report.options.end() ? found->value : std::string_view();
}

std::vector<std::string> WordsOfUserChange(const Call& call) {
  if (call.command.spec->name == "acl") return {call.args.begin() + 2, call.args.end()};
  const std::string password(call.args[3]);
  return {"default", "resetpass", password.empty() ? "nopass" : ">" + password};
}

}  // namespace

std::optional<UserRequest::What> UserChangeOf(const CommandSpec& spec, Arguments args) {
  using enum UserRequest::What;
  if (spec.route != Route::kSession || args.size() < 2) return std::nullopt;
  const auto is = [args](std::size_t i, std::string_view word) {
    return protocol::Is(args[i], word);
  };
  if (spec.name == "config" && args.size() == 4 && is(1, "set") && is(2, "requirepass"))
    return kSetUser;
  if (spec.name != "acl") return std::nullopt;
  if (is(1, "setuser")) return kSetUser;
  if (is(1, "deluser")) return kDeleteUsers;
  if (is(1, "load")) return kLoad;
  return is(1, "save") ? std::optional(kSave) : std::nullopt;
}

Status RunUserChange(Call& call) {
  std::shared_ptr<UserRequest>& awaited = call.pipeline.evaluation.user_request;
  if (awaited == nullptr) {
    awaited = std::make_shared<UserRequest>(*UserChangeOf(*call.command.spec, call.args),
                                            WordsOfUserChange(call), call.user().name);
    call.service.user_control->Submit(awaited);
  }
  const std::optional<Result<std::int64_t>> outcome = awaited->outcome();
  if (!outcome)
    return call.Postpone(call.service.cluster != nullptr ? 5 * kMillisecond : kMillisecond);
  const bool counts = std::exchange(awaited, nullptr)->what == UserRequest::What::kDeleteUsers;
  RETURN_IF_ERROR(*outcome);
  return counts ? call.ReplyInteger(**outcome) : call.ReplyOk();
}

void AddUsersToReport(const UserControl& users, std::vector<cluster::ReportedOption>& options) {
  if (const std::uint64_t revision = users.confirmed_revision(); revision != 0)
    options.push_back({std::string(kReportedRevision), std::to_string(revision)});
  if (std::string conflicts = users.conflicts(); !conflicts.empty())
    options.push_back({std::string(kReportedConflicts), std::move(conflicts)});
}

std::uint64_t UserRevisionIn(const cluster::NodeReport& report) {
  return static_cast<std::uint64_t>(
      protocol::ParseInteger(ReportedValue(report, kReportedRevision)).value_or(0));
}

std::string_view UserConflictsIn(const cluster::NodeReport& report) {
  return ReportedValue(report, kReportedConflicts);
}

std::string DescribeUserConflicts(std::string_view node, std::string_view conflicts) {
  return fmt::format(
      "{} has not applied its configuration's change of these users, because they were also "
      "changed in another way: {}. A revoked password may still work. Make the configuration match "
      "the stored users and send SIGHUP, or send it ACL LOAD, which replaces all users.",
      node, conflicts);
}

}  // namespace beachdb::service
