// A network between the threads of a simulated world. The seed decides where bytes are cut: a read
// gives any part of what has come, a write takes any part of what there is room for.
//
// Thread safety: as SimScheduler. Lifetime: outlives what it has made. Limits: 64 KiB are under way
// in each direction of a connection. All hosts are one: a listener is known by its port or path.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/random.h"
#include "net/network.h"
#include "sim/sim_world.h"

namespace beachdb {

class SimNetwork final : public net::Network {
 public:
  // REQUIRES: a world of Threads::kInterleaved.
  explicit SimNetwork(SimWorld& world) : world_(world), random_(world.Seed()) {}

  // From now on one write in so many breaks its connection, and what is under way is lost. 0: none.
  void BreakOneIn(std::uint64_t writes) { break_one_in_ = writes; }
  // The next so many calls of Accept fail, as without descriptors.
  void FailAccepts(int times) { failing_accepts_ = times; }

  Result<std::unique_ptr<net::Listener>> Listen(const net::Address& address) override;
  Result<std::unique_ptr<net::Stream>> Connect(const net::Address& address,
                                               std::uint64_t nanos) override;
  Result<std::unique_ptr<net::Poller>> NewPoller() override;
  Result<std::unique_ptr<net::Thread>> Start(const char* name, std::function<void()> body) override;
  void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { world_.scheduler().Wait(mu, cv); }
  Clock& clock() override { return world_.clock(); }

 private:
  class SimStream;
  class SimListener;
  class SimPoller;

  // A new descriptor, with what tells its readiness.
  int Register(std::function<net::Interest()> ready);
  // Of so many bytes, how many move in one call.
  std::size_t SomeOf(std::size_t bytes);

  SimWorld& world_;
  Random random_;
  std::uint64_t break_one_in_ = 0;
  int failing_accepts_ = 0;
  int last_descriptor_ = 0;
  std::map<int, std::function<net::Interest()>> descriptors_;
  std::map<std::string, SimListener*> listeners_;
};

}  // namespace beachdb
