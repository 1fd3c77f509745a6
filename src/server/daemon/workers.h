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
#include "service/parcel.h"
#include "service/service.h"

namespace beachdb::server {

class Workers {
 public:
  // Takes parcels out of the vector, to their reactors.
  using HandBack = std::function<void(std::vector<service::ParcelRef>&)>;

  Workers(service::Service& service, net::Network& network, HandBack hand_back)
      : service_(service), network_(network), hand_back_(std::move(hand_back)) {}
  ~Workers();  // waits for what has been begun

  // One of the two.
  Status StartSequencer();
  Status StartPool(const char* name, std::size_t threads);

  // Sends parcels that prove to be of this class to `pool`, which outlives this one.
  // REQUIRES: no thread has started.
  void PassOn(service::WorkClass work_class, Workers& pool) {
    passed_class_ = work_class;
    passed_to_ = &pool;
  }

  // Moves from them.
  void Add(std::span<service::ParcelRef> parcels) EXCLUDES(mu_);
  // The commit log has news.
  void Wake() EXCLUDES(mu_);

 private:
  enum class IfNone : std::uint8_t { kWait, kReturn };
  // Moves up to so many parcels to `taken`. False: it is time to end.
  bool Take(service::FairQueue& taken, std::size_t most, IfNone if_none, CondVar& own)
      EXCLUDES(mu_);
  // Adds to one parcel of reads those that can wait for the device together with it.
  void TakeCompanions(std::vector<service::ParcelRef>& taken) EXCLUDES(mu_);
  void WakeSome(std::size_t count) EXCLUDES(mu_);
  void RunSequencer(CondVar& own);
  void RunInPool(CondVar& own);
  void RunTogether(std::span<const service::ParcelRef> parcels);
  Status Start(const char* name, void (Workers::*run)(CondVar&));

  service::Service& service_;
  net::Network& network_;
  const HandBack hand_back_;
  service::WorkClass passed_class_ = service::WorkClass::kUnbounded;
  Workers* passed_to_ = this;

  Mutex mu_;
  service::FairQueue waiting_ GUARDED_BY(mu_);
  service::Relaxed waiting_count_;            // a copy of its size, which running commands read
  std::size_t purge_at_ GUARDED_BY(mu_) = 0;  // the size at which abandoned ones are looked for
  std::vector<CondVar*> sleepers_ GUARDED_BY(mu_);
  bool news_ GUARDED_BY(mu_) = false;
  bool ending_ GUARDED_BY(mu_) = false;
  std::deque<CondVar> beds_;  // one for each thread, so that a parcel wakes one
  std::vector<std::unique_ptr<net::Thread>> threads_;
};

}  // namespace beachdb::server
