// A simulated object store. A SimBucket holds the objects in memory, and each SimStore is one
// client of it, with its own latency and faults.
//
//   SimBucket bucket;
//   SimStore store(bucket, machine);  // any Environment, simulated or real
//   store.SetFaults({.latency_nanos = 20'000'000, .error_one_in = 10});
//   bucket.SetOutage(StoreOutage::kHangs);
//   store.BeforeRequest([&](const StoreRequest&) {
//     return machine.crashed() ? Error(Code::kIoError, "crashed") : OkStatus();
//   });
//
// Each call is one request, and takes effect at a random moment between its start and its end. By
// default, a request takes no time and never fails.
//
// Both classes are thread-safe. The bucket and the environment must outlive their clients.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "base/random.h"
#include "io/environment.h"
#include "objects/object_store.h"

namespace beachdb {

enum class StoreOp : std::uint8_t { kCreate, kRead, kList, kDelete };
inline constexpr std::size_t kStoreOpCount = 4;

struct StoreRequest {
  StoreOp op = StoreOp::kCreate;
  std::string name;  // the object, or the folder of a listing
};

enum class StoreOutage : std::uint8_t {
  kNone,
  kRefuses,  // Requests fail with kIoError, without an effect.
  // Requests wait until the outage ends. They fail with kIoError after StoreFaults::timeout_nanos.
  kHangs,
  kFull,    // Create fails with kNoSpace. Other requests work.
  kDenies,  // Requests fail with kInvalidArgument, as they do with wrong credentials.
};

// Describes the latency and the random faults of a client. A rate of 0 means never.
struct StoreFaults {
  // A request takes a random time between half of this time and all of it.
  std::uint64_t latency_nanos = 0;
  // Create and Read also take the time for their bytes at this rate. 0 means no limit.
  std::uint64_t bytes_per_second = 0;
  // One in so many requests fails with kIoError, half of them before and half after the effect.
  std::uint64_t error_one_in = 0;
  // One in so many successful creations returns kExists, as after a lost reply and a retry.
  std::uint64_t repeat_one_in = 0;
  // One in so many creations and deletions fails with kIoError, but still takes effect before one
  // of the bucket's next four requests. A request that timed out in the network can do that.
  std::uint64_t late_one_in = 0;
  std::uint64_t timeout_nanos = 30'000'000'000;
};

class SimBucket {
 public:
  // Sets the outage of all clients.
  void SetOutage(StoreOutage outage) EXCLUDES(mu_);
  // Makes Create replace an existing object, like a store without conditional writes.
  void IgnoreConditions() EXCLUDES(mu_);

  // These methods let a test inspect and damage the objects. They are not counted as requests.
  std::optional<std::string> Get(const std::string& name) const EXCLUDES(mu_);
  void Put(const std::string& name, std::string bytes) EXCLUDES(mu_);  // creates or replaces
  bool Remove(const std::string& name) EXCLUDES(mu_);  // returns whether the object existed
  // Returns the sorted names that start with `prefix`.
  std::vector<std::string> Names(std::string_view prefix = {}) const EXCLUDES(mu_);
  std::map<std::string, std::string> Objects() const EXCLUDES(mu_);
  // Returns the total size of the objects.
  std::uint64_t bytes() const EXCLUDES(mu_);

  // Return the number of requests of all clients, including those that failed.
  std::uint64_t requests(StoreOp op) const EXCLUDES(mu_);
  std::uint64_t requests() const EXCLUDES(mu_);

 private:
  friend class SimStore;

  struct LateChange {
    std::string name;
    std::optional<std::string> bytes;  // nullopt for a deletion
    std::uint64_t requests_left = 0;
  };

  objects::Creation Create(const std::string& name, std::string_view bytes) REQUIRES(mu_);
  void ApplyLateChanges() REQUIRES(mu_);

  // This mutex also guards the state of the clients.
  mutable Mutex mu_;
  std::map<std::string, std::string> objects_ GUARDED_BY(mu_);
  std::vector<LateChange> late_ GUARDED_BY(mu_);
  StoreOutage outage_ GUARDED_BY(mu_) = StoreOutage::kNone;
  bool ignores_conditions_ GUARDED_BY(mu_) = false;
  std::array<std::uint64_t, kStoreOpCount> requests_ GUARDED_BY(mu_){};
};

class SimStore final : public objects::ObjectStore {
 public:
  using Hook = std::function<Status(const StoreRequest&)>;

  // The client sleeps on the clock of `environment`, and takes one seed from it.
  SimStore(SimBucket& bucket, Environment& environment);

  void SetFaults(const StoreFaults& faults);
  // Sets an outage of this client only, such as a partition. It overrides that of the bucket.
  void SetOutage(StoreOutage outage);
  // Sets a function that runs at the start of each request, with no lock held. It may sleep, and
  // may use the bucket. If it returns an error, the request returns that error and has no effect.
  void BeforeRequest(Hook hook);
  // Works like BeforeRequest, but runs after the effect. An error simulates a lost reply.
  void AfterRequest(Hook hook);

  Result<objects::Creation> Create(const std::string& name, std::string_view bytes) override;
  Result<std::optional<std::string>> ReadRange(const std::string& name, std::uint64_t offset,
                                               std::size_t bytes_max) override;
  Result<std::vector<objects::ObjectInfo>> List(const std::string& folder, const std::string& after,
                                                std::size_t count_max) override;
  Status Delete(const std::string& name) override;
  // A sleeping request notices the cancellation within 50 ms of the environment's time.
  void Cancel() override;
  std::string url() const override { return "sim://bucket"; }
  std::uint64_t requests() const override;
  std::uint64_t requests(StoreOp op) const;

 private:
  enum class Fate : std::uint8_t { kSucceeds, kFailsBefore, kFailsAfter, kRepeats, kLate };
  // Holds the random choices for one request.
  struct Plan {
    StoreRequest request;
    StoreFaults faults;
    Fate fate = Fate::kSucceeds;
    std::uint64_t nanos_before = 0;  // the time until the effect
    std::uint64_t nanos_after = 0;
    std::uint64_t late_requests = 0;
    Hook before;
    Hook after;
  };

  Plan MakePlan(StoreOp op, const std::string& name) REQUIRES(bucket_.mu_);
  // Runs the part of a request before its effect. `bytes` is the size of the upload.
  Result<Plan> Begin(StoreOp op, const std::string& name, std::size_t bytes);
  // Runs the part of a request after its effect. `bytes` is the size of the download.
  Status End(const Plan& plan, std::size_t bytes);
  Status PassOutage(const Plan& plan);
  // Sleeps, and returns kShutDown if the client has been cancelled.
  Status Sleep(std::uint64_t nanos);

  SimBucket& bucket_;
  Clock& clock_;
  Random random_ GUARDED_BY(bucket_.mu_);
  StoreFaults faults_ GUARDED_BY(bucket_.mu_);
  StoreOutage outage_ GUARDED_BY(bucket_.mu_) = StoreOutage::kNone;
  Hook before_ GUARDED_BY(bucket_.mu_);
  Hook after_ GUARDED_BY(bucket_.mu_);
  bool cancelled_ GUARDED_BY(bucket_.mu_) = false;
  std::array<std::uint64_t, kStoreOpCount> requests_ GUARDED_BY(bucket_.mu_){};
};

}  // namespace beachdb
