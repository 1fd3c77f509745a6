#include "commands/table.h"

#include <vector>

namespace beachdb::service {
namespace {

const std::vector<CommandRow>& AllCommandRows() {
  static const std::vector<CommandRow> kRows = [] {
    std::vector<CommandRow> all;
    for (const auto part :
         {StringCommands,      SubstringCommands,     KeyCommands,          ExpiryCommands,
          ScanCommands,        RandomKeyCommands,     RangeCommands,        TransactionCommands,
          ChannelCommands,     ConnectionCommands,    ClientCommands,       ServerCommands,
          InfoCommands,        IntrospectionCommands, SlowLogCommands,      EngineCommands,
          SweepCommands,       SettleCommands,        ClusterAdminCommands, RedisClusterCommands,
          ScriptCommands,      FunctionCommands,      BitCommands,          SubsequenceCommands,
          HyperLogLogCommands, FollowCommands,        RdbCommands,          AclCommands,
          DownloadCommands,    ReceiptCommands,       SharedStateCommands,  ReplaceCommands,
          ConfigCommands}) {
      for (const CommandRow& row : part()) all.push_back(row);
    }
    for (const auto part :
         {HashCommands, FieldExpiryCommands, SetCommands, ListCommands, SortCommands,
          SortedSetCommands, GeoCommands, StreamCommands, JsonCommands, BloomCommands}) {
      for (const CommandRow& row : part()) all.emplace_back(row).spec.flags |= kReadsBodies;
    }
    for (const CommandRow& row : IndexCommands()) all.emplace_back(row).spec.flags |= kReadsBodies;
    for (const CommandRow& row : QueryCommands()) all.push_back(row);
    return all;
  }();
  return kRows;
}

}  // namespace

const CommandTable& BuiltinCommands() {
  static const CommandTable kTable([] {
    std::vector<CommandSpec> specs;
    for (const CommandRow& row : AllCommandRows()) specs.push_back(row.spec);
    return specs;
  }());
  return kTable;
}

const CommandDoc& DocOf(const CommandSpec& spec) {
  return AllCommandRows()[BuiltinCommands().IndexOf(spec)].doc;
}

}  // namespace beachdb::service
