#include "daemon/access/users_file.h"

#include "base/strings.h"
#include "base/try.h"
#include "commands/clients/acl_parser.h"
#include "daemon/toml_file.h"
#include "io/environment.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

using service::InvalidArgument;

Status SetUserField(service::User& user, std::string_view name, const toml::node& node) {
  if (name == "read" || name == "write") {
    ASSIGN_OR_RETURN((name == "read" ? user.reads : user.writes), StringsOf(node));
  } else if (name == "admin" && node.is_boolean()) {
    user.admin = node.as_boolean()->get();
  } else if (name == "scripts" && node.is_boolean()) {
    user.scripts = node.as_boolean()->get();
  } else if ((name == "password-hash" || name == "password_hash") && node.is_string()) {
    user.password_hash = node.as_string()->get();
    return service::CheckPasswordHash(user.password_hash);
  } else {
    return InvalidArgument(
        R"(invalid field; a user has password-hash = "...", read = ["prefix"], write = ["prefix"], scripts = true, admin = true)");
  }
  return OkStatus();
}

}  // namespace

Result<std::vector<service::User>> ReadUsers(const std::string& path) {
  ASSIGN_OR_RETURN(const toml::table table, ReadToml(path));
  std::vector<service::User> users;
  for (const auto& [key, node] : table) {
    const std::string_view name = key.str();
    if (!node.is_table() || name.empty() || name != EscapeBytes(name) ||
        name.find_first_of(": ") != std::string_view::npos) {
      return InvalidArgument(LocationOf(path, node) +
                             "expected a section for each user, named by one word: [shop]");
    }
    service::User& user = users.emplace_back(service::User{std::string(name)});
    for (const auto& [field, value] : *node.as_table()) {
      RETURN_IF_ERROR(SetUserField(user, field.str(), value).WithContext(LocationOf(path, value)));
    }
  }
  // Reject a users file that lists no users, because a server without users treats every client as
  // an admin. The file can be empty by accident, for example if it is reloaded while an editor is
  // rewriting it.
  if (users.empty()) return InvalidArgument(path + " names no user");
  return users;
}

Result<std::vector<service::User>> ReadRedisUsers(const service::AccessSettings& settings) {
  constexpr std::uint64_t kAclFileBytesMax = 1u << 20;
  using enum service::FirstChannels;
  const auto channels = settings.Get("acl-pubsub-default") == "allchannels" ? kAll : kNone;
  std::vector<service::User> users;
  for (const std::vector<std::string>& words : settings.users) {
    ASSIGN_OR_RETURN(users.emplace_back(), service::ParseAclUser(words, channels));
  }
  const std::string path = settings.Get("aclfile");
  if (path.empty()) return users;
  if (!users.empty())
    return InvalidArgument("user and aclfile exclude each other: move the users into " + path);
  const auto text = SystemEnvironment().file_system().ReadFile(path, kAclFileBytesMax);
  if (!text.ok()) return InvalidArgument("aclfile: " + text.error().message());
  return service::ParseAclFile(*text, channels).WithContext(path + ":");
}

}  // namespace beachdb::server
