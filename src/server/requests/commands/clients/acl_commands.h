// Decides which commands a sequence of ACL rules such as "+@all -@dangerous +info" allows.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "service/auth/acl_rules.h"

namespace beachdb::service {

// Returns whether beachd, Redis, Valkey or a module has this command or "command|subcommand". Rules
// may name what beachd lacks, but a misspelled rule must not leave a command allowed.
bool IsKnownCommand(std::string_view lower_name);

// Adds each of beachd's own commands that can do the work of a command in `disabled`. The commands
// that administer the server stay, because disabling CONFIG must not take away backups or failover.
void DisableSimilarCommands(std::set<std::string, std::less<>>& disabled);

class AllowedCommands {
 public:
  // REQUIRES: `rule` is in lower case, and starts with + or -.
  Status Apply(std::string_view rule);
  // Sets the fields of `rules` that concern commands. REQUIRES: its key patterns are complete.
  void StoreIn(AclRules& rules) const;

 private:
  bool Allows(const CommandSpec& spec, const std::string& name, const AclRules& rules) const;

  std::set<std::string, std::less<>> allowed_;
  std::set<std::string, std::less<>> named_;  // allowed by name, and not only by a category
  std::string text_ = "-@all";
};

}  // namespace beachdb::service
