#include "inspector/job_time.h"

#include <cmath>
#include <cstddef>
#include <ctime>
#include <string>
#include <string_view>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/try.h"
#include "service/keyspace.h"
#include "types/hash/member_table.h"
#include "types/list/list.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::inspector {
namespace {

using KnownTime = std::optional<JobTime>;

constexpr std::size_t kParsedJobBytesMax = 256u << 10;

// Sidekiq 8 writes milliseconds, and earlier versions write seconds. For the years 2001 to 2286,
// the two have different numbers of digits.
KnownTime SidekiqTime(JobTime::Event event, double number) {
  const double ms = number < 1e10 ? number * 1000 : number;
  if (ms < 1e12 || ms >= 1e13) return std::nullopt;
  return JobTime{event, std::llround(ms)};
}

// Returns the job's object, or null if the element is not a job of Sidekiq.
nlohmann::json ParseSidekiqJob(std::string_view element) {
  if (element.size() > kParsedJobBytesMax) return nullptr;
  nlohmann::json job = nlohmann::json::parse(element, nullptr, /*allow_exceptions=*/false);
  if (!job.contains("jid") || !job.contains("class")) return nullptr;
  return job;
}

Result<KnownTime> TimeInSidekiqQueue(const types::List& list) {
  constexpr types::ListEnd kFront = types::ListEnd::kRight;
  KnownTime time;
  RETURN_IF_ERROR(
      list.Visit(list.Outermost(kFront, 1), kFront, [&](std::string_view element) -> Result<bool> {
        const nlohmann::json job = ParseSidekiqJob(element);
        if (job.contains("enqueued_at") && job["enqueued_at"].is_number())
          time = SidekiqTime(JobTime::Event::kEnqueued, job["enqueued_at"].get<double>());
        return false;
      }));
  return time;
}

Result<KnownTime> TimeInSidekiqSchedule(types::Collection& queue) {
  KnownTime time;
  types::SortedSet set(queue);
  RETURN_IF_ERROR(set.VisitRanks({0, 1}, ScanOrder::kForward,
                                 [&](std::string_view member, double score) -> Result<bool> {
                                   if (ParseSidekiqJob(member).is_object())
                                     time = SidekiqTime(JobTime::Event::kDue, score);
                                   return false;
                                 }));
  return time;
}

// Parses a time such as 2026-03-01T12:00:00.250000Z.
KnownTime RqTime(const std::string& text) {
  std::tm fields{};
  const char* const end = strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S.", &fields);
  const std::string rest = end != nullptr ? end : "";
  if (rest.find_first_not_of("0123456789") != 6 || rest.substr(6) != "Z") return std::nullopt;
  return JobTime{JobTime::Event::kEnqueued, timegm(&fields) * 1000 + std::stoi(rest) / 1000};
}

// RQ's list holds the IDs of the jobs, and each job is a hash.
Result<KnownTime> TimeInRqQueue(const Call& call, types::SnapshotRecords& records,
                                const types::List& list) {
  ASSIGN_OR_RETURN(std::string key, list.Get(0));
  key.insert(0, "rq:job:");
  const int database = service::DatabaseOf(list.collection().name());
  if (!service::CheckKey(database, key).ok()) return KnownTime();
  const std::string stored = service::StoredKey(database, key);
  if (!call.user().May(service::Right::kRead, key) || !call.Owns(stored)) return KnownTime();
  ASSIGN_OR_RETURN(std::optional<types::Collection> job, records.Open(stored));
  if (!job || job->metadata.type != types::Type::kHash || job->metadata.has(types::kFieldTtls))
    return KnownTime();
  std::string text;
  ASSIGN_OR_RETURN(const bool found, types::MemberTable(*std::move(job)).Get("enqueued_at", text));
  return found ? RqTime(text) : KnownTime();
}

}  // namespace

Result<std::optional<JobTime>> TimeOfFirstJob(const Call& call, types::SnapshotRecords& records,
                                              types::Collection& queue) {
  const std::string_view key = service::ClientKey(queue.name());
  if (queue.metadata.type == types::Type::kList) {
    const types::List list(queue);
    return key.starts_with("rq:queue:") ? TimeInRqQueue(call, records, list)
                                        : TimeInSidekiqQueue(list);
  }
  // The name may have a namespace. The scores of other sets, such as "dead", are not due times.
  const std::string_view name = key.substr(key.rfind(':') + 1);
  if (queue.metadata.type == types::Type::kSortedSet && (name == "schedule" || name == "retry"))
    return TimeInSidekiqSchedule(queue);
  return KnownTime();
}

}  // namespace beachdb::inspector
