// Fuzzes the decoder of the messages between the coordinators of a sharded cluster. A report also
// goes through the map, the balancer and the status, which must accept whatever the map accepts.
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <variant>

#include "base/check.h"
#include "sharding/balancer.h"
#include "sharding/node_messages.h"
#include "sharding/shard_map.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace sharding = beachdb::sharding;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const auto message = sharding::DecodeNodeMessage(bytes);
  if (!message) return 0;
  CHECK(sharding::EncodeNodeMessage(*message) == bytes);
  const auto* const report = std::get_if<beachdb::cluster::ShardsReport>(&*message);
  if (report == nullptr) return 0;

  sharding::ShardMap map(1, 0);
  beachdb::cluster::Membership root{{{1, true, {}}, {2, true, {}}}};
  root.sharding = {.layout = report->layout};
  map.SetRoot(root, 0);
  if (!map.NoteReport(1, *report, 0).ok()) return 0;
  map.Refresh(0);
  for (const auto shard : map.ShardsToRetire()) map.Retire(shard);
  map.Refresh(0);
  for (const auto& step : sharding::Balancer().NextSteps(map, {}))
    CHECK(map.FindShard(step.shard) != nullptr);
  CHECK(!sharding::DescribeShards(map, {}).shards.empty());
  return 0;
}
