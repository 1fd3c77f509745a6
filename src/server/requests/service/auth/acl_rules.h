// Holds the rights that Redis's ACL rules give to one user. commands/clients/acl_parser.h parses
// the rules. Thread safety: the rights are immutable.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "service/command_spec.h"
#include "service/keyspace.h"

namespace beachdb::service {

// These bits say what a command does with a key. A command such as EXISTS has neither.
inline constexpr std::uint8_t kAclRead = 1, kAclWrite = 2, kAclReadWrite = 3;

struct AclRules {
  struct KeyPattern {
    std::string glob;  // never empty, so only a pattern for all keys matches the empty key
    std::uint8_t uses;
  };
  struct Verdict {
    bool is_allowed = false;
    bool has_subcommands = false;
    std::uint8_t first_key_uses = kAclReadWrite;
    std::uint8_t later_key_uses = kAclReadWrite;
  };

  // `command` is a name in lower case, such as "get" or "config|get".
  bool AllowsCommand(std::string_view command) const;
  // Returns whether one pattern allows all of `uses`.
  bool AllowsKey(std::uint8_t uses, std::string_view key) const;
  bool AllowsChannel(std::string_view channel) const;
  bool AllowsPattern(std::string_view pattern) const;  // of PSUBSCRIBE
  // Returns NOPERM unless the rules allow the request's command, keys and channels.
  // REQUIRES: `args` fits the arity of `spec`.
  Status Check(std::string_view user, const CommandSpec& spec, Arguments args, KeyForm form) const;
  // Returns whether a node may have sent this request to another thread or node in the user's name,
  // as a step of a different command. The rules were checked for that command.
  bool MayStandIn(const CommandSpec& spec, Arguments args) const;

  // Returns all rules as text, which determines the rights.
  std::string ToString() const;
  friend bool operator==(const AclRules& a, const AclRules& b) {
    return a.ToString() == b.ToString();
  }

  std::vector<KeyPattern> keys;
  std::vector<std::string> channels;
  std::map<std::string, Verdict, std::less<>> commands;  // all commands and subcommands
  std::string command_rules = "-@all";
};

// Returns "~", "%R~" or "%W~".
std::string_view KeyRuleSign(std::uint8_t uses);
Error NoCommandPermission(std::string_view user, std::string_view command);

}  // namespace beachdb::service
