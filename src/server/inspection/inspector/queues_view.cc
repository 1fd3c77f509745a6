// Implements the route `queues`, which describes one page of the job queues of a shard.
#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <numeric>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/json_object.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "beachdb/result.h"
#include "file_views/json_page.h"
#include "inspector/call.h"
#include "inspector/key_scanner.h"
#include "inspector/scan_budget.h"
#include "inspector/views.h"
#include "protocol/words.h"
#include "reports/cluster_diagnosis.h"
#include "service/jobs/libraries.h"
#include "service/jobs/node_jobs.h"
#include "service/keyspace.h"
#include "service/service.h"
#include "service/shard.h"
#include "service/time_units.h"
#include "types/collection.h"
#include "types/hash/member_table.h"
#include "types/list/list.h"
#include "types/receipt.h"
#include "types/snapshot_records.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::inspector {
namespace {

// ---- the queues of a page ----------------------------------------------------------------------

using QueueName = NameInDatabase;  // The name is the key as the user knows it.

bool IsQueueType(types::Type type) {
  return type == types::Type::kList || type == types::Type::kSet || type == types::Type::kSortedSet;
}

struct QueueFacts {
  std::optional<types::Type> type;  // as one of the sources has seen it
  std::uint64_t waiters = 0;
  std::uint64_t receipts = 0;
  std::uint64_t jobs_in_receipts = 0;
  std::uint64_t first_taken_at_ms = UINT64_MAX;
  std::set<types::Type> types_of_receipts;
  service::ReturnsByQueue::Returns returns;
};

// Finds the job queues of one page, in the order of their databases and keys. An empty queue has no
// key, so the page merges four sources: the keys, the waiters, the receipts and the returns.
//
// Invariant: the page has only queues in [first, next) that the user may read, and each source has
// contributed all that it knows about them, unless the scan of the receipts is incomplete.
//
// Lifetime: the call must outlive the page. REQUIRES: the call's subject has a shard.
class QueuePage {
 public:
  QueuePage(const Call& call, QueueName first, std::uint64_t limit)
      : call_(call), first_(std::move(first)), limit_(limit) {}

  // These two functions end the page at the key at which the budget ends.
  // AddKeys also adds the usual keys of the libraries.
  Status AddKeys(const service::JobQueues& selected, ScanBudget& budget);
  void AddWaiters(ScanBudget& budget);
  void AddReceipt(const types::Receipt& receipt);
  void AddReturns(const service::ReturnsByQueue::Table& table);

  const std::map<QueueName, QueueFacts>& queues() const { return queues_; }
  // Returns where the next page begins, or nullopt if this is the last one.
  const std::optional<QueueName>& next() const { return next_; }

 private:
  // Returns the parts of the ranges in each database from first_ on, in order and without overlaps.
  std::vector<std::pair<int, service::KeyRange>> InEachDatabase(
      std::vector<service::KeyRange> ranges) const;
  // Returns the facts of a queue, which it adds if necessary, or null if the page must not have it.
  QueueFacts* Admit(std::string_view stored_key);
  bool IsBeyond(const QueueName& name) const { return next_ && name >= *next_; }
  void EndBefore(QueueName name);

