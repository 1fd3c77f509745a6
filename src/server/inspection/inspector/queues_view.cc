// Implements the route `queues`, which describes one page of the job queues of a shard.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/json_object.h"
#include "base/try.h"
#include "file_views/json_page.h"
#include "inspector/job_time.h"
#include "inspector/queue_page.h"
#include "inspector/receipt_scan.h"
#include "inspector/views.h"
#include "reports/cluster_diagnosis.h"
#include "service/service.h"
#include "service/time_units.h"
#include "types/snapshot_records.h"

namespace beachdb::inspector {
namespace {

// The state of a queue's own key.
struct QueueContents {
  std::optional<types::Type> type;  // nullopt if the key does not exist
  std::uint64_t length = 0;
  std::optional<JobTime> first_job;
};

class QueueReport {
 public:
  explicit QueueReport(const Call& call) : call_(call) {}

  Reply Build();

 private:
  // Only the leader has waiters, because the other nodes forward their blocking commands.
  bool leads() const { return group_ == nullptr || group_->role == cluster::Role::kLeader; }
  JsonObject NodeJson() const;
  std::optional<std::string> LeaderAddress() const;
  Result<QueueContents> ReadContents(const QueueName& name);
  std::string JobTimeJson(const JobTime& time) const;
  std::string QueueJson(const QueueName& name, const QueueFacts& facts,
                        const QueueContents& contents) const;

