#include "daemon/users/user_plan.h"

#include <algorithm>
#include <cstddef>
#include <set>

#include "base/crc32c.h"
#include "server_base/codec.h"
#include "service/auth/users.h"

namespace beachdb::server {
namespace {

using service::UserDefinition;

std::optional<UserDefinition> DefinitionIn(const UserDefinitions& users, const std::string& name) {
  const auto found = users.find(name);
  return found != users.end() ? std::optional(found->second) : std::nullopt;
}

std::optional<UserDefinition> DefinitionIn(const UserMap& users, const std::string& name) {
  const auto found = users.find(name);
  return found != users.end() ? std::optional(found->second.definition) : std::nullopt;
}

bool ConfigurationDecidesOn(const ConfiguredUsers& configured, const std::string& name) {
  if (name == "default") return configured.decides_on_default();
  return !configured.definitions.empty() || configured.has_acl_file;
}

bool IsSuperseded(const service::UserRevision& revision, const UserDefinition& definition) {
  return std::ranges::count(revision.superseded, AsConfigured(definition).epoch) > 0;
}

UserPlan PlanOnlyConfiguredUsers(const ConfiguredUsers& configured) {
  UserPlan plan{.remembered = configured.definitions};
  for (const auto& [name, definition] : configured.definitions)
    plan.users[name] = AsConfigured(definition);
  return plan;
}

UserPlan PlanUsersOfReset(const ConfiguredUsers& configured) {
  UserPlan plan = PlanOnlyConfiguredUsers(configured);
  if (plan.users.empty()) plan.users["default"] = OpenDefaultUser();
  // Another epoch ends the logins whose passwords a command has given.
  for (auto& [name, user] : plan.users) user.epoch = 0;
  return plan;
}

// The configuration shows the present, so it wins, unless a command had replaced it even before the
// backup. The other users are only turned off, because an operator may want most of them back.
UserPlan PlanUsersOfRestore(const UserMap& stored, const service::UserRevision& revision,
                            const ConfiguredUsers& configured) {
  UserPlan plan{stored, configured.definitions};
  for (auto& [name, user] : plan.users) {
    if (ConfigurationDecidesOn(configured, name)) {
      if (!configured.definitions.contains(name)) user.definition.is_enabled = false;
    } else if (name == "default") {
      plan.remembered[name] = user.definition;  // A later password flag replaces it.
    }
  }
  for (const auto& [name, definition] : configured.definitions) {
    const bool closes = name == "default" && IsOpenToAll(stored);
    if (ConfigurationDecidesOn(configured, name) && (closes || !IsSuperseded(revision, definition)))
      plan.users[name] = AsConfigured(definition);
  }
  return plan;
}

UserPlan PlanUsersOfChange(const UserMap& stored, const service::UserRevision& revision,
                           const ConfiguredUsers& configured, const UserDefinitions& remembered) {
  UserPlan plan{stored, remembered};
  // If the password flag returns, it must close the server again.
  if (!configured.decides_on_default() && IsOpenToAll(stored)) plan.remembered.erase("default");
  std::set<std::string> names;
  for (const UserDefinitions* users : {&configured.definitions, &remembered}) {
    for (const auto& [name, definition] : *users) names.insert(name);
  }
  for (const std::string& name : names) {
    const std::optional<UserDefinition> now = DefinitionIn(configured.definitions, name);
    const std::optional<UserDefinition> before = DefinitionIn(remembered, name);
    if (now == before || !ConfigurationDecidesOn(configured, name)) continue;
    const std::optional<UserDefinition> present = DefinitionIn(stored, name);
    const bool is_applied = present == now || (present && present == configured.default_by_command);
    const bool was_deleted = !present && now && IsSuperseded(revision, *now);
    const bool may_apply =
        (present == before && !was_deleted) || (name == "default" && IsOpenToAll(stored));
    if (!is_applied && !may_apply) {
      plan.conflicts.push_back(name);
    } else if (!now) {
      plan.users.erase(name);
      plan.remembered.erase(name);
    } else {
      plan.users[name] = {*now, is_applied ? stored.at(name).epoch : AsConfigured(*now).epoch};
      plan.remembered[name] = *now;
    }
  }
  // A first users-file has no definition of "default" that could change, but it must close the
  // server.
  if (remembered.empty() && configured.decides_on_default() && !names.contains("default") &&
      IsOpenToAll(stored))
    plan.users.erase("default");
  return plan;
}

}  // namespace

UserPlan PlanUsers(const UserMap& stored, const service::UserRevision& revision,
                   const ConfiguredUsers& configured,
                   const std::optional<UserDefinitions>& remembered, UserPlanCause cause) {
  if (revision.number == 0) return PlanOnlyConfiguredUsers(configured);
  if (cause == UserPlanCause::kReset) return PlanUsersOfReset(configured);
  if (cause == UserPlanCause::kRestore) return PlanUsersOfRestore(stored, revision, configured);
  UserPlan plan = remembered ? PlanUsersOfChange(stored, revision, configured, *remembered)
                             : UserPlan{stored, configured.definitions};
  if (plan.users.empty()) plan.users["default"] = {{.name = "default", .is_enabled = false}};
  return plan;
}

void NoteSuperseded(service::UserRevision& revision, const UserMap& before, const UserMap& after,
                    const UserDefinitions& remembered) {
  constexpr std::size_t kSupersededMax = 1000;
  std::vector<std::uint64_t>& superseded = revision.superseded;
  for (const auto& [name, user] : before) {
    const auto next = after.find(name);
    if (next != after.end() && next->second.definition == user.definition) continue;
    const std::uint64_t fingerprint = AsConfigured(user.definition).epoch;
    if (fingerprint != user.epoch && DefinitionIn(remembered, name) != user.definition) continue;
    std::erase(superseded, fingerprint);
    superseded.push_back(fingerprint);
    if (superseded.size() > kSupersededMax) superseded.erase(superseded.begin());
  }
}

service::StoredUser OpenDefaultUser() {
  return {{.name = "default", .accepts_any_password = true, .admin = true},
          service::User::kEpochOfOpenServer};
}

bool IsOpenToAll(const UserMap& users) {
  const std::optional<UserDefinition> user = DefinitionIn(users, "default");
  return users.empty() || (user && user->is_enabled && user->accepts_any_password && user->admin);
}

service::StoredUser AsConfigured(const UserDefinition& definition) {
  return {definition,
          service::User::kEpochOfOpenServer + 1 + crc32c::Value(cluster::Encode(definition))};
}

}  // namespace beachdb::server