  const Call& call_;
  const QueueName first_;
  const std::uint64_t limit_;
  std::map<QueueName, QueueFacts> queues_;
  std::optional<QueueName> next_;
};

QueueName NameOfQueue(std::string_view stored_key) {
  return {service::DatabaseOf(stored_key), std::string(service::ClientKey(stored_key))};
}

// A pattern without a wildcard gets the range of one key. The prefix "celery" would also cover
// Celery's results, of which there may be millions.
service::KeyRange RangeOfPattern(std::string_view pattern) {
  const std::string prefix = protocol::GlobPrefix(pattern);
  for (std::size_t i = 0; i < pattern.size(); i += pattern[i] == '\\' ? 2 : 1) {
    if (pattern[i] == '*' || pattern[i] == '?' || pattern[i] == '[')
      return service::KeyRange::OfPrefix(prefix);
  }
  return {prefix, prefix + '\0'};
}

Status QueuePage::AddKeys(const service::JobQueues& selected, ScanBudget& budget) {
  ASSIGN_OR_RETURN(const auto usual, service::JobQueues::Parse("celery,sidekiq,rq,resque,huey"));
  std::vector<service::KeyRange> ranges;
  for (const service::JobQueues* queues : {&selected, &usual})
    std::ranges::transform(queues->patterns(), std::back_inserter(ranges), RangeOfPattern);
  for (const auto& [database, range] : InEachDatabase(std::move(ranges))) {
    KeyScanner keys(call_, database, range);
    for (; keys.FindOwnKey(budget) && !IsBeyond(NameOfQueue(keys.at().key())); keys.Next()) {
      budget.CountItem();
      const std::optional<types::Metadata> metadata = keys.metadata();
      if (!metadata || !IsQueueType(metadata->type) ||
          !(selected.Matches(keys.key()) || usual.Matches(keys.key())))
        continue;
      if (QueueFacts* const queue = Admit(keys.at().key())) queue->type = metadata->type;
    }
    RETURN_IF_ERROR(keys.status());
    if (keys.Valid()) {
      EndBefore(NameOfQueue(keys.at().key()));
      break;
    }
  }
  return OkStatus();
}

void QueuePage::AddWaiters(ScanBudget& budget) {
  const service::Waiters& waiters = call_.subject().shard->waiters;
  // The page may end at any key that this function examines, so it examines only readable keys.
  const std::vector<std::string> prefixes = ReadablePrefixes(call_.user());
  std::vector<service::KeyRange> readable(prefixes.size());
  std::ranges::transform(prefixes, readable.begin(), service::KeyRange::OfPrefix);
  for (const auto& [database, range] : InEachDatabase(std::move(readable))) {
    for (const service::KeyRange& stored : service::StoredRanges(database, range)) {
      for (auto awaited = waiters.FirstAwaited(stored.from); awaited && awaited->key < stored.to;
           awaited = waiters.FirstAwaited(awaited->key + '\0')) {
        const QueueName name = NameOfQueue(awaited->key);
        if (IsBeyond(name) || !budget.HasMore()) return EndBefore(name);
        budget.CountItem();
        QueueFacts* const queue = IsQueueType(awaited->type) ? Admit(awaited->key) : nullptr;
        if (queue == nullptr) continue;
        queue->type = awaited->type;
        queue->waiters = awaited->waiters;
      }
    }
  }
}

void QueuePage::AddReceipt(const types::Receipt& receipt) {
  QueueFacts* const queue = Admit(receipt.queue);
  if (queue == nullptr) return;
  queue->type = receipt.type;
  ++queue->receipts;
  queue->jobs_in_receipts += receipt.elements.size();
  queue->first_taken_at_ms = std::min(queue->first_taken_at_ms, receipt.taken_at_ms);
  queue->types_of_receipts.insert(receipt.type);
}

void QueuePage::AddReturns(const service::ReturnsByQueue::Table& table) {
  for (const auto& [stored_key, returns] : table.queues) {
    if (QueueFacts* const queue = Admit(stored_key)) queue->returns = returns;
  }
}

std::vector<std::pair<int, service::KeyRange>> QueuePage::InEachDatabase(
    std::vector<service::KeyRange> ranges) const {
  std::ranges::sort(ranges, {}, &service::KeyRange::from);
  std::vector<std::pair<int, service::KeyRange>> parts;
  for (int database = first_.first; database < service::kDatabases; ++database) {
    std::string floor = database == first_.first ? first_.second : "";
    for (const service::KeyRange& range : ranges) {
      if (!range.to.empty() && range.to <= floor) continue;
      parts.emplace_back(database, service::KeyRange{std::max(range.from, floor), range.to});
      if (range.to.empty()) break;
      floor = range.to;
    }
  }
  return parts;
}

QueueFacts* QueuePage::Admit(std::string_view stored_key) {
  const QueueName name = NameOfQueue(stored_key);
  if (name < first_ || IsBeyond(name) || !call_.Owns(stored_key) ||
      !call_.user().May(service::Right::kRead, name.second))
    return nullptr;
  QueueFacts& queue = queues_[name];
  if (queues_.size() > limit_) EndBefore(queues_.rbegin()->first);
  return IsBeyond(name) ? nullptr : &queue;
}

void QueuePage::EndBefore(QueueName name) {
  if (IsBeyond(name)) return;
  queues_.erase(queues_.lower_bound(name), queues_.end());
  next_ = std::move(name);
}

// ---- open receipts -----------------------------------------------------------------------------

// One step of an iterator passes any number of deleted records, and cannot be interrupted. The scan
// therefore halves a window until it has few numbers or takes little space.
constexpr std::uint64_t kWindowNumbersMax = 8192;
constexpr std::uint64_t kWindowBytesMax = 128u << 10;
// Skipping an entry is much cheaper than decoding and counting a receipt.
constexpr std::uint64_t kSkippedEntriesPerItem = 8;

struct ReceiptScan {
  bool is_complete = true;
  std::uint64_t damaged = 0;  // the receipts that could not be decoded
};

using ReceiptVisitor = std::function<void(const types::Receipt&)>;

// The receipts of some databases whose numbers are in [begin, end).
struct ReceiptWindow {
  std::uint64_t begin;
  std::uint64_t end;
  std::vector<int> databases;
};

Status VisitReceipts(Iterator at, ScanBudget& budget, const ReceiptVisitor& visit,
                     ReceiptScan& scan) {
  for (at.SeekToFirst(); at.Valid() && budget.HasMore(); at.Next()) {
    budget.CountItem();
    const Result<types::Receipt> receipt = types::DecodeReceipt(at.value());
    if (receipt.ok() && service::IsClientKey(receipt->queue)) {
      visit(*receipt);
    } else {
      ++scan.damaged;
    }
  }
  if (at.Valid()) scan.is_complete = false;
  budget.CountItems(1 + at.skipped_entries() / kSkippedEntriesPerItem);
  return at.status();
}

// Finds the open receipts among the deleted ones, of which a busy server has millions.
//
// Visits the receipts of all databases until the budget ends. Deleted receipts also count against
// the budget. The scan begins with the recent numbers, where nearly all open receipts are.
Result<ReceiptScan> ScanReceipts(const Db& db, const Snapshot& state, ScanBudget budget,
                                 const ReceiptVisitor& visit) {
  ReceiptScan scan;
  ASSIGN_OR_RETURN(const std::optional<std::string> counter,
                   db.Get(types::kLastReceiptKey, {.snapshot = &state}));
  if (!counter) return scan;
  ASSIGN_OR_RETURN(const std::uint64_t last, types::DecodeLastReceipt(*counter));
  std::vector<int> all(service::kDatabases);
  std::iota(all.begin(), all.end(), 0);
  std::vector<ReceiptWindow> windows = {{1, last + 1, all}};
  while (!windows.empty()) {
    const ReceiptWindow window = std::move(windows.back());
    windows.pop_back();
    std::vector<int> crowded;
    for (const int database : window.databases) {
      if (!budget.HasMore()) return ReceiptScan{.is_complete = false, .damaged = scan.damaged};
      const std::string from = types::ReceiptKey(database, window.begin);
      const std::string to = types::ReceiptKey(database, window.end);
      RangeEstimate size;
      if (window.end - window.begin > kWindowNumbersMax) {
        ASSIGN_OR_RETURN(size, db.EstimateRange(from, to));
      }
      if (size.bytes > kWindowBytesMax) {
        crowded.push_back(database);
        continue;
      }
      const ScanOptions options{
          .snapshot = &state, .fill_cache = false, .lower = from, .upper = to};
      RETURN_IF_ERROR(VisitReceipts(db.NewIterator(options), budget, visit, scan));
    }
    if (crowded.empty()) continue;
    const std::uint64_t middle = std::midpoint(window.begin, window.end);
    windows.push_back({window.begin, middle, crowded});
    windows.push_back({middle, window.end, crowded});
  }
  return scan;
}

// ---- the time of the first job -----------------------------------------------------------------

struct JobTime {
  enum class Event : std::uint8_t { kEnqueued, kDue };

