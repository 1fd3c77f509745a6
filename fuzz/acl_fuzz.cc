// Fuzzes the reader of ACL files. The rules of an accepted user must print as text that gives the
// same verdicts, because the nodes of a cluster compare that text.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "commands/clients/acl_parser.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using beachdb::service::ParseAclFile;
  constexpr auto kChannels = beachdb::service::FirstChannels::kNone;
  const auto users = ParseAclFile({reinterpret_cast<const char*>(data), size}, kChannels);
  if (!users.ok()) return 0;
  for (const beachdb::service::User& user : *users) {
    if (!user.rules) continue;
    const auto again = ParseAclFile("user again " + user.rules->ToString(), kChannels);
    CHECK(again.ok() && again->front().rules == user.rules);
    for (const auto& [name, verdict] : user.rules->commands)
      CHECK(again->front().rules->AllowsCommand(name) == verdict.is_allowed);
  }
  return 0;
}
