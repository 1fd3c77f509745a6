#include "service/auth/credentials.h"

#include <string>

#include "protocol/words.h"

namespace beachdb::service {

bool IsSecretOption(std::string_view name) {
  constexpr std::size_t kLongerThanAny = 64;
  const std::string lower = protocol::Lower(name.substr(0, kLongerThanAny));
  return lower == "user" || lower.ends_with("pass") || lower.ends_with("auth") ||
         lower.ends_with("hash");
}

bool MayBeCredential(const CommandSpec& spec, Arguments args, std::size_t i) {
  if (spec.name == "acl") return i > 1;
  if (spec.name == "config") return i > 2 && IsSecretOption(args[i - 1]);
  if (spec.route != Route::kPassword || i == 0) return false;
  if (spec.is(Special::kAuth)) return true;
  return !(i == 1 && args[i].size() == 1) && !(i == 2 && protocol::Is(args[i], "auth"));
}

}  // namespace beachdb::service
