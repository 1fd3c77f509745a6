#include "commands/engine_choice.h"

#include <fmt/format.h>

#include "base/try.h"
#include "routing/local_shards.h"

namespace beachdb::service {

Result<EngineChoice> EngineChoice::Of(const Call& call) {
  const std::size_t count = call.args.size();
  if (!call.service.is_sharded())
    return EngineChoice(call.service, call.args, call.shard().shared_from_this());
  if (count < 3 || !call.Is(count - 2, "shard")) return EngineChoice(call.service, call.args, {});
  ASSIGN_OR_RETURN(const std::int64_t number, call.Integer(count - 1));
  ASSIGN_OR_RETURN(std::shared_ptr<Shard> shard, LocalShard(call.service, number));
  return EngineChoice(call.service, call.args.first(count - 2), std::move(shard));
}

Status EngineChoice::ForEach(const std::function<Status(Shard&)>& visit) const {
  if (single_ != nullptr) return visit(*single_);
  for (const cluster::ShardNumber number : LocalShardNumbers(*service_)) {
    const Result<std::shared_ptr<Shard>> shard = LocalShard(*service_, number);
    if (shard.ok()) RETURN_IF_ERROR(visit(**shard).WithContext(LabelOf(**shard)));
  }
  return OkStatus();
}

std::string EngineChoice::LabelOf(const Shard& shard) const {
  return single_ != nullptr ? "" : fmt::format("shard {}: ", shard.number);
}

}  // namespace beachdb::service