  Event event;
  std::int64_t ms;  // since 1970, on the producer's clock
};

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

// Reads the time that a library has stored with the job at the front of a queue. The server itself
// does not record when an element was added.
//
// Returns nullopt unless the job has the form of Sidekiq or RQ, and the user may read its time.
// Huey's scores do not qualify, because they depend on the producer's time zone.
// REQUIRES: `queue` was opened from `records`.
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

// ---- the route ---------------------------------------------------------------------------------

// Returns the kind of the first element of a list or a sorted set, and nullopt for a set.
Result<std::optional<service::ElementKind>> KindOfFirstElement(types::Collection& queue) {
  std::optional<service::ElementKind> kind;
  const auto examine = [&](std::string_view element, double /*score*/ = 0) -> Result<bool> {
    kind = service::Recognize(service::ClientKey(queue.name()), queue.metadata.type, element).kind;
    return false;
  };
  if (queue.metadata.type == types::Type::kList) {
    RETURN_IF_ERROR(types::List(queue).Visit({0, 1}, types::ListEnd::kLeft, examine));
  } else if (queue.metadata.type == types::Type::kSortedSet) {
    RETURN_IF_ERROR(types::SortedSet(queue).VisitRanks({0, 1}, ScanOrder::kForward, examine));
  }
  return kind;
}

// The state of a queue's own key.
struct QueueContents {
  std::optional<types::Type> type;  // nullopt if the key does not exist
  std::uint64_t length = 0;
  std::optional<JobTime> first_job;
  std::optional<service::ElementKind> kind;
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
  std::string ProtectionJson(std::string_view key, const QueueContents& contents) const;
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
  // CONFIG GET also shows these options only to admins.
  const std::string options = JsonObject()
                                  .Add("job_queues", options_->queues.text())
                                  .Add("hold_ms", std::uint64_t{options_->hold_seconds} * 1000)
                                  .Add("trust_close", options_->trusts_close)
                                  .Text();
  return JsonObject()
      .Add("state", options_->queues.is_off() ? "off" : "on")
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
  ASSIGN_OR_RETURN(contents.kind, KindOfFirstElement(queue));
  return contents;
}

std::string QueueReport::ProtectionJson(std::string_view key, const QueueContents& contents) const {
  constexpr std::array kNames = {"none", "messages", "jobs"};
  if (options_->queues.is_off()) return JsonQuote("none");
  if (options_->queues.Matches(key) || service::IsQueueOfRq(key)) return JsonQuote("jobs");
  return contents.kind ? JsonQuote(kNames[static_cast<std::size_t>(*contents.kind)]) : "null";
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
      .Raw("protection", ProtectionJson(name.second, contents))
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
