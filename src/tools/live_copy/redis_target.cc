// Implements the target of `beach copy --back`: a Redis, a Valkey or a Redis Cluster, which
// receives each key with RESTORE.
#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "text/numbers.h"
#include "tools/cli/consent.h"
#include "tools/live_copy/marked_target.h"
#include "tools/live_copy/payload_adapter.h"

namespace beachdb::tools {
namespace {

class RedisTarget final : public MarkedTarget {
 public:
  RedisTarget(const TargetContext& context, const RedisSource& redis)
      : MarkedTarget(context), redis_(redis) {}

  Status Connect() override {
    ASSIGN_OR_RETURN(nodes(), RedisNodes::Connect(redis_));
    RETURN_IF_ERROR(CheckArePrimaries(nodes()));
    adapters_.clear();
    for (RedisNode& node : nodes().all) {
      ASSIGN_OR_RETURN(const auto adapter, PayloadAdapter::For(node.connection, node.info));
      adapters_.push_back(adapter);
    }
    return OkStatus();
  }

  Result<Skipped> Write(std::int64_t database, std::span<DumpedKey> keys) override {
    const Status selected = nodes().all.front().connection.Select(database);
    if (!selected.ok() && selected.error().code() != Code::kInvalidArgument)
      return selected.error();
    Skipped skipped;
    std::vector<Client::Words> commands;
    std::deque<std::string> times;
    for (DumpedKey& key : keys) {
      if (key.payload) RETURN_IF_ERROR(Adapt(database, key, selected, skipped));
      if (!key.payload) {
        commands.push_back({"UNLINK", key.name});
        continue;
      }
      // The time 0 means that the key has no TTL.
      times.push_back(
          std::to_string(key.expires_at_ms ? std::max<std::uint64_t>(*key.expires_at_ms, 1) : 0));
      commands.push_back({"RESTORE", key.name, times.back(), *key.payload, "REPLACE", "ABSTTL"});
    }
    const Status stored = selected.ok() ? RunOnKeys(database, commands) : OkStatus();
    if (!stored.ok()) return ExplainFailure(database, keys, stored.error());
    return skipped;
  }

 private:
  // Redis closes the connection of a request that exceeds a limit, so a retry would never end.
  Error ExplainFailure(std::int64_t database, std::span<const DumpedKey> keys, const Error& error) {
    constexpr std::size_t kLowestLimit = 1u << 20;
    constexpr int kAttemptsMax = 3;
    const auto size_of = [](const DumpedKey& key) { return key.payload ? key.payload->size() : 0; };
    const DumpedKey& largest = *std::ranges::max_element(keys, {}, size_of);
    if (!error.message().starts_with("lost the connection") || size_of(largest) < kLowestLimit ||
        ++lost_connections_[largest.name] < kAttemptsMax)
      return error;
    return {Code::kInvalidArgument,
            fmt::format("{}Redis keeps closing the connection that carries its {}: raise Redis's "
                        "proto-max-bulk-len and client-query-buffer-limit above that size",
                        AboutKey(database, largest.name), FormatBytes(size_of(largest)))};
  }

  // Removes the payload if the target cannot store the key, and the user accepts that.
  Status Adapt(std::int64_t database, DumpedKey& key, const Status& selected, Skipped& skipped) {
    const Result<PayloadLoss> loss =
        selected.ok() ? adapters_[nodes().IndexOf(key.name)].Adapt(*key.payload)
                      : PayloadLoss{selected.error().message(), /*keeps_key=*/false};
    if (!loss.ok()) return loss.error().WithContext(AboutKey(database, key.name));
    if (loss->why.empty()) return OkStatus();
    Consent consent(context().if_unsupported == IfUnsupported::kSkip, "--skip-unsupported");
    RETURN_IF_ERROR(consent.Ask(AboutKey(database, key.name) + loss->why +
                                    (loss->keeps_key ? "" : ", so it cannot go back"),
                                "remove such data from BeachDB"));
    skipped.keys.push_back(key.name);
    ++skipped.items;
    if (!loss->keeps_key) key.payload.reset();
    return OkStatus();
  }

  const RedisSource& redis_;
  std::vector<PayloadAdapter> adapters_;         // one for each node
  std::map<std::string, int> lost_connections_;  // by the largest key of each failed write
};

}  // namespace

std::unique_ptr<CopyTarget> NewRedisTarget(const TargetContext& context, const RedisSource& redis) {
  return std::make_unique<RedisTarget>(context, redis);
}

}  // namespace beachdb::tools
