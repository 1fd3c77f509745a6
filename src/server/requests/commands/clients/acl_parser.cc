#include "commands/clients/acl_parser.h"

#include <algorithm>
#include <iterator>
#include <sstream>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/clients/acl_commands.h"
#include "protocol/words.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

Status CheckAclPattern(std::string_view glob) {
  const auto is_blank = [](unsigned char c) { return c <= ' '; };
  if (!glob.empty() && std::ranges::none_of(glob, is_blank)) return OkStatus();
  return InvalidArgument("expected a pattern without spaces after the sign, as in ~cart:*");
}

// Returns whether the rule changes how the user logs in, and not what it may do.
bool ConcernsLogin(std::string_view rule) {
  const std::string word = protocol::Lower(rule);
  return word.find_first_of("><#!") == 0 || word == "on" || word == "off" || word == "nopass" ||
         word == "resetpass";
}

class AclUserBuilder {
 public:
  explicit AclUserBuilder(FirstChannels channels) {
    if (channels == FirstChannels::kAll) rules_.channels = {"*"};
  }

  // Continues the definition of an existing user.
  static AclUserBuilder From(const User& user) {
    AclUserBuilder builder(FirstChannels::kNone);
    builder.user_ = user;
    builder.keeps_rights_ = true;
    return builder;
  }

  Status Apply(std::string_view rule) {
    if (keeps_rights_ && !ConcernsLogin(rule)) {
      keeps_rights_ = false;
      for (const std::string& present : RightsAsRules(user_)) RETURN_IF_ERROR(Apply(present));
    }
    switch (rule.empty() ? ' ' : rule.front()) {
      case '>':
      case '<':
      case '#':
      case '!':
        return ChangePassword(rule.front(), rule.substr(1));
      case '~':
        return AddKeys(kAclReadWrite, rule.substr(1));
      case '%':
        return AddKeysWithUses(rule.substr(1));
      case '&':
        return AddChannels(rule.substr(1));
      case '+':
      case '-':
        return commands_.Apply(protocol::Lower(rule)).WithContext(EscapeBytes(rule) + ": ");
      case '(':
        return InvalidArgument(
            "beachd has no selectors: define a separate user for the rules in parentheses");
      default:
        return ApplyKeyword(protocol::Lower(rule));
    }
  }

  User Finish(const std::string& name) {
    user_.name = name;
    if (keeps_rights_) return user_;
    user_.reads = user_.writes = {};
    user_.scripts = false;
    user_.rules.reset();
    commands_.StoreIn(rules_);
    for (const auto& [glob, uses] : rules_.keys) {
      const bool is_prefix = glob.find_first_of("*?[\\") == glob.size() - 1 && glob.back() == '*';
      if (!is_prefix || uses == kAclWrite) continue;
      (uses == kAclRead ? user_.reads : user_.writes).push_back(glob.substr(0, glob.size() - 1));
    }
    user_.admin = rules_.AllowsKey(kAclReadWrite, "") &&
                  std::ranges::all_of(rules_.commands,
                                      [](const auto& each) { return each.second.is_allowed; });
    if (!user_.admin || std::ranges::count(rules_.channels, "*") == 0) user_.rules = rules_;
    return user_;
  }

 private:
  Status ApplyKeyword(std::string_view word) {
    if (word == "allkeys") return AddKeys(kAclReadWrite, "*");
    if (word == "allchannels") return AddChannels("*");
    if (word == "allcommands") return commands_.Apply("+@all");
    if (word == "nocommands") return commands_.Apply("-@all");
    // beachd always checks the payload of RESTORE, and has no selectors or rights per database.
    if (word == "sanitize-payload" || word == "skip-sanitize-payload" || word == "clearselectors" ||
        word == "alldbs")
      return OkStatus();
    if (word == "on" || word == "off") {
      user_.is_enabled = word == "on";
    } else if (word == "nopass" || word == "resetpass") {
      user_.accepts_any_password = word == "nopass";
      user_.password_hash.clear();
      user_.password_digests.clear();
    } else if (word == "resetkeys") {
      rules_.keys.clear();
    } else if (word == "resetchannels") {
      rules_.channels.clear();
    } else if (word == "resetdbs" || word.starts_with("db=")) {
      return InvalidArgument("beachd has no rights per database: separate users by key patterns");
    } else {
      return InvalidArgument("expected a rule such as on, >PASSWORD, ~KEYS, &CHANNELS or +COMMAND");
    }
    return OkStatus();
  }

