// Implements BeachDB as the target of a live copy. It receives keys in the same pieces as from a
// snapshot, so their size is not limited by that of a request.
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/try.h"
#include "io/clock.h"
#include "service/keyspace.h"
#include "tools/cli/consent.h"
#include "tools/live_copy/marked_target.h"
#include "tools/migrate/snapshot_copy.h"

namespace beachdb::tools {
namespace {

using OnStoredKey = std::function<void(std::string_view)>;

// Passes the keys that exist to `store` as an RDB file. Adds a DEL to `deletions` for the other
// keys, and for those that the reader of the file omits.
Result<Skipped> StoreAsFile(std::int64_t database, std::span<const DumpedKey> keys,
                            IfUnsupported if_unsupported, std::uint64_t now_ms,
                            const std::function<Status(RdbInput&, const OnStoredKey&)>& store,
                            std::vector<Client::Words>& deletions) {
  DumpFile file;
  for (const DumpedKey& key : keys) RETURN_IF_ERROR(file.AddKey(database, key));
  file.End();
  const auto read = [&file](std::span<char> out) -> Result<std::size_t> { return file.Read(out); };
  RdbInput input("the keys of Redis", read, if_unsupported, now_ms);
  std::set<std::string, std::less<>> stored;
  RETURN_IF_ERROR(store(input, [&stored](std::string_view key) { stored.emplace(key); }));
  Skipped skipped{.items = input.skipped()};
  for (const DumpedKey& key : keys) {
    if (stored.contains(key.name)) continue;
    if (key.payload && skipped.items > 0) skipped.keys.push_back(key.name);
    if (database < service::kDatabases &&
        service::CheckKey(static_cast<int>(database), key.name).ok())
      deletions.push_back({"DEL", key.name});
  }
  return skipped;
}

// Writes with BEACH.FOLLOW, so the server refuses other writers and holds the TTLs.
class GuardedTarget final : public CopyTarget {
 public:
  explicit GuardedTarget(const TargetContext& context) : context_(context) {}

  Status Connect() override { return OkStatus(); }  // FollowTarget reconnects by itself.
  RedisNodes* unguarded_nodes() override { return nullptr; }
  Result<bool> HasData() override { return context_.beachd.HasData(); }
  Result<bool> HasLibraries(const Libraries& libraries) override {
    ASSIGN_OR_RETURN(const Answer list,
                     context_.beachd.remote().Ask({"FUNCTION", "LIST", "WITHCODE"}));
    return LibrariesOf(list) == libraries;
  }
  Result<FollowPosition> ReadPosition() override { return context_.beachd.ReadPosition(); }

  Status Claim() override {
    ASSIGN_OR_RETURN(position, context_.beachd.Claim());
    return OkStatus();
  }
  Status StorePosition() override { return context_.beachd.Apply("", position); }
  Status Clear() override { return Run({"FLUSHALL"}); }
  Result<Skipped> Write(std::int64_t database, std::span<DumpedKey> keys) override {
    SnapshotCopy copy(context_.beachd, position, context_.if_unsupported, context_.report);
    std::vector<Client::Words> deletions;
    const auto store = std::bind_front(&SnapshotCopy::Update, &copy);
    ASSIGN_OR_RETURN(Skipped skipped, StoreAsFile(database, keys, context_.if_unsupported,
                                                  kBeforeAllExpiriesMs, store, deletions));
    RETURN_IF_ERROR(copy.Run(static_cast<std::uint64_t>(database), deletions));
    return skipped;
  }
  Status Run(const Client::Words& command) override {
    std::string commands;
    AppendFollowedCommand(commands, 0, command);
    const Status applied = context_.beachd.Apply(commands, position);
    if (applied.ok() || applied.error().code() == Code::kBusy) return applied;
    return RefusedWrite(applied.error(), command[0], "");
  }

  Outcome Finish(const Ending& ending) override {
    return FinishMigration(context_.beachd, position, ending, context_.report);
  }
  Status Detach() override { return DetachMigration(context_.beachd, position, context_.report); }
  Status Release() override { return context_.beachd.End(); }

 private:
  const TargetContext context_;
};

class ShardedTarget final : public MarkedTarget {
 public:
  explicit ShardedTarget(const TargetContext& context) : MarkedTarget(context) {}

  Status Connect() override {
    ASSIGN_OR_RETURN(nodes(), RedisNodes::ConnectToBeachd(context().common));
    return context().beachd.remote().AllowSlotOrder();
  }

  Result<Skipped> Write(std::int64_t database, std::span<DumpedKey> keys) override {
    RETURN_IF_ERROR(CheckClaim());
    const auto store = [this](RdbInput& input, const OnStoredKey& on_key) {
      Consent unused(false);  // The file has no indexes.
      return StoreInShards(context().beachd.remote(), input, unused, on_key);
    };
    std::vector<Client::Words> deletions;
    ASSIGN_OR_RETURN(Skipped skipped,
                     StoreAsFile(database, keys, context().if_unsupported,
                                 SystemClock().WallMicros() / 1000, store, deletions));
    RETURN_IF_ERROR(RunOnKeys(database, deletions));
    return skipped;
  }
};

}  // namespace

std::unique_ptr<CopyTarget> NewBeachdTarget(const TargetContext& context) {
  if (context.beachd.is_sharded()) return std::make_unique<ShardedTarget>(context);
  return std::make_unique<GuardedTarget>(context);
}

}  // namespace beachdb::tools
