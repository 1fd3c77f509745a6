#include "commands/table.h"

#include <span>
#include <string_view>
#include <vector>

namespace beachdb::service {
namespace {

// The rows of one source file, and the fields that they have in common.
struct Family {
  std::span<const CommandRow> (*rows)();
  std::string_view group;     // for the rows that name no group
  unsigned flags = kNoFlags;  // added to CommandSpec::flags of every row
};

constexpr Family kFamilies[] = {
    {StringCommands, "string"},
    {SubstringCommands, "string"},
    {KeyCommands, "generic"},
    {ExpiryCommands, "generic"},
    {ScanCommands, "generic"},
    {RandomKeyCommands, "generic"},
    {RangeCommands, "beach"},
    {TransactionCommands, "transactions"},
    {ChannelCommands, "pubsub"},
    {ConnectionCommands, "connection"},
    {ClientCommands, "connection"},
    {ServerCommands, "server"},
    {SavingCommands, "server"},
    {InfoCommands, "server"},
    {IntrospectionCommands, "connection"},
    {SlowLogCommands, "server"},
    {EngineCommands, "beach"},
    {SweepCommands, "beach"},
    {SettleCommands, "beach"},
    {ClusterAdminCommands, "beach"},
    {RedisClusterCommands, "server"},
    {ScriptCommands, "scripting"},
    {FunctionCommands, "scripting"},
    {BitCommands, "bitmap"},
    {SubsequenceCommands, "string"},
    {HyperLogLogCommands, "hyperloglog"},
    {FollowCommands, "beach"},
    {RdbCommands, "server"},
    {AclCommands, "server"},
    {DownloadCommands, "beach"},
    {ReceiptCommands, "beach"},
    {SharedStateCommands, "beach"},
    {ReplaceCommands, "beach"},
    {ConfigCommands, "server"},
    {HashCommands, "hash", kReadsBodies},
    {FieldExpiryCommands, "hash", kReadsBodies},
    {SetCommands, "set", kReadsBodies},
    {ListCommands, "list", kReadsBodies},
    {SortCommands, "generic", kReadsBodies},
    {SortedSetCommands, "sorted-set", kReadsBodies},
    {GeoCommands, "geo", kReadsBodies},
    {StreamCommands, "stream", kReadsBodies},
    {JsonCommands, "json", kReadsBodies},
    {BloomCommands, "bf", kReadsBodies},
    {IndexCommands, "search", kReadsBodies},
    {QueryCommands, "search"},
};

const std::vector<CommandRow>& AllCommandRows() {
  static const std::vector<CommandRow> kRows = [] {
    std::vector<CommandRow> all;
    for (const Family& family : kFamilies) {
      for (CommandRow row : family.rows()) {
        row.spec.flags |= family.flags;
        row.spec.syntax = row.doc.syntax;
        if (row.doc.group.empty()) row.doc.group = family.group;
        all.push_back(row);
      }
    }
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
