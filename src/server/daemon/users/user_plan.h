// Decides how the configuration of one node changes the stored users. The *configured* users are
// those of its files and flags.
//
// A configuration acts only when it changes, so a restart never undoes a command. It changes a user
// only if the stored one is still the node's previous definition, so a node with an old file cannot
// bring a revoked password back.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "service/auth/user_records.h"

namespace beachdb::server {

using UserDefinitions = std::map<std::string, service::UserDefinition>;
using UserMap = std::map<std::string, service::StoredUser>;

struct ConfiguredUsers {
  // Returns whether the configuration says anything about the user "default". If it does not, the
  // stored one stays, so that the removal of a password flag cannot open the server.
  bool decides_on_default() const { return !definitions.empty() && !is_default_implicit; }

  UserDefinitions definitions;
  bool is_default_implicit = false;  // see Access
  bool has_acl_file = false;
  // The user of password-file, as it would be if a command had given it that password.
  std::optional<service::UserDefinition> default_by_command = {};
};

enum class UserPlanCause : std::uint8_t {
  kChange,   // The changes of the configuration apply.
  kRestore,  // The stored users are those of an earlier time, and may have revoked passwords.
  kReset,    // An operator who is locked out has asked for the configured users.
};

struct UserPlan {
  UserMap users;               // If it is empty, the server has no users, and needs no login.
  UserDefinitions remembered;  // the previous definitions, once `users` are stored
  std::vector<std::string> conflicts = {};
};

// `remembered` holds the node's previous definitions, and is nullopt at its first start.
UserPlan PlanUsers(const UserMap& stored, const service::UserRevision& revision,
                   const ConfiguredUsers& configured,
                   const std::optional<UserDefinitions>& remembered, UserPlanCause cause);
// Adds the configured definitions that a command replaces, in the step from `before` to `after`.
void NoteSuperseded(service::UserRevision& revision, const UserMap& before, const UserMap& after,
                    const UserDefinitions& remembered);

// Returns the user "default" of a server without users.
service::StoredUser OpenDefaultUser();
// Returns whether a client that does not log in is an admin.
bool IsOpenToAll(const UserMap& users);
// Returns the user with an epoch that depends only on its definition, and is the same on all nodes.
service::StoredUser AsConfigured(const service::UserDefinition& definition);

}  // namespace beachdb::server
