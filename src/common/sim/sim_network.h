// A simulated network between the threads of a SimWorld. The seed determines how the byte stream is
// split. A read may return any part of the available bytes, and a write may accept any part of the
// bytes that fit.
//
// Each direction of a connection buffers up to 64 KiB. Host names are ignored, so a listener is
// identified only by its port or path.
//
// Only the threads of the world's scheduler may use the network. It must outlive the objects that
// it creates.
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
  // Creates a network for the simulation `world`, which must use Threads::kInterleaved.
  explicit SimNetwork(SimWorld& world) : world_(world), random_(world.Seed()) {}

  // Injects connection resets. After this call, each write resets its connection with a probability
  // of 1 in `writes`. A reset loses the bytes that the peer has not read yet. Pass 0 to turn the
  // resets off.
  void BreakOneIn(std::uint64_t writes) { break_one_in_ = writes; }
  // Makes the next `times` attempts to accept a connection fail, as if the process had run out of
  // file descriptors.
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

  // Allocates a simulated file descriptor and returns its number. Pollers call `ready` to learn
  // whether the descriptor is readable or writable.
  int Register(std::function<net::Interest()> ready);
  // Chooses at random how many bytes one read or write transfers, given that `bytes` bytes could be
  // transferred. This simulates short reads and writes.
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
