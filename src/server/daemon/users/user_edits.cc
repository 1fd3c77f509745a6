#include "daemon/users/user_edits.h"

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/clients/acl_parser.h"
#include "daemon/access/load_access.h"
#include "server_base/codec.h"
#include "server_base/data_directory.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

// Each node compiles every user, and a sharded cluster copies all of them after each change.
constexpr std::size_t kUsersMax = 5000, kPasswordsMax = 32, kUserBytesMax = 1u << 20;

Status CheckRoomForUser(const UserMap& users, const service::UserDefinition& next) {
  const auto before = users.find(next.name);
  const std::size_t size = cluster::Encode(next).size();
  if (before != users.end() && size <= cluster::Encode(before->second.definition).size())
    return OkStatus();
  if (next.password_digests.size() > kPasswordsMax) {
    return service::InvalidArgument(
        fmt::format("a user can have {} passwords: remove the old ones", kPasswordsMax));
  }
  std::size_t bytes = size;
  for (const auto& [name, user] : users) {
    if (name != next.name) bytes += cluster::Encode(user.definition).size();
  }
  if (bytes <= kUserBytesMax && (before != users.end() || users.size() < kUsersMax))
    return OkStatus();
  return service::InvalidArgument(
      fmt::format("a server can have {} users, with {} of rules in all: delete users or rules",
                  kUsersMax, FormatBytes(kUserBytesMax)));
}

Status CheckUserCanBeSaved(const service::User& user, const service::Settings& settings) {
  if (!user.password_hash.empty()) {
    return service::InvalidArgument(fmt::format(
        "an aclfile cannot hold the password of the user {0}: set it again, with ACL SETUSER {0} "
        "resetpass >PASSWORD",
        user.name));
  }
  // A start would refuse a file that contradicts requirepass.
  const std::string password = settings.access.Get("requirepass");
  ASSIGN_OR_RETURN(const std::string digest, service::PasswordDigest(password));
  if (user.name != "default" || password.empty() || !user.is_enabled ||
      std::ranges::count(user.password_digests, digest) > 0)
    return OkStatus();
  return service::InvalidArgument(
      "requirepass differs from the user 'default': remove it from the configuration, and send "
      "SIGHUP");
}

// The file has hashes, so the group gets no right that it lacked before.
Status ReplaceAclFile(const std::filesystem::path& path, const std::string& text) {
  using std::filesystem::perms;
  std::error_code failure;
  const perms lacked = perms::group_all & ~std::filesystem::status(path, failure).permissions();
  RETURN_IF_ERROR(ReplaceFileDurably(PosixFileSystem(),
                                     path.has_parent_path() ? path.parent_path().string() : ".",
                                     path.filename().string(), text));
  // A file system without permissions may refuse this.
  std::filesystem::permissions(path, lacked, std::filesystem::perm_options::remove, failure);
  return OkStatus();
}

}  // namespace

ConfiguredUsers ConfiguredUsersOf(const Access& access) {
  ConfiguredUsers configured{.is_default_implicit = access.is_default_implicit};
  for (const service::User& user : access.users)
    configured.definitions[user.name] = service::DefinitionOf(user);
  configured.has_acl_file =
      access.source != nullptr && !access.source->access.Get("aclfile").empty();
  if (!access.digest_of_password_file.empty()) {
    service::UserDefinition user = configured.definitions.at("default");
    user.password_hash.clear();
    user.password_digests = {access.digest_of_password_file};
    configured.default_by_command = std::move(user);
  }
  return configured;
}

Status SetUser(UserMap& users, std::span<const std::string> words,
               const service::Settings& settings) {
  const bool had_users = !users.empty();
  if (!had_users) users["default"] = OpenDefaultUser();
  const auto found = users.find(words.front());
  std::optional<service::User> before;
  if (found != users.end()) {
    ASSIGN_OR_RETURN(before, service::UserOf(found->second));
  }
  ASSIGN_OR_RETURN(service::User user, service::ChangeAclUser(before ? &*before : nullptr, words,
                                                              FirstChannelsOf(settings.access)));
  if (!before) user.accepts_certificate = CertificatesNameUsers(settings);
  const service::UserDefinition definition = service::DefinitionOf(user);
  RETURN_IF_ERROR(CheckRoomForUser(users, definition));
  users[user.name].definition = definition;
  if (!had_users && users.size() == 1 && definition == OpenDefaultUser().definition) users.clear();
  return OkStatus();
}

Result<std::int64_t> DeleteUsers(UserMap& users, std::span<const std::string> names) {
  if (std::ranges::count(names, "default") > 0)
    return service::InvalidArgument("The 'default' user cannot be removed");
  std::size_t count = 0;
  for (const std::string& name : names) count += users.erase(name);
  if (count > 0 && users.empty())
    return service::InvalidArgument("the last user cannot be removed: create another one first");
  return static_cast<std::int64_t>(count);
}

Result<Access> ReloadAccess(const Access& access) {
  ASSIGN_OR_RETURN(Access next, access.source != nullptr ? LoadAccess(*access.source) : access);
  if (!next.users.empty()) return next;
  return service::InvalidArgument(
      "This instance is not configured to use an ACL file, or the file has no users");
}

void LoadUsers(UserMap& users, const ConfiguredUsers& configured) {
  UserMap loaded;
  for (const auto& [name, definition] : configured.definitions) {
    const auto before = users.find(name);
    loaded[name] = {definition, before != users.end() ? before->second.epoch : 0};
  }
  // Unlike in Redis, a file without the user "default" does not open the server.
  if (!configured.decides_on_default() && !users.empty()) {
    loaded.erase("default");
    loaded.insert(users.extract("default"));
  }
  users = std::move(loaded);
}

Result<Access> SaveUsers(const UserMap& users, const Access& access) {
  const std::filesystem::path path =
      access.source != nullptr ? access.source->access.Get("aclfile") : "";
  if (path.empty()) {
    return service::InvalidArgument(
        "This instance is not configured to use an ACL file. It has already stored all users in "
        "its database.");
  }
  std::string text;
  for (const auto& [name, stored] : users) {
    if (access.outside_acl_file.contains(name)) continue;
    ASSIGN_OR_RETURN(const service::User user, service::UserOf(stored));
    RETURN_IF_ERROR(CheckUserCanBeSaved(user, *access.source));
    text += service::AclFileLine(user);
  }
  ASSIGN_OR_RETURN(std::vector<service::User> saved,
                   service::ParseAclFile(text, service::FirstChannels::kNone));
  RETURN_IF_ERROR(ReplaceAclFile(path, text));
  Access next = access;
  std::erase_if(next.users, [&](const service::User& user) {
    return !access.outside_acl_file.contains(user.name) &&
           (user.name != "default" || users.contains("default"));
  });
  for (service::User& user : saved) {
    user.accepts_certificate = CertificatesNameUsers(*access.source);
    next.users.push_back(std::move(user));
  }
  next.is_default_implicit = access.is_default_implicit && !users.contains("default");
  return next;
}

}  // namespace beachdb::server