  Status ChangePassword(char sign, std::string_view text) {
    ASSIGN_OR_RETURN(const std::string digest,
                     sign == '>' || sign == '<' ? PasswordDigest(text) : std::string(text));
    if (digest.size() != 64 || digest.find_first_not_of("0123456789abcdef") != std::string::npos)
      return InvalidArgument("expected a SHA-256 hash of 64 hexadecimal digits in lower case");
    bool existed = std::erase(user_.password_digests, digest) > 0;
    if (sign == '<' && IsHashOf(user_.password_hash, text)) {
      user_.password_hash.clear();
      existed = true;
    }
    if (sign == '<' || sign == '!')
      return existed ? OkStatus() : InvalidArgument("the user has no such password to remove");
    user_.password_digests.push_back(digest);
    user_.accepts_any_password = false;
    return OkStatus();
  }

  Status AddKeysWithUses(std::string_view text) {
    const std::size_t tilde = text.find('~');
    const std::string letters = protocol::Lower(text.substr(0, tilde));
    const bool has_both = letters == "rw" || letters == "wr";
    if (tilde == std::string_view::npos || (!has_both && letters != "r" && letters != "w"))
      return InvalidArgument("expected %R~, %W~ or %RW~ before the pattern");
    const std::uint8_t one = letters == "r" ? kAclRead : kAclWrite;
    return AddKeys(has_both ? kAclReadWrite : one, text.substr(tilde + 1));
  }

  Status AddKeys(std::uint8_t uses, std::string_view glob) {
    RETURN_IF_ERROR(CheckAclPattern(glob));
    if (glob != "*" && rules_.AllowsKey(kAclReadWrite, ""))
      return InvalidArgument("the user already has all keys: put resetkeys before this pattern");
    const auto same = std::ranges::find(rules_.keys, glob, &AclRules::KeyPattern::glob);
    if (same != rules_.keys.end()) {
      same->uses |= uses;
    } else {
      rules_.keys.push_back({std::string(glob), uses});
    }
    if (rules_.AllowsKey(kAclReadWrite, "")) rules_.keys = {{"*", kAclReadWrite}};
    return OkStatus();
  }

  Status AddChannels(std::string_view glob) {
    RETURN_IF_ERROR(CheckAclPattern(glob));
    if (glob == "*") rules_.channels.clear();
    if (std::ranges::count(rules_.channels, "*") > 0) {
      return InvalidArgument(
          "the user already has all channels: put resetchannels before this pattern");
    }
    if (std::ranges::count(rules_.channels, glob) == 0) rules_.channels.emplace_back(glob);
    return OkStatus();
  }

  User user_{.is_enabled = false, .accepts_certificate = false};
  AclRules rules_;
  AllowedCommands commands_;
  bool keeps_rights_ =
      false;  // If true, user_ has its rights, and the two fields above are unused.
};

Result<User> ApplyAclRules(AclUserBuilder builder, std::span<const std::string> words,
                           FirstChannels channels) {
  const std::string& name = words.front();
  if (name.empty() || name != EscapeBytes(name) || name.find_first_of(" >") != std::string::npos)
    return InvalidArgument("a user's name must be one printable word of at most 64 bytes");
  for (std::size_t i = 1; i < words.size(); ++i) {
    if (protocol::Is(words[i], "reset")) {
      builder = AclUserBuilder(channels);
      continue;
    }
    RETURN_IF_ERROR(
        builder.Apply(words[i]).WithContext(fmt::format("rule {} of the user {}: ", i, name)));
  }
  return builder.Finish(name);
}

// Unlike redis.conf, an aclfile has no quoting.
std::vector<std::string> SplitAclWords(const std::string& text) {
  std::istringstream stream(text);
  return {std::istream_iterator<std::string>(stream), {}};
}

// Removes each rule that is repeated later, so that changes cannot make the list grow for ever.
std::string WithoutRepeatedRules(const std::string& rules) {
  const std::vector<std::string> words = SplitAclWords(rules);
  std::string text;
  for (auto word = words.begin(); word != words.end(); ++word) {
    if (std::find(word + 1, words.end(), *word) == words.end())
      text += (text.empty() ? "" : " ") + *word;
  }
  return text;
}

}  // namespace

