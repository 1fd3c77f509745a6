#include "tests/cluster/simulated/job_ledger.h"

#include <fmt/format.h>

#include "base/try.h"
#include "kv/batch_format.h"
#include "kv/expiry.h"
#include "raft_store/entry.h"
#include "service/keyspace.h"
#include "types/body_keys.h"
#include "types/metadata.h"
#include "types/receipt.h"

namespace beachdb::cluster_test {
namespace {

bool IsJobQueue(std::string_view key) {
  return service::IsClientKey(key) && key.find("work:") != std::string_view::npos &&
         !key.ends_with(":intermediate");
}

bool OwnsQueue(ShardNumber shard, std::string_view queue) {
  return cluster::SlotsOf(shard).Contains(cluster::HashSlot(queue));
}

}  // namespace

std::vector<std::string> NamesIn(std::string_view bytes, std::string_view prefix) {
  std::vector<std::string> names;
  for (std::size_t at = bytes.find(prefix); at != std::string_view::npos;
       at = bytes.find(prefix, at + 1))
    names.emplace_back(bytes.substr(at, bytes.find('>', at) + 1 - at));
  return names;
}

JobLedger::JobLedger(SimCluster& cluster, GroundTruth& truth) : cluster_(cluster), truth_(truth) {
  cluster_.on_commit = [this](ShardNumber shard, const cluster::LogEntry& entry) {
    OnCommit(shard, entry);
  };
}

std::string JobLedger::NewRecordOf(const std::string& job) {
  std::string name = fmt::format("<record{}>", ++last_record_);
  pending_records_[name] = job;
  return name;
}

std::string JobLedger::FindBacklog() const {
  for (const auto& [job, place] : places_) {
    if (place.receipt == 0) return place.queue;
  }
  return "";
}

void JobLedger::OnCommit(ShardNumber shard, const cluster::LogEntry& entry) {
  if (entry.kind != cluster::EntryKind::kData) return;
  const Result<cluster::Entry> data = cluster::DecodeEntry(*entry.payload);
  ASSERT_TRUE(data.ok()) << data.error().ToString();
  const bool concerns_jobs = !data->batch.empty() && Apply(data->batch, records_[shard]);
  if (const auto& seal = data->seal)
    records_[seal->lower] = records_[seal->upper] = records_[shard];
  const Places recorded = TakeRecords(data->batch);
  if (!concerns_jobs && recorded.empty()) return;

  Places found;
  const Status decoded = FindPlaces(shard, found);
  ASSERT_TRUE(decoded.ok()) << decoded.error().ToString();
  for (const auto& [job, place] : found) {
    if (places_[job] != place) OnMoved(job, place);
  }
  for (const auto& [job, place] : Places(places_)) {
    if (!found.contains(job) && OwnsQueue(shard, place.queue)) OnGone(job, place);
  }
  for (const auto& [job, before] : recorded) {
    if (before.receipt != 0 && found.contains(job) && found[job] == before)
      truth_.Report("job_record_ignored", StoryOf(job));
  }
}

JobLedger::Places JobLedger::TakeRecords(std::string_view batch) {
  Places places;
  for (const std::string& name : NamesIn(batch, "<record")) {
    const auto record = pending_records_.extract(name);
    if (record.empty()) continue;
    const std::string& job = record.mapped();
    Job& state = jobs_[job];
    state.story += fmt::format(", recorded at {} ms", cluster_.NowMs());
    state.is_recorded = state.may_be_confirmed = true;
    if (places_.contains(job)) places[job] = places_[job];
  }
  return places;
}

bool JobLedger::Apply(std::string_view batch, Records& records) {
  bool has_changed = false;
  BatchReader reader(batch);
  for (BatchOp op{}; reader.Next(op);) {
    const auto begin = records.lower_bound(op.key);
    const auto end =
        op.kind == Kind::kDeleteRange ? records.lower_bound(op.value) : records.upper_bound(op.key);
    has_changed = has_changed || begin != end;
    records.erase(begin, end);
    const bool is_metadata = op.kind == Kind::kPutMarked && IsJobQueue(op.key);
    const bool holds_jobs = op.kind == Kind::kPut && !service::IsClientKey(op.key) &&
                            !(JobsIn(op.key).empty() && JobsIn(op.value).empty());
    if (!is_metadata && !holds_jobs) continue;
    records.emplace(op.key, is_metadata ? ValueBehindExpiry(op.value) : op.value);
    has_changed = true;
  }
  return has_changed;
}

Status JobLedger::FindPlaces(ShardNumber shard, Places& places) {
  const auto add = [&](std::string_view bytes, const Place& place) {
    if (!OwnsQueue(shard, place.queue)) return;
    for (const std::string& job : JobsIn(bytes)) {
      if (!places.emplace(job, place).second)
        truth_.Report("job_doubled", "a job is in two places: " + StoryOf(job));
    }
  };
  std::map<std::string, std::string> queues;  // by the prefix of the records of their elements
  // The keys of clients sort before those of their bodies.
  for (const auto& [key, value] : records_[shard]) {
    if (IsJobQueue(key)) {
      ASSIGN_OR_RETURN(const types::Metadata metadata, types::DecodeMetadata(value));
      const types::Part part =
          metadata.type == types::Type::kList ? types::Part::kListElements : types::Part::kMembers;
      queues[types::BodyKey(metadata.id) + static_cast<char>(part)] = key;
      if (metadata.id == 0) add(metadata.payload, {key});
    } else if (key.starts_with(types::kLastReceiptKey)) {
      ASSIGN_OR_RETURN(const std::uint64_t number, types::NumberOfReceipt(key));
      ASSIGN_OR_RETURN(const types::Receipt receipt, types::DecodeReceipt(value));
      add(value, {std::string(receipt.queue), number});
    } else if (const auto queue = queues.find(key.substr(0, types::kPartPrefixSize));
               queue != queues.end()) {
      add(key + value, {queue->second});
    }
  }
  return OkStatus();
}

// One entry can both return a job and pop it for a waiting worker.
void JobLedger::OnMoved(const std::string& job, const Place& to) {
  Job& state = jobs_[job];
  state.story += fmt::format(", in {} at {} ms",
                             to.receipt == 0 ? to.queue : fmt::format("receipt {}", to.receipt),
                             cluster_.NowMs());
  if (state.is_gone) truth_.Report("job_doubled", "a job has come back: " + StoryOf(job));
  if (places_[job].receipt != 0) {
    cluster_.Note("ledger: a job has returned: " + StoryOf(job));
    ++returned_;
    state.may_be_confirmed = false;
  }
  places_[job] = to;
}

void JobLedger::OnGone(const std::string& job, const Place& from) {
  Job& state = jobs_[job];
  state.story += fmt::format(", gone at {} ms", cluster_.NowMs());
  state.is_gone = true;
  places_.erase(job);
  if (from.receipt == 0) return truth_.Report("job_without_receipt", StoryOf(job));
  ++confirmed_;
  if (!state.may_be_confirmed)
    truth_.Report("job_confirmed_early", "no worker has finished " + StoryOf(job));
}

}  // namespace beachdb::cluster_test
