#include "commands/modules.h"

#include <iterator>
#include <string_view>

#include <fmt/format.h>

namespace beachdb::service {
namespace {

constexpr std::string_view kModuleNames[] = {"ReJSON", "bf", "search"};
// This is the version that Redis 8.0 reports for each of them.
constexpr int kModuleVersion = 80000;

}  // namespace

void WriteModules(protocol::Reply& reply) {
  reply.Array(std::size(kModuleNames));
  for (const std::string_view name : kModuleNames) {
    reply.Map(4).Bytes("name").Bytes(name).Bytes("ver").Integer(kModuleVersion);
    reply.Bytes("path").Bytes("").Bytes("args").Array(0);
  }
}

std::string ModuleLines() {
  std::string lines;
  for (const std::string_view name : kModuleNames) {
    lines += fmt::format("module:name={},ver={},api=1,filters=0,usedby=[],using=[],options=[]\r\n",
                         name, kModuleVersion);
  }
  return lines;
}

}  // namespace beachdb::service
