// The threads that may wait: that of the sequencer, and pools. Thread safety: all of it.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "net/network.h"
#include "service/fair_queue.h"
#include "service/pipeline.h"
#include "service/relaxed.h"
#include "service/service.h"

namespace beachdb::server {

class Workers {
 public:
  // Takes pipelines out of the vector, to their reactors.
  using Complete = std::function<void(std::vector<service::PipelineRef>&)>;

  Workers(service::Service& service, net::Network& network, Complete complete)
      : service_(service), network_(network), complete_(std::move(complete)) {}
  ~Workers();  // waits for what has been begun

  // One of the two.
  Status StartSequencer();
  Status StartPool(const char* name, std::size_t threads);

  // Sends pipelines that prove to be of this class to `pool`, which outlives this one.
  // REQUIRES: no thread has started.
  void ForwardTo(service::WorkClass work_class, Workers& pool) {
    forwarded_class_ = work_class;
    forwarded_to_ = &pool;
  }

  // Moves from them.
  void Add(std::span<service::PipelineRef> pipelines) EXCLUDES(mu_);
  // The commit log has news.
  void Wake() EXCLUDES(mu_);

 private:
  enum class IfNone : std::uint8_t { kWait, kReturn };
  // Moves up to so many pipelines to `taken`. False: it is time to end.
  bool Take(service::FairQueue& taken, std::size_t most, IfNone if_none, CondVar& wakeup)
      EXCLUDES(mu_);
  // Adds to one pipeline of reads those that can wait for the device together with it.
  void TakeMoreReads(std::vector<service::PipelineRef>& taken) EXCLUDES(mu_);
  void WakeSome(std::size_t count) EXCLUDES(mu_);
  void RunSequencer(CondVar& wakeup);
  void RunInPool(CondVar& wakeup);
  void RunTogether(std::span<const service::PipelineRef> pipelines);
  Status Start(const char* name, void (Workers::*run)(CondVar&));

  service::Service& service_;
  net::Network& network_;
  const Complete complete_;
  service::WorkClass forwarded_class_ = service::WorkClass::kUnbounded;
  Workers* forwarded_to_ = this;

  Mutex mu_;
  service::FairQueue waiting_ GUARDED_BY(mu_);
  service::Relaxed waiting_count_;            // a copy of its size, which running commands read
  std::size_t purge_at_ GUARDED_BY(mu_) = 0;  // the size at which abandoned ones are looked for
  std::vector<CondVar*> sleepers_ GUARDED_BY(mu_);
  bool wake_requested_ GUARDED_BY(mu_) = false;
  bool stopping_ GUARDED_BY(mu_) = false;
  std::deque<CondVar> wakeups_;  // one for each thread, so that a pipeline wakes one
  std::vector<std::unique_ptr<net::Thread>> threads_;
};

}  // namespace beachdb::server
