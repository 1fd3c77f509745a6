#include "commands/table.h"

#include <vector>

namespace beachdb::service {

const CommandTable& BuiltinCommands() {
  static const CommandTable kTable([] {
    std::vector<CommandSpec> all;
    for (const auto part :
         {StringCommands,        SubstringCommands,    KeyCommands,         ExpiryCommands,
          ScanCommands,          RangeCommands,        TransactionCommands, ChannelCommands,
          ConnectionCommands,    ClientCommands,       ServerCommands,      InfoCommands,
          IntrospectionCommands, SlowLogCommands,      EngineCommands,      SweepCommands,
          ClusterAdminCommands,  RedisClusterCommands, ScriptCommands,      BitCommands,
          FollowCommands,        RdbCommands,          AclCommands,         DownloadCommands}) {
      for (const CommandSpec& spec : part()) all.push_back(spec);
    }
    for (const auto part : {HashCommands, FieldExpiryCommands, SetCommands, ListCommands,
                            SortedSetCommands, GeoCommands, StreamCommands}) {
      for (const CommandSpec& spec : part()) all.emplace_back(spec).flags |= kReadsBodies;
    }
    return all;
  }());
  return kTable;
}

const CommandDoc* FindCommandDoc(std::string_view name) {
  for (const auto part : {BasicDocs, HashDocs, SetDocs, ListDocs, SortedSetDocs, GeoDocs,
                          StreamDocs, ScriptDocs, BitDocs}) {
    for (const CommandDoc& doc : part()) {
      if (doc.name == name) return &doc;
    }
  }
  return nullptr;
}

}  // namespace beachdb::service
