// A queue of pipelines, and the threads that run them. The threads are either a pool or the single
// sequencer thread. Unlike reactors, they may block. Add and Wake are thread-safe.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "net/network.h"
#include "net/task_pool.h"
#include "service/limits/fair_queue.h"
#include "service/pipeline.h"
#include "service/service.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::server {

class Workers final : public service::PipelineQueue {
 public:
  // A callback that returns pipelines to their reactors and leaves the vector empty.
  using Complete = std::function<void(std::vector<service::PipelineRef>&)>;

  // One step of a sequencer (see service::Sequencer::Step).
  using Step = std::function<bool(service::FairQueue&, std::vector<service::PipelineRef>&)>;

  Workers(service::Service& service, net::Network& network, Complete complete)
      : service_(service), network_(network), complete_(std::move(complete)) {}
  ~Workers() override { Stop(); }

  // Waits for the pipelines that are already running, and ends the threads. The waiting pipelines
  // are dropped, and so are those of later calls of Add.
  void Stop() EXCLUDES(mu_);

  // Call exactly one of these functions. The second starts no thread, and uses those of `shared`.
  Status StartSequencer(Step step);
  void StartSequencerIn(net::TaskPool& shared, Step step);
  Status StartPool(const char* name, std::size_t threads);

  // Makes this pool hand a pipeline over to `pool` if the pipeline's next command turns out to
  // belong to the cost class `work_class`. `pool` must outlive this object.
  // REQUIRES: no thread has started.
  void ForwardTo(service::WorkClass work_class, Workers& pool) {
    forwarded_class_ = work_class;
    forwarded_to_ = &pool;
  }

  // Moves the pipelines into the queue, and wakes a thread.
  void Add(std::span<service::PipelineRef> pipelines) override EXCLUDES(mu_);
  // Wakes the sequencer thread, so that it notices work outside its queue.
  void Wake() override EXCLUDES(mu_);

 private:
  enum class IfNone : std::uint8_t { kWait, kReturn };
  // Moves pipelines from the queue until `taken` holds `most` of them or the queue is empty.
  // Returns false if the thread must exit.
  bool Take(service::FairQueue& taken, std::size_t most, IfNone if_none, CondVar& wakeup)
      EXCLUDES(mu_);
  void MoveWaiting(service::FairQueue& taken, std::size_t most) REQUIRES(mu_);
  // If `taken` holds a pipeline of cheap reads, adds more such pipelines of the same shard from the
  // queue, so that their disk reads can be issued together.
  void TakeMoreReads(std::vector<service::PipelineRef>& taken) EXCLUDES(mu_);
  void WakeSome(std::size_t count) EXCLUDES(mu_);
  void RunSequencer(CondVar& wakeup);
  std::uint64_t StepSequencer() EXCLUDES(mu_);
  void RunInPool(CondVar& wakeup);
  // REQUIRES: all pipelines have the same shard.
  void RunTogether(std::span<const service::PipelineRef> pipelines);
  Status Start(const char* name, void (Workers::*run)(CondVar&));

  service::Service& service_;
  net::Network& network_;
  const Complete complete_;
  Step step_;
  service::WorkClass forwarded_class_ = service::WorkClass::kUnbounded;
  Workers* forwarded_to_ = this;

  Mutex mu_;
  service::FairQueue waiting_ GUARDED_BY(mu_);
  // A copy of waiting_.size() that running commands read without the lock.
  service::RelaxedAtomic waiting_count_;
  // When the queue reaches this size, abandoned pipelines are removed from it.
  std::size_t purge_at_ GUARDED_BY(mu_) = 0;
  std::vector<CondVar*> sleepers_ GUARDED_BY(mu_);
  bool wake_requested_ GUARDED_BY(mu_) = false;
  bool stopping_ GUARDED_BY(mu_) = false;
  // One condition variable per thread, so that exactly one thread can be woken.
  std::deque<CondVar> wakeups_;
  std::vector<std::unique_ptr<net::Thread>> threads_;

  // Only a sequencer on shared threads uses the following fields.
  bool task_sleeps_ GUARDED_BY(mu_) = false;
  service::FairQueue taken_;
  std::vector<service::PipelineRef> answered_;
  std::optional<net::PoolTask> task_;
};

}  // namespace beachdb::server
