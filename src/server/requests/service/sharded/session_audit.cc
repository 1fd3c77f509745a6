#include "service/sharded/session_audit.h"

#include <string>

#include "service/keyspace.h"
#include "service/request_keys.h"

namespace beachdb::service {
namespace {

std::uint16_t DatabaseBit(int database) { return static_cast<std::uint16_t>(1u << database); }

// REQUIRES: `slot` is the home slot of a database.
std::uint16_t DatabaseBitOfHome(cluster::Slot slot) {
  int database = 0;
  while (cluster::HomeSlot(database) != slot) ++database;
  return DatabaseBit(database);
}

Footprint FootprintOf(const Pipeline& pipeline, const Command& command) {
  static const cluster::Layout kAllWhole;
  static const cluster::Layout kAllHashed{std::string(kDatabases, cluster::Layout::kHashed)};
  if (command.spec == nullptr || command.spec->is(Special::kExec)) return {};
  const auto place = [&](const cluster::Layout& layout) {
    return PlacementOf(layout, *command.spec, pipeline.ArgsOf(command), command.database,
                       KeyForm::kAsStored);
  };
  Footprint footprint{place(kAllHashed), place(kAllWhole)};
  // One command uses at most two databases.
  if (const Placement& whole = footprint.whole; whole.has_key)
    footprint.databases =
        DatabaseBitOfHome(whole.slots.first) | DatabaseBitOfHome(whole.slots.last);
  return footprint;
}

// Appends the name and the keys of a command. The other arguments may be secret.
void AppendAuditExample(const Pipeline& pipeline, const Command& command, std::string& text) {
  constexpr std::size_t kExampleBytesMax = 200;
  if (command.spec == nullptr || text.size() >= kExampleBytesMax) return;
  text.append(text.empty() ? "" : "; ").append(command.spec->name);
  const auto append = [&text](std::size_t /*index*/, std::string_view key) {
    if (text.size() < kExampleBytesMax)
      text.append(" ").append(key.substr(0, kExampleBytesMax / 2));
  };
  VisitRequestKeys(*command.spec, pipeline.ArgsOf(command), KeyForm::kAsStored, append);
}

struct KeyedCommand {
  const Command* command = nullptr;
  std::string_view key = {};  // its first one, as the client has sent it
};

// Returns the command `index`, or the first command of its transaction that has a key. The result
// has no command if there is no key.
KeyedCommand FirstKeyedCommand(const Pipeline& pipeline, std::size_t index) {
  for (std::size_t i = index; i < pipeline.After(index); ++i) {
    const Command& command = pipeline.commands()[i];
    const Arguments args = pipeline.ArgsOf(command);
    const std::size_t key = command.spec == nullptr ? 0 : command.spec->KeysOf(args).Front();
    if (key != 0) return {&command, ClientKey(args[key])};
  }
  return {};
}

}  // namespace

void Footprint::Add(const Footprint& member) {
  hashed = Enclose(hashed, member.hashed);
  whole = Enclose(whole, member.whole);
  databases |= member.databases;
}

SessionAudit::~SessionAudit() {
  EndWatch();
  for (const auto& wait : waits_) Close(wait.second);
}

void SessionAudit::Examine(const Pipeline& pipeline, std::size_t index) {
  using enum ShardAudit::Reason;
  const Command& command = pipeline.commands()[index];
  const bool watches = command.spec->is(Special::kWatch);
  Footprint footprint = FootprintOf(pipeline, command);
  for (std::size_t i = index + 1; i < pipeline.After(index); ++i)
    footprint.Add(FootprintOf(pipeline, pipeline.commands()[i]));
  if (watched_ && (watches || command.spec->is(Special::kExec))) footprint.Add(*watched_);
  if (watches) watched_ = footprint;
  if (!footprint.hashed.is_refused() && !footprint.whole.is_refused()) return;
  // With BEACH.ORDER SLOT, a tool such as `beach load` says that it divides a refused batch.
  if (command.spec->name == "beach.write" && pipeline.client.in_slot_order &&
      service_.settings.pipeline_order == 0)
    return;

  const auto example = [&pipeline, index] {
    std::string text;
    for (std::size_t i = index + 1; i < pipeline.After(index); ++i)
      AppendAuditExample(pipeline, pipeline.commands()[i], text);
    AppendAuditExample(pipeline, pipeline.commands()[index], text);
    return text;
  };
  const bool is_unsupported = footprint.whole.kind == Placement::Kind::kUnsupported;
  ShardAudit& audit = service_.shard_audit;
  const ShardAudit::Kind kind =
      audit.Note({command.spec->name, command.database, is_unsupported ? kUnsupported : kCrossSlot,
                  footprint.databases, footprint.hashed.is_refused(), footprint.whole.is_refused()},
                 service_.clock.MonotonicNanos(), client_, example);
  if (watches) {
    audit.Open(kind);
    if (const auto earlier = std::exchange(refused_watch_, kind)) Close(*earlier);
  } else if (pipeline.WaitMsAt(index) && waits_.emplace(&pipeline, kind).second) {
    audit.Open(kind);
  }
}

void SessionAudit::ExamineOrder(const Pipeline& pipeline) const {
  if (pipeline.client.in_slot_order) return;
  // A pipeline counts once for each database, and once for its changes of the database.
  std::uint16_t counted_databases = 0;
  bool has_changed_database = false;
  KeyedCommand latest;
  for (std::size_t i = 0; i < pipeline.commands().size(); i = pipeline.After(i)) {
    const KeyedCommand next = FirstKeyedCommand(pipeline, i);
    if (next.command == nullptr) continue;
    const KeyedCommand previous = std::exchange(latest, next);
    if (previous.command == nullptr) continue;
    ShardAudit::Kind kind{{}, next.command->database, ShardAudit::Reason::kPipeline};
    if (previous.command->database == kind.database) {
      kind.databases = DatabaseBit(kind.database);
      kind.if_any_whole = false;
      if ((counted_databases & kind.databases) != 0 || previous.key == next.key ||
          cluster::HashSlot(previous.key) == cluster::HashSlot(next.key))
        continue;
      counted_databases |= kind.databases;
    } else if (std::exchange(has_changed_database, true)) {
      continue;
    }
    const auto example = [&] {
      std::string text;
      AppendAuditExample(pipeline, *previous.command, text);
      AppendAuditExample(pipeline, *next.command, text);
      return text;
    };
    service_.shard_audit.Note(kind, service_.clock.MonotonicNanos(), client_, std::cref(example));
  }
}

void SessionAudit::EndWatch() {
  watched_.reset();
  if (const auto refused = std::exchange(refused_watch_, std::nullopt)) Close(*refused);
}

void SessionAudit::EndWaits(const Pipeline& pipeline) {
  auto wait = waits_.lower_bound({&pipeline, ShardAudit::Kind()});
  for (; wait != waits_.end() && wait->first == &pipeline; wait = waits_.erase(wait))
    Close(wait->second);
}

void SessionAudit::Close(const ShardAudit::Kind& kind) const {
  service_.shard_audit.Close(kind, service_.clock.MonotonicNanos());
}

}  // namespace beachdb::service
