#include "service/shard.h"

#include <utility>

#include "base/try.h"
#include "resident/resident_pages.h"
#include "service/eviction/bounded_cache.h"
#include "service/jobs/shard_jobs.h"
#include "service/keyspace.h"
#include "service/service.h"
#include "service/session/query_cursors.h"
#include "types/body_keys.h"

namespace beachdb::service {
namespace {

Status Attach(Shard& shard, Db& db) {
  static_assert(types::kBodyPrefix == kPagedPrefix && types::kPartPrefixSize == kPagedPartSize);
  using enum ResidentPages::Mode;
  ResidentPages::AttachTo(db, shard.service.settings.audits_pages ? kAudited : kNormal);
  RETURN_IF_ERROR(db.SetClockMs([&shard] { return shard.log.NowMs(); }));
  return db.SetEventListener([&shard](const Event& event) {
    if (event.kind == EventKind::kReadOnly) shard.health.Halt({Code::kShutDown, event.detail});
  });
}

}  // namespace

Shard::Shard(Service& owner, std::uint32_t shard_number, std::string data_directory,
             LogView& log_view, const Logger::Sink& sink)
    : Shard(owner, shard_number, std::move(data_directory), log_view,
            EngineOptions(owner.settings, owner.environment, sink)) {}

Shard::Shard(Service& owner, std::uint32_t shard_number, std::string data_directory,
             LogView& log_view, const Options& engine)
    : service(owner),
      number(shard_number),
      directory(std::move(data_directory)),
      log(log_view),
      health(service.logger),
      waiters(service.memory, service.blocked_clients),
      keyspace_events(service.settings.keyspace_events),
      stream_idmp_duration(service.settings.stream_idmp_duration),
      stream_idmp_maxsize(service.settings.stream_idmp_maxsize),
      job_options(service.settings),
      jobs(std::make_unique<ShardJobs>(*this)),
      cache(std::make_unique<BoundedCache>(*this)),
      db(service.environment.file_system(), directory, engine,
         [this](Db& opened) { return Attach(*this, opened); }),
      query_cursors(std::make_unique<QueryCursors>()) {}

Shard::~Shard() = default;

bool Shard::Owns(std::string_view stored_key) const {
  if (!layout || !IsClientKey(stored_key)) return true;
  return cluster::SlotsOf(number).Contains(
      layout->SlotOf(DatabaseOf(stored_key), ClientKey(stored_key)));
}

}  // namespace beachdb::service
