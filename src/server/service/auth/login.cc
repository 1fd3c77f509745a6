#include "service/auth/login.h"

#include <fmt/format.h>

#include "protocol/words.h"
#include "service/errors.h"
#include "service/service.h"

namespace beachdb::service {

void Login::Resolve(const Users& users) {
  generation = users.generation();
  const UserRef same = by_password ? users.Find(user->name) : nullptr;
  by_password =
      same != nullptr && !same->password_hash.empty() && same->password_hash == user->password_hash;
  user = by_password ? same : users.WithoutPassword(certified_name);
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

Status CheckCommandRight(const User* user, const CommandSpec& spec) {
  if (user == nullptr)
    return spec.has(kBeforeLogin) ? OkStatus() : InvalidArgument("NOAUTH Authentication required.");
  if ((spec.has(kAdmin) && !user->admin) ||
      (spec.has(kScripting) && !user->admin && !user->scripts) ||
      (spec.has(kReadsAllKeys) && !user->May(Right::kRead, ""))) {
    return InvalidArgument(fmt::format("NOPERM User {} has no permissions to run the '{}' command",
                                       user->name, spec.name));
  }
  return OkStatus();
}

Status CheckAdminSubcommand(const User& user, const CommandSpec& spec,
                            std::string_view subcommand) {
  if (user.admin) return OkStatus();
  return InvalidArgument(fmt::format("NOPERM User {} has no permissions to run the '{}|{}' command",
                                     user.name, spec.name, protocol::Lower(subcommand)));
}

Login ServerLogin(const Users& users) {
  static const UserRef kServer = std::make_shared<User>(User{.name = "beachd", .admin = true});
  return {.user = kServer, .generation = users.generation()};
}

}  // namespace beachdb::service
