#include "sim/sim_store.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/try.h"
#include "objects/object_names.h"

namespace beachdb {
namespace {

constexpr std::uint64_t kStorePollNanos = 50'000'000;

Error StoreFailure(Code code, const StoreRequest& request, std::string_view why) {
  return {code, "sim://bucket/" + request.name + ": " + std::string(why)};
}

std::uint64_t StoreTransferNanos(const StoreFaults& faults, std::uint64_t bytes) {
  return faults.bytes_per_second == 0 ? 0 : bytes * 1'000'000'000 / faults.bytes_per_second;
}

}  // namespace

// ---- the bucket ---------------------------------------------------------------------------------

void SimBucket::SetOutage(StoreOutage outage) {
  MutexLock lock(mu_);
  outage_ = outage;
}

void SimBucket::IgnoreConditions() {
  MutexLock lock(mu_);
  ignores_conditions_ = true;
}

std::optional<std::string> SimBucket::Get(const std::string& name) const {
  MutexLock lock(mu_);
  const auto found = objects_.find(name);
  if (found == objects_.end()) return std::nullopt;
  return found->second;
}

void SimBucket::Put(const std::string& name, std::string bytes) {
  MutexLock lock(mu_);
  objects_[name] = std::move(bytes);
}

bool SimBucket::Remove(const std::string& name) {
  MutexLock lock(mu_);
  return objects_.erase(name) != 0;
}

std::vector<std::string> SimBucket::Names(std::string_view prefix) const {
  MutexLock lock(mu_);
  std::vector<std::string> names;
  for (const auto& object : objects_) {
    if (object.first.starts_with(prefix)) names.push_back(object.first);
  }
  return names;
}

std::map<std::string, std::string> SimBucket::Objects() const {
  MutexLock lock(mu_);
  return objects_;
}

std::uint64_t SimBucket::bytes() const {
  MutexLock lock(mu_);
  std::uint64_t total = 0;
  for (const auto& object : objects_) total += object.second.size();
  return total;
}

std::uint64_t SimBucket::requests(StoreOp op) const {
  MutexLock lock(mu_);
  return requests_[static_cast<std::size_t>(op)];
}

std::uint64_t SimBucket::requests() const {
  MutexLock lock(mu_);
  return std::accumulate(requests_.begin(), requests_.end(), std::uint64_t{0});
}

objects::Creation SimBucket::Create(const std::string& name, std::string_view bytes) {
  if (!ignores_conditions_ && objects_.contains(name)) return objects::Creation::kExists;
  objects_[name] = bytes;
  return objects::Creation::kCreated;
}

void SimBucket::ApplyLateChanges() {
  for (LateChange& change : late_) {
    if (--change.requests_left != 0) continue;
    if (change.bytes) {
      Create(change.name, *change.bytes);
    } else {
      objects_.erase(change.name);
    }
  }
  std::erase_if(late_, [](const LateChange& change) { return change.requests_left == 0; });
}

// ---- a client -----------------------------------------------------------------------------------

SimStore::SimStore(SimBucket& bucket, Environment& environment)
    : bucket_(bucket), clock_(environment.clock()), random_(environment.Seed()) {}

void SimStore::SetFaults(const StoreFaults& faults) {
  MutexLock lock(bucket_.mu_);
  faults_ = faults;
}

void SimStore::SetOutage(StoreOutage outage) {
  MutexLock lock(bucket_.mu_);
  outage_ = outage;
}

void SimStore::BeforeRequest(Hook hook) {
  MutexLock lock(bucket_.mu_);
  before_ = std::move(hook);
}

void SimStore::AfterRequest(Hook hook) {
  MutexLock lock(bucket_.mu_);
  after_ = std::move(hook);
}

void SimStore::Cancel() {
  MutexLock lock(bucket_.mu_);
  cancelled_ = true;
}

std::uint64_t SimStore::requests() const {
  MutexLock lock(bucket_.mu_);
  return std::accumulate(requests_.begin(), requests_.end(), std::uint64_t{0});
}

std::uint64_t SimStore::requests(StoreOp op) const {
  MutexLock lock(bucket_.mu_);
  return requests_[static_cast<std::size_t>(op)];
}

Status SimStore::Sleep(std::uint64_t nanos) {
  for (;;) {
    {
      MutexLock lock(bucket_.mu_);
      if (cancelled_) return Error(Code::kShutDown, "sim://bucket: the request was cancelled");
    }
    if (nanos == 0) return OkStatus();
    const std::uint64_t step = std::min(nanos, kStorePollNanos);
    clock_.SleepNanos(step);
    nanos -= step;
  }
}

SimStore::Plan SimStore::MakePlan(StoreOp op, const std::string& name) {
  Plan plan;
  plan.request = {.op = op, .name = name};
  plan.faults = faults_;
  plan.before = before_;
  plan.after = after_;
  const std::uint64_t nanos =
      faults_.latency_nanos - random_.Uniform(faults_.latency_nanos / 2 + 1);
  plan.nanos_before = random_.Uniform(nanos + 1);
  plan.nanos_after = nanos - plan.nanos_before;
  const bool changes = op == StoreOp::kCreate || op == StoreOp::kDelete;
  if (faults_.error_one_in != 0 && random_.OneIn(faults_.error_one_in)) {
    plan.fate = random_.OneIn(2) ? Fate::kFailsBefore : Fate::kFailsAfter;
  } else if (changes && faults_.late_one_in != 0 && random_.OneIn(faults_.late_one_in)) {
    plan.fate = Fate::kLate;
    plan.late_requests = 1 + random_.Uniform(4);
  } else if (faults_.repeat_one_in != 0 && random_.OneIn(faults_.repeat_one_in)) {
    plan.fate = Fate::kRepeats;
  }
  return plan;
}

Status SimStore::PassOutage(const Plan& plan) {
  for (std::uint64_t waited = 0; waited <= plan.faults.timeout_nanos; waited += kStorePollNanos) {
    StoreOutage outage = StoreOutage::kNone;
    {
      MutexLock lock(bucket_.mu_);
      outage = outage_ != StoreOutage::kNone ? outage_ : bucket_.outage_;
    }
    if (outage == StoreOutage::kRefuses) {
      return StoreFailure(Code::kIoError, plan.request, "the store refused the connection");
    }
    if (outage == StoreOutage::kDenies) {
      return StoreFailure(Code::kInvalidArgument, plan.request, "access is denied");
    }
    if (outage == StoreOutage::kFull && plan.request.op == StoreOp::kCreate) {
      return StoreFailure(Code::kNoSpace, plan.request, "the store is full");
    }
    if (outage != StoreOutage::kHangs) return OkStatus();
    RETURN_IF_ERROR(Sleep(kStorePollNanos));
  }
  return StoreFailure(Code::kIoError, plan.request, "the request timed out");
}

Result<SimStore::Plan> SimStore::Begin(StoreOp op, const std::string& name, std::size_t bytes) {
  RETURN_IF_ERROR(op == StoreOp::kList ? objects::CheckFolderName(name)
                                       : objects::CheckObjectName(name));
  RETURN_IF_ERROR(Sleep(0));
  Plan plan;
  {
    MutexLock lock(bucket_.mu_);
    ++requests_[static_cast<std::size_t>(op)];
    ++bucket_.requests_[static_cast<std::size_t>(op)];
    bucket_.ApplyLateChanges();
    plan = MakePlan(op, name);
  }
  if (plan.before) RETURN_IF_ERROR(plan.before(plan.request));
  RETURN_IF_ERROR(Sleep(plan.nanos_before + StoreTransferNanos(plan.faults, bytes)));
  RETURN_IF_ERROR(PassOutage(plan));
  if (plan.fate == Fate::kFailsBefore) {
    return StoreFailure(Code::kIoError, plan.request, "the request was lost");
  }
  return plan;
}

Status SimStore::End(const Plan& plan, std::size_t bytes) {
  if (plan.after) RETURN_IF_ERROR(plan.after(plan.request));
  RETURN_IF_ERROR(Sleep(plan.nanos_after + StoreTransferNanos(plan.faults, bytes)));
  if (plan.fate == Fate::kFailsAfter || plan.fate == Fate::kLate) {
    return StoreFailure(Code::kIoError, plan.request, "no reply arrived");
  }
  return OkStatus();
}

Result<objects::Creation> SimStore::Create(const std::string& name, std::string_view bytes) {
  ASSIGN_OR_RETURN(const Plan plan, Begin(StoreOp::kCreate, name, bytes.size()));
  objects::Creation creation = objects::Creation::kExists;
  {
    MutexLock lock(bucket_.mu_);
    if (plan.fate == Fate::kLate) {
      bucket_.late_.push_back(
          {.name = name, .bytes = std::string(bytes), .requests_left = plan.late_requests});
    } else {
      creation = bucket_.Create(name, bytes);
      if (plan.fate == Fate::kRepeats) creation = bucket_.Create(name, bytes);
    }
  }
  RETURN_IF_ERROR(End(plan, 0));
  return creation;
}

Result<std::optional<std::string>> SimStore::ReadRange(const std::string& name,
                                                       std::uint64_t offset,
                                                       std::size_t bytes_max) {
  ASSIGN_OR_RETURN(const Plan plan, Begin(StoreOp::kRead, name, 0));
  std::optional<std::string> bytes;
  {
    MutexLock lock(bucket_.mu_);
    const auto found = bucket_.objects_.find(name);
    if (found != bucket_.objects_.end()) {
      bytes =
          found->second.substr(std::min<std::uint64_t>(offset, found->second.size()), bytes_max);
    }
  }
  RETURN_IF_ERROR(End(plan, bytes ? bytes->size() : 0));
  return bytes;
}

Result<std::vector<objects::ObjectInfo>> SimStore::List(const std::string& folder,
                                                        const std::string& after,
                                                        std::size_t count_max) {
  ASSIGN_OR_RETURN(const Plan plan, Begin(StoreOp::kList, folder, 0));
  std::vector<objects::ObjectInfo> listed;
  {
    MutexLock lock(bucket_.mu_);
    auto at =
        after < folder ? bucket_.objects_.lower_bound(folder) : bucket_.objects_.upper_bound(after);
    const auto end = bucket_.objects_.end();
    for (; at != end && at->first.starts_with(folder) && listed.size() < count_max; ++at) {
      if (!objects::CheckObjectName(at->first).ok()) continue;
      listed.push_back({.name = at->first, .size = at->second.size()});
    }
  }
  RETURN_IF_ERROR(End(plan, 0));
  return listed;
}

Status SimStore::Delete(const std::string& name) {
  ASSIGN_OR_RETURN(const Plan plan, Begin(StoreOp::kDelete, name, 0));
  {
    MutexLock lock(bucket_.mu_);
    if (plan.fate == Fate::kLate) {
      bucket_.late_.push_back(
          {.name = name, .bytes = std::nullopt, .requests_left = plan.late_requests});
    } else {
      bucket_.objects_.erase(name);
    }
  }
  return End(plan, 0);
}

}  // namespace beachdb
