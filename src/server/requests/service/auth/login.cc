#include "service/auth/login.h"

#include <fmt/format.h>

#include "protocol/words.h"
#include "service/auth/password_views.h"
#include "service/errors.h"
#include "service/service.h"

namespace beachdb::service {
namespace {

// Finds a logged-in user again after a reload. Returns nullptr if the reload has removed the user,
// or the password with which the client logged in.
UserRef FindWithSamePassword(const Users& users, const User& before) {
  for (const std::string& digest : before.password_digests) {
    if (UserRef view = users.Find(PasswordViewKey(before, digest))) return view;
  }
  UserRef now = users.Find(before.name);
  if (now == nullptr || now->accepts_any_password) return now;
  return !now->password_hash.empty() && now->password_hash == before.password_hash ? now : nullptr;
}

UserRef FindInSameEpoch(const Users& users, const User& before) {
  UserRef now = users.FindEvenIfDisabled(before.name);
  return now != nullptr && now->epoch != 0 && now->epoch == before.epoch ? now : nullptr;
}

const UserRef& ServerUser() {
  static const UserRef kServer = std::make_shared<User>(User{.name = "beachd", .admin = true});
  return kServer;
}

}  // namespace

void Login::Resolve(const Users& users) {
  generation = users.generation();
  if (IsServerLogin(*this)) return;
  const bool are_current = users.are_current();
  UserRef same = by_password ? FindWithSamePassword(users, *user) : nullptr;
  UserRef without_password = same == nullptr ? users.WithoutPassword(certified_name) : nullptr;
  const bool has_lost_credentials =
      user != nullptr && same == nullptr &&
      (by_password || without_password == nullptr || without_password->name != user->name);
  if (has_lost_credentials && !is_provisional) same = FindInSameEpoch(users, *user);
  by_password = same != nullptr;
  user = std::move(by_password ? same : without_password);
  is_provisional = is_provisional && !are_current;
}

std::optional<Credentials> CredentialsIn(const CommandSpec& spec, Arguments args) {
  if (spec.is(Special::kAuth))
    return Credentials{args.size() > 2 ? args[1] : "default", args.back()};
  for (std::size_t i = 2; i + 2 < args.size(); i += 2) {
    if (protocol::Is(args[i], "auth")) return Credentials{args[i + 1], args[i + 2]};
  }
  return std::nullopt;
}

UserRef VerifyPassword(Service& service, const Credentials& given, FailedLogins& failures) {
  if (failures.too_many()) return nullptr;
  if (UserRef user = service.users.Verify(given.name, given.password)) return user;
  service.metrics.logins_failed.Add();
  LogFailedLogin(service, failures.connection, given.name);
  if (failures.count.Add() == 1)
    service.logger.Warning("authentication failed: wrong password from " + failures.address);
  return nullptr;
}

Status CheckRightOfNonAdmin(const User* user, const CommandSpec& spec) {
  if (user == nullptr)
    return spec.has(kBeforeLogin) ? OkStatus() : InvalidArgument("NOAUTH Authentication required.");
  if (spec.has(kReadsAllKeys) && user->rules && user->rules->AllowsCommand(spec.name) &&
      !user->May(Right::kRead, "")) {
    return InvalidArgument(fmt::format("NOPERM User {} needs the rule %R~* to run the '{}' command",
                                       user->name, spec.name));
  }
  const bool lacks_role = spec.has(kAdmin) || (spec.has(kScripting) && !user->scripts);
  if ((lacks_role && !user->rules) || (spec.has(kReadsAllKeys) && !user->May(Right::kRead, "")))
    return NoCommandPermission(user->name, spec.name);
  return OkStatus();
}

Status CheckAdminSubcommand(const User& user, const CommandSpec& spec,
                            std::string_view subcommand) {
  if (user.admin) return OkStatus();
  const std::string name = fmt::format("{}|{}", spec.name, protocol::Lower(subcommand));
  return user.rules ? user.CheckRule(name) : NoCommandPermission(user.name, name);
}

const CommandSpec* FindEnabledCommand(const Service& service, std::string_view name) {
  const CommandSpec* const spec = service.commands.Find(name);
  return spec != nullptr && service.settings.access.disabled_commands.contains(spec->name) ? nullptr
                                                                                           : spec;
}

Login ServerLogin(const Users& users) {
  return {.user = ServerUser(), .generation = users.generation()};
}

bool IsServerLogin(const Login& login) { return login.user == ServerUser(); }

}  // namespace beachdb::service
