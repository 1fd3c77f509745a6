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

class AclUserBuilder {
 public:
  explicit AclUserBuilder(FirstChannels channels) {
    if (channels == FirstChannels::kAll) rules_.channels = {"*"};
  }

  Status Apply(std::string_view rule) {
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
    const bool existed = std::erase(user_.password_digests, digest) > 0;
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
    rules_.channels.emplace_back(glob);
    return OkStatus();
  }

  User user_{.is_enabled = false, .accepts_certificate = false};
  AclRules rules_;
  AllowedCommands commands_;
};

}  // namespace

Result<User> ParseAclUser(std::span<const std::string> words, FirstChannels channels) {
  const std::string& name = words.front();
  if (name.empty() || name != EscapeBytes(name) || name.find_first_of(" >") != std::string::npos)
    return InvalidArgument("a user's name must be one printable word of at most 64 bytes");
  AclUserBuilder builder(channels);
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
    // Unlike redis.conf, this file has no quoting.
    std::istringstream stream(line);
    const std::vector<std::string> words(std::istream_iterator<std::string>(stream), {});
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
