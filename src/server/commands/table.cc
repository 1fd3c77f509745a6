#include "commands/table.h"

#include <vector>

namespace beachdb::service {

const CommandTable& BuiltinCommands() {
  static const CommandTable kTable([] {
    std::vector<CommandSpec> all;
    for (const auto part :
         {StringCommands, SubstringCommands, KeyCommands, ExpiryCommands, ScanCommands,
          RangeCommands, TransactionCommands, ChannelCommands, ConnectionCommands, ClientCommands,
          ServerCommands, InfoCommands, IntrospectionCommands, SlowLogCommands, EngineCommands,
          ClusterAdminCommands, RedisClusterCommands}) {
      for (const CommandSpec& spec : part()) all.push_back(spec);
    }
    return all;
  }());
  return kTable;
}

}  // namespace beachdb::service
