#include "service/sharded/placement.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "protocol/batch_steps.h"
#include "protocol/words.h"
#include "service/keyspace.h"
#include "service/pipeline.h"
#include "service/request_keys.h"
#include "service/scan_arguments.h"
#include "service/stored_options.h"

namespace beachdb::service {
namespace {

// The rules for the commands whose entry in the command table names no key.
enum class KeylessRule : std::uint8_t {
  kNode,
  kHomeSlot,
  kDatabase,
  kIndex,  // The indexes of a database are in its home slot.
  kAllShards,
  kUnsupported,
  kChannel,    // Argument 1 counts as a key.
  kBatch,      // Argument 1 is a WriteBatch.
  kNamedSlot,  // Argument 1 is the number of a slot.
  kClusterAdmin,
  kConfig,
  kExplain,
  kReceipts,
};

std::optional<KeylessRule> KeylessRuleOf(const CommandSpec& spec) {
  using enum KeylessRule;
  static const auto kRules = [] {
    std::map<std::string_view, KeylessRule> rules = {
        {"spublish", kChannel},           {"beach.write", kBatch},
        {"beach.cluster", kClusterAdmin}, {"config", kConfig},
        {"beach.explain", kExplain},      {"beach.receipts", kReceipts},
        {"beach.archived", kNamedSlot}};
    const auto add = [&rules](KeylessRule rule, std::initializer_list<std::string_view> names) {
      for (const std::string_view name : names) rules.emplace(name, rule);
    };
    add(kNode, {"acl", "asking", "auth", "client", "cluster", "command", "discard", "echo", "hello",
                "info", "lastsave", "latency", "module", "monitor", "multi", "ping"});
    add(kNode, {"psync", "quit", "readonly", "readwrite", "replconf", "reset", "role", "select",
                "shutdown", "slowlog", "sync", "time", "unwatch", "wait"});
    add(kNode, {"psubscribe", "pubsub", "punsubscribe", "ssubscribe", "subscribe", "sunsubscribe",
                "unsubscribe"});
    add(kNode, {"beach.backup", "beach.compact", "beach.deadline", "beach.durability",
                "beach.files", "beach.flush", "beach.inspect", "beach.order", "beach.piece",
                "beach.release", "beach.stats", "beach.verify"});
    add(kNode, {"bgrewriteaof", "bgsave", "save"});
    add(kHomeSlot, {"exec", "publish", "waitaof"});
    add(kDatabase, {"beach.count", "beach.delrange", "beach.open", "beach.range", "dbsize",
                    "flushdb", "keys", "randomkey", "scan"});
    add(kAllShards,
        {"beach.archive", "beach.close", "beach.next", "beach.page", "beach.shared", "beach.stored",
         "beach.function", "beach.users", "flushall", "function", "script"});
    add(kUnsupported, {"beach.checkpoint", "beach.download", "beach.follow", "beach.sweep"});
    return rules;
  }();
  if (spec.name.starts_with("ft.")) return kIndex;
  const auto found = kRules.find(spec.name);
  return found == kRules.end() ? std::nullopt : std::optional(found->second);
}

bool MaySpanSlots(const CommandSpec& spec) {
  const std::string_view name = spec.name;
  return name == "mget" || name == "mset" || name == "del" || name == "unlink" ||
         name == "exists" || name == "touch" || name == "json.mget";
}

Placement AtKeySlot(cluster::Slot slot) { return {Placement::Kind::kSlot, {slot, slot}, true}; }

Placement AtHomeSlot(int database) {
  const cluster::Slot home = cluster::HomeSlot(database);
  return {Placement::Kind::kSlot, {home, home}};
}

Placement OverDatabase(const cluster::Layout& layout, int database) {
  return {Placement::Kind::kShards,
          layout.IsHashed(database) ? cluster::SlotRange() : AtHomeSlot(database).slots, true};
}

// Returns the database into which MOVE or COPY writes, or nullopt for any other command, and for an
// argument that the handler rejects.
std::optional<int> TargetDatabaseOf(const CommandSpec& spec, Arguments args) {
  std::string_view number;
  if (spec.name == "move") {
    number = args[2];
  } else if (spec.name == "copy") {
    for (std::size_t i = 3; i + 1 < args.size(); ++i) {
      if (protocol::Is(args[i], "db")) number = args[++i];
    }
  } else {
    return std::nullopt;
  }
  const std::int64_t database = protocol::ParseInteger(number).value_or(-1);
  if (database < 0 || database >= kDatabases) return std::nullopt;
  return static_cast<int>(database);
}

Placement PlacementOfKeys(const cluster::Layout& layout, const CommandSpec& spec, Arguments args,
                          int database, KeyForm form) {
  const KeyIndexes keys = spec.KeysOf(args);
  // The command is a script without keys, or its handler rejects it.
  if (keys.Front() == 0) return AtHomeSlot(database);
  const auto slot_of = [&](int in_database, std::size_t i) {
    return layout.SlotOf(in_database, form == KeyForm::kAsStored ? ClientKey(args[i]) : args[i]);
  };
  Placement placement = AtKeySlot(slot_of(database, keys.Front()));
  const auto include = [&slots = placement.slots](cluster::Slot slot) {
    slots = {std::min(slots.first, slot), std::max(slots.last, slot)};
  };
  if (const std::optional<int> target = TargetDatabaseOf(spec, args)) {
    include(slot_of(*target, keys.count()));
  } else if (layout.IsHashed(database)) {
    VisitRequestKeys(spec, args, form, [&](std::size_t i, std::string_view key) {
      if (i != keys.Front()) include(cluster::HashSlot(key));
    });
  }
  if (placement.slots.size() > 1)
    placement.kind = MaySpanSlots(spec) ? Placement::Kind::kKeys : Placement::Kind::kCrossSlot;
  return placement;
}

Placement PlacementOfBatch(const cluster::Layout& layout, std::string_view batch, int database) {
  if (!layout.IsHashed(database)) return AtKeySlot(cluster::HomeSlot(database));
  Placement placement = AtHomeSlot(database);
  std::size_t steps = 0;
  const Status decoded = protocol::VisitBatch(batch, [&](const protocol::BatchStep& step) {
    ++steps;
    placement = Enclose(placement, step.what == protocol::BatchStep::What::kDeleteRange
                                       ? OverDatabase(layout, database)
                                       : AtKeySlot(cluster::HashSlot(step.key)));
    return OkStatus();
  });
  // The handler reports a malformed batch.
  if (!decoded.ok()) return AtHomeSlot(database);
  // A batch with nothing but a range delete is how Client::DeleteRange works.
  const bool is_range_delete = steps == 1 && placement.kind == Placement::Kind::kCrossSlot;
  return is_range_delete ? OverDatabase(layout, database) : placement;
}

Placement PlacementOfExplain(const cluster::Layout& layout, Arguments args, int database) {
  const std::size_t what = protocol::Is(args[1], "json") ? 2 : 1;
  if (what + 1 < args.size() && protocol::Is(args[what], "get"))
    return AtKeySlot(layout.SlotOf(database, args[what + 1]));
  // A trace describes one engine, so a range must lie in one slot.
  const bool is_range = what < args.size() && protocol::Is(args[what], "range");
  return is_range ? Enclose(AtHomeSlot(database), OverDatabase(layout, database))
                  : AtHomeSlot(database);
}

// SHOW and DROP name a database and a queue. The handler rejects a request that lacks them.
Placement PlacementOfReceipts(const cluster::Layout& layout, Arguments args, int database) {
  if (protocol::Is(args[1], "list")) return {Placement::Kind::kShards};
  if (args.size() < 4) return AtHomeSlot(database);
  const Result<std::uint8_t> named = ParseDatabase(args[2]);
  return named.ok() ? AtKeySlot(layout.SlotOf(*named, args[3])) : AtHomeSlot(database);
}

}  // namespace

Placement PlacementOf(const cluster::Layout& layout, const CommandSpec& spec, Arguments args,
                      int database, KeyForm form) {
  if (spec.keys.first != 0) return PlacementOfKeys(layout, spec, args, database, form);
  switch (KeylessRuleOf(spec).value_or(KeylessRule::kUnsupported)) {
    case KeylessRule::kNode:
      return {};
    case KeylessRule::kHomeSlot:
      return AtHomeSlot(database);
    case KeylessRule::kDatabase:
      return OverDatabase(layout, database);
    case KeylessRule::kIndex:
      return AtKeySlot(cluster::HomeSlot(database));
    case KeylessRule::kAllShards:
      return {Placement::Kind::kShards};
    case KeylessRule::kChannel:
      return AtKeySlot(layout.SlotOf(database, args[1]));
    case KeylessRule::kBatch:
      return PlacementOfBatch(layout, args[1], database);
    case KeylessRule::kNamedSlot:  // The handler rejects an invalid number.
      return AtKeySlot(static_cast<cluster::Slot>(std::clamp<std::int64_t>(
          protocol::ParseInteger(args[1]).value_or(0), 0, cluster::kSlots - 1)));
    case KeylessRule::kClusterAdmin:
      if (!protocol::Is(args[1], "compare") && !protocol::Is(args[1], "step-time")) return {};
      return {Placement::Kind::kShards};
    case KeylessRule::kConfig:
      if (!ConcernsStoredOptions(spec, args)) return {};
      return protocol::Is(args[1], "set") ? Placement{Placement::Kind::kShards}
                                          : AtHomeSlot(database);
    case KeylessRule::kExplain:
      return PlacementOfExplain(layout, args, database);
    case KeylessRule::kReceipts:
      return PlacementOfReceipts(layout, args, database);
    case KeylessRule::kUnsupported:
      break;
  }
  return {Placement::Kind::kUnsupported};
}

Placement PlacementOf(const cluster::Layout& layout, const Pipeline& pipeline, std::size_t index) {
  const auto placement_of = [&](std::size_t i) {
    const Command& command = pipeline.commands()[i];
    if (command.spec == nullptr) return Placement();
    return PlacementOf(layout, *command.spec, pipeline.ArgsOf(command), command.database,
                       KeyForm::kAsStored);
  };
  Placement placement = placement_of(index);
  bool has_script = false;
  for (std::size_t i = index + 1; i < pipeline.After(index); ++i) {
    const Command& member = pipeline.commands()[i];
    // A transaction without keys runs where its first script would run alone.
    if (member.spec != nullptr && member.spec->has(kScripting) &&
        !std::exchange(has_script, true) && placement.kind == Placement::Kind::kSlot &&
        !placement.has_key)
      placement = AtHomeSlot(member.database);
    placement = Enclose(placement, placement_of(i));
  }
  return placement;
}

Placement Enclose(const Placement& enclosing, const Placement& member) {
  using enum Placement::Kind;
  if (enclosing.kind != kSlot || member.kind == kNode || (member.kind == kSlot && !member.has_key))
    return enclosing;
  if (member.kind == kUnsupported) return member;
  if (member.slots.size() > 1 || (enclosing.has_key && enclosing.slots != member.slots))
    return {kCrossSlot};
  return AtKeySlot(member.slots.first);
}

bool MayBeRefused(const CommandSpec& spec) {
  using enum KeylessRule;
  if (spec.keys.first != 0) {
    return (spec.keys.last != spec.keys.first && !MaySpanSlots(spec)) || spec.name == "move" ||
           FirstStoreOption(spec) != 0;
  }
  const KeylessRule rule = KeylessRuleOf(spec).value_or(kUnsupported);
  return rule == kUnsupported || rule == kBatch || rule == kExplain || spec.is(Special::kExec);
}

bool HasPlacement(const CommandSpec& spec) {
  return spec.keys.first != 0 || KeylessRuleOf(spec).has_value();
}

Error CrossSlotError() {
  return {Code::kNotSupported,
          "CROSSSLOT Keys in request don't hash to the same slot: give them one {hash tag} in one "
          "database, or use a whole database"};
}

Error UnsupportedWhenSharded(const CommandSpec& spec) {
  const std::string_view why =
      spec.name == "beach.sweep" ? "each shard's leader runs it by itself"
      : spec.name == "beach.follow"
          ? "no write covers all shards: finish the migration before sharding, or use beach copy"
          : "no node has all of the data: use beach export to copy the keys";
  return {
      Code::kNotSupported,
      fmt::format("ERR '{}' is not available in a sharded cluster, because {}", spec.name, why)};
}

}  // namespace beachdb::service