Result<User> ParseAclUser(std::span<const std::string> words, FirstChannels channels) {
  return ApplyAclRules(AclUserBuilder(channels), words, channels);
}

Result<User> ChangeAclUser(const User* user, std::span<const std::string> words,
                           FirstChannels channels) {
  ASSIGN_OR_RETURN(User changed, ApplyAclRules(user != nullptr ? AclUserBuilder::From(*user)
                                                               : AclUserBuilder(channels),
                                               words, channels));
  if (changed.rules)
    changed.rules->command_rules = WithoutRepeatedRules(changed.rules->command_rules);
  return changed;
}

std::vector<std::string> RightsAsRules(const User& user) {
  if (user.rules) return SplitAclWords(user.rules->ToString());
  if (user.admin) return {"~*", "&*", "+@all"};
  const auto pattern = [](std::string_view sign, const std::string& prefix) {
    std::string rule(sign);
    for (const char c : prefix) {
      if (std::string_view("*?[]\\").find(c) != std::string_view::npos) rule += '\\';
      rule += c;
    }
    return rule + "*";
  };
  const bool writes_all = std::ranges::count(user.writes, "") > 0;
  std::vector<std::string> rules;
  // A channel rule also allows publishing, so the prefixes for reading get none.
  for (const std::string& prefix : writes_all ? std::vector<std::string>() : user.reads)
    rules.push_back(pattern("%R~", prefix));
  for (const std::string& prefix : writes_all ? std::vector<std::string>(1) : user.writes)
    rules.insert(rules.end(), {pattern("~", prefix), pattern("&", prefix)});
  rules.insert(rules.end(), {"+@all", "-@admin"});
  if (!user.scripts) rules.emplace_back("-@scripting");
  return rules;
}

std::string AclFileLine(const User& user) {
  std::string line = fmt::format("user {} {}", user.name, user.is_enabled ? "on" : "off");
  if (user.accepts_any_password) line += " nopass";
  for (const std::string& digest : user.password_digests) line += " #" + digest;
  return fmt::format("{} resetchannels {}\n", line, fmt::join(RightsAsRules(user), " "));
}

UserDefinition DefinitionOf(const User& user) {
  UserDefinition definition{
      user.name,          user.is_enabled,      user.accepts_certificate, user.accepts_any_password,
      user.password_hash, user.password_digests};
  std::ranges::sort(definition.password_digests);
  if (user.rules) {
    definition.rules = user.rules->ToString();
  } else if (user.admin) {
    definition.admin = true;
  } else {
    definition.scripts = user.scripts;
    definition.reads = user.reads;
    definition.writes = user.writes;
  }
  return definition;
}

Result<User> UserOf(const StoredUser& stored) {
  const UserDefinition& definition = stored.definition;
  User user{.name = definition.name,
            .reads = definition.reads,
            .writes = definition.writes,
            .admin = definition.admin,
            .scripts = definition.scripts};
  if (!definition.rules.empty()) {
    ASSIGN_OR_RETURN(user, ParseAclUser(SplitAclWords(definition.name + " " + definition.rules),
                                        FirstChannels::kNone));
  }
  user.password_hash = definition.password_hash;
  user.is_enabled = definition.is_enabled;
  user.accepts_certificate = definition.accepts_certificate;
  user.accepts_any_password = definition.accepts_any_password;
  user.password_digests = definition.password_digests;
  user.epoch = stored.epoch;
  return user;
}

Result<std::vector<User>> ParseAclFile(std::string_view text, FirstChannels channels) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  std::vector<User> users;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string where = fmt::format("{}: ", number);
    // A lone CR ends a line too, because a first comment would otherwise hide all users.
    const std::string line(text.substr(0, text.find_first_of("\r\n")));
    text.remove_prefix(line.size());
    if (text.starts_with('\r')) text.remove_prefix(1);
    if (text.starts_with('\n')) text.remove_prefix(1);
    const std::vector<std::string> words = SplitAclWords(line);
    if (words.empty() || words[0].starts_with('#')) continue;
    if (words.size() < 2 || words[0] != "user") {
      return InvalidArgument(where +
                             "expected UTF-8 text such as: user shop on >PASSWORD ~cart:* +@all");
    }
    ASSIGN_OR_RETURN(users.emplace_back(),
                     ParseAclUser(std::span(words).subspan(1), channels).WithContext(where));
  }
  return users;
}

}  // namespace beachdb::service
