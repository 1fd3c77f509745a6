#include "reports/spared_data.h"

#include <algorithm>
#include <memory>

#include <fmt/format.h>

#include "base/strings.h"
#include "service/eviction/bounded_cache.h"
#include "service/eviction/cache_shares.h"
#include "service/write/low_space.h"

namespace beachdb::service {
namespace {

// Returns the free space of the fullest disk, or UINT64_MAX if none is known.
std::uint64_t LeastFreeBytes(const Service& service) {
  if (service.cluster == nullptr) {
    const Result<std::uint64_t> bytes =
        service.environment.file_system().FreeSpace(service.settings.dir);
    return bytes.ok() ? *bytes : UINT64_MAX;
  }
  std::uint64_t least = UINT64_MAX;
  const std::shared_ptr<const cluster::ClusterStatus> status = service.cluster->status();
  for (const cluster::MemberStatus& member : status->members) {
    if (member.live && member.report && member.report->health)
      least = std::min(least, member.report->health->free_bytes);
  }
  return least;
}

}  // namespace

std::uint64_t SparedBytes(const Service& service) {
  return service.shard().cache->options()->spares() ? service.cache_shares->spared_total() : 0;
}

std::optional<SparedDataReport> ReportSparedData(const Service& service) {
  const std::uint64_t limit = service.shard().cache->options()->max_bytes;
  const std::uint64_t spared = SparedBytes(service);
  if (limit == 0 || spared <= limit) return std::nullopt;
  const std::string advice = fmt::format(
      "eviction spares {} of collections and counters without a TTL, which is more than maxmemory "
      "({}); if a database holds only a cache, name it in maxmemory-databases, or else give the "
      "cached keys a TTL",
      FormatBytes(spared), FormatBytes(limit));
  // The first bound comes before writes are refused. The second gives large data more time.
  const std::uint64_t free_bytes = LeastFreeBytes(service);
  if (free_bytes >= std::max(2 * LowSpaceMark(service.settings), spared / 10))
    return SparedDataReport{advice};
  return SparedDataReport{fmt::format("the disk is running low, with {} free, while {}",
                                      FormatBytes(free_bytes), advice),
                          /*is_problem=*/true};
}

}  // namespace beachdb::service