  const Call& call_;
  Clock& clock_ = call_.subject().clock;
  const service::Shard& shard_ = *call_.subject().shard;
  const std::shared_ptr<const service::JobOptions> options_ = shard_.job_options.Get();
  const std::shared_ptr<const cluster::ClusterStatus> group_ =
      shard_.group != nullptr ? shard_.group->status() : nullptr;
  // The lengths and the receipts come from one snapshot, so that each job counts once.
  types::SnapshotRecords records_{call_.db()};
};

Reply QueueReport::Build() {
  ASSIGN_OR_RETURN(const QueueName first, call_.NameCursor());
  ASSIGN_OR_RETURN(const std::uint64_t limit, call_.Limit(100, 100));
  QueuePage page(call_, first, limit);
  // The receipts have no cursor, so they get a budget of their own.
  ASSIGN_OR_RETURN(const ScanBudget for_receipts, call_.Budget());
  ASSIGN_OR_RETURN(const ReceiptScan receipts,
                   ScanReceipts(call_.db(), records_.snapshot(), for_receipts,
                                [&](const types::Receipt& receipt) { page.AddReceipt(receipt); }));
  const service::ReturnsByQueue::Table returns = shard_.service.jobs.returns_by_queue.Copy();
  page.AddReturns(returns);
  ASSIGN_OR_RETURN(ScanBudget for_search, call_.Budget());
  if (leads()) page.AddWaiters(for_search);
  for_search.RenewItems();
  RETURN_IF_ERROR(page.AddKeys(options_->queues, for_search));

  JsonPage queues(limit);
  std::optional<QueueName> next = page.next();
  ScanBudget for_contents(clock_);
  for (const auto& [name, facts] : page.queues()) {
    if (queues.full() || !for_contents.HasMore()) {
      next = name;
      break;
    }
    for_contents.CountItem();
    ASSIGN_OR_RETURN(const QueueContents contents, ReadContents(name));
    queues.Add(QueueJson(name, facts, contents));
  }
  return JsonReply(NodeJson()
                       .Add("receipts_complete", receipts.is_complete)
                       .Add("receipts_damaged", receipts.damaged)
                       .Add("returns_complete", !returns.has_forgotten)
                       .Raw("next", NameCursorJson(next))
                       .Raw("queues", queues.Array()));
}

JsonObject QueueReport::NodeJson() const {
  const service::NodeJobs& jobs = shard_.service.jobs;
  const char* state = shard_.log.allows_receipts() ? "on" : "waiting";
  if (options_->queues.patterns().empty()) state = "off";
  // CONFIG GET also shows these options only to admins.
  const std::string options = JsonObject()
                                  .Add("job_queues", options_->queues.text())
                                  .Add("hold_ms", std::uint64_t{options_->hold_seconds} * 1000)
                                  .Add("trust_close", options_->trusts_close)
                                  .Text();
  return JsonObject()
      .Add("state", state)
      .Raw("options", call_.user().admin ? options : "null")
      .Add("leads", leads())
      .Raw("leader", JsonTextOrNull(LeaderAddress()))
      .Raw("counters", JsonObject()
                           .Add("open", std::uint64_t{jobs.open})
                           .Add("written", std::uint64_t{jobs.written})
                           .Add("confirmed", std::uint64_t{jobs.confirmed})
                           .Add("returned", std::uint64_t{jobs.returned})
                           .Add("omitted", std::uint64_t{jobs.omitted})
                           .Add("late", std::uint64_t{jobs.late})
                           .Add("failed_returns", std::uint64_t{jobs.failed_returns})
                           .Text());
}

std::optional<std::string> QueueReport::LeaderAddress() const {
  if (group_ == nullptr) return std::nullopt;
  const std::shared_ptr<const cluster::ClusterStatus> root = shard_.service.cluster->status();
  for (const cluster::MemberStatus& status : root->members) {
    if (status.member.id == group_->leader) return service::AddressesOf(status).client;
  }
  return std::nullopt;
}

Result<QueueContents> QueueReport::ReadContents(const QueueName& name) {
  const std::string stored = service::StoredKey(name.first, name.second);
  KeyLookup lookup{stored};
  call_.db().LookupKeys({&lookup, 1}, {.snapshot = &records_.snapshot()});
  RETURN_IF_ERROR(lookup.status);
  QueueContents contents;
  if (!lookup.value) return contents;
  const std::string_view value = lookup.value->view();
  contents.type = types::Type::kString;
  if (lookup.marked()) contents.type = types::TypeOfMetadata(value).value_or(types::Type::kString);
  if (!IsQueueType(*contents.type)) return contents;
  ASSIGN_OR_RETURN(types::Collection queue,
                   types::Collection::Open(records_, {stored, value, lookup.expires_at_ms}));
  contents.length = queue.metadata.count;
  ASSIGN_OR_RETURN(contents.first_job, TimeOfFirstJob(call_, records_, queue));
  return contents;
}

std::string QueueReport::JobTimeJson(const JobTime& time) const {
  return JsonObject()
      .Add("since", time.event == JobTime::Event::kDue ? "due" : "enqueued")
      .Add("age_ms", static_cast<std::int64_t>(clock_.WallMicros() / 1000) - time.ms)
      .Text();
}

std::string QueueReport::QueueJson(const QueueName& name, const QueueFacts& facts,
                                   const QueueContents& contents) const {
  const std::optional<types::Type> type = contents.type ? contents.type : facts.type;
  const bool has_wrong_type =
      contents.type && std::ranges::any_of(facts.types_of_receipts,
                                           [&](types::Type taken) { return taken != type; });
  const std::uint64_t now_ms = shard_.log.EstimatedMs();
  const std::uint64_t receipt_age_ms = now_ms - std::min(now_ms, facts.first_taken_at_ms);
  const std::uint64_t return_age_ms =
      (clock_.MonotonicNanos() - facts.returns.latest_at) / service::kMillisecond;
  return JsonObject()
      .Add("db", name.first)
      .Add("key", name.second)
      .Raw("type", type ? JsonQuote(types::NameOf(*type)) : "null")
      .Add("length", contents.length)
      .Add("selected", options_->queues.Matches(name.second))
      .Raw("oldest_job", contents.first_job ? JobTimeJson(*contents.first_job) : "null")
      .Raw("waiters", leads() ? std::to_string(facts.waiters) : "null")
      .Add("receipts", facts.receipts)
      .Add("receipt_jobs", facts.jobs_in_receipts)
      .Raw("receipt_age_ms", facts.receipts > 0 ? std::to_string(receipt_age_ms) : "null")
      .Add("wrong_type", has_wrong_type)
      .Add("returns", facts.returns.receipts)
      .Raw("return_age_ms", facts.returns.receipts > 0 ? std::to_string(return_age_ms) : "null")
      .Text();
}

}  // namespace

Reply QueuesView(const Call& call) {
  if (call.subject().shard == nullptr)
    return server::HttpError(404, "only a server has job queues");
  RETURN_IF_ERROR(call.RequireKeys());
  return QueueReport(call).Build();
}

}  // namespace beachdb::inspector
