#include "routing/key_count_poll.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "protocol/answer.h"
#include "protocol/words.h"
#include "server_base/codec.h"
#include "service/service.h"

namespace beachdb::service {
namespace {

// On the cluster port, INFO counts only the shards that this node leads.
bool CountsRemoteKeys(const Pipeline& pipeline) {
  const Command& command = pipeline.commands()[pipeline.next];
  return command.spec != nullptr && command.spec->name == "info" &&
         !pipeline.client.on_cluster_port && InfoShowsSection(pipeline.ArgsOf(command), "keyspace");
}

}  // namespace

bool InfoShowsSection(Arguments args, std::string_view section) {
  const auto names = [args](std::string_view word) {
    return std::ranges::any_of(args.subspan(1),
                               [word](std::string_view arg) { return protocol::Is(arg, word); });
  };
  const bool by_default = section != "commandstats" && (args.size() == 1 || names("default"));
  return by_default || names(section) || names("all") || names("everything");
}

bool KeyCountPoll::Begin(DispatchContext& context, const Pipeline& pipeline, const ShardView& view,
                         std::vector<Part>& parts) {
  constexpr std::uint64_t kTimeout = 250 * kMillisecond;
  if (std::exchange(has_begun_, true) || !CountsRemoteKeys(pipeline)) return false;
  for (const ShardRoute& route : view.shards) {
    if (route.readable != nullptr || route.leader == 0 || !route.observer->log.ready()) continue;
    const std::array<std::string_view, 2> args = {"beach.page", "counts"};
    parts.push_back(QuestionToShard(context, pipeline, route, Route::kScan, args));
    deadline_ = context.loop.now + std::min(kTimeout, pipeline.client.timeout / 2);
  }
  return is_open();
}

void KeyCountPoll::End(std::vector<Part>& parts, Pipeline& pipeline) {
  deadline_ = kForever;
  auto counts = std::make_shared<PolledKeyCounts>();
  for (Part& part : parts) {
    const Result<Answer> answer = protocol::DecodeAnswer(part.replies());
    if (!answer.ok() || !answer->bytes) continue;
    if (auto databases = cluster::Decode<std::vector<cluster::DatabaseReport>>(*answer->bytes))
      counts->emplace(part.shard(), *std::move(databases));
  }
  pipeline.routing.key_counts = std::move(counts);
}

}  // namespace beachdb::service
