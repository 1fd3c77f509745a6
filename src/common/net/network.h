// The network as servers and clients see it, with the threads that serve it and their clock. Every
// byte and every wait passes through here, so that a simulated one can stand in for the real one.
//
// Thread safety: Network, and Poller::Wake, from any thread; the rest one thread at a time.
// Errors: kIoError with the system's reason; kShutDown where the peer has finished.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "io/clock.h"
#include "net/address.h"

namespace beachdb::net {

// One end of a connection.
class Stream {
 public:
  // A read with less room may leave bytes behind of which no poller knows: a record of TLS.
  static constexpr std::size_t kReadMin = 16u << 10;

  virtual ~Stream() = default;  // closes, and leaves its poller
  // The bytes that have come; 0: none yet. kShutDown: no more will.
  virtual Result<std::size_t> Read(std::span<char> out) = 0;
  // How many of the bytes it has taken. The next call begins with the rest.
  virtual Result<std::size_t> Write(std::string_view bytes) = 0;
  // Tells the peer that no more will come.
  virtual void EndWriting() = 0;

  virtual int descriptor() const = 0;
  virtual std::string peer() const = 0;
  // Returns the address of this end, or an empty string if it has none.
  virtual std::string local() const { return {}; }
  // Read works on a handshake, which is dear, and nothing may be written yet.
  virtual bool shaking_hands() const { return false; }
  // Returns true if the handshake is waiting to send. Call Read when the descriptor is writable.
  virtual bool handshake_wants_to_write() const { return false; }
  // Returns an error with the reason if the server's current CAs do not vouch for this client.
  // The check is cheap, except for the first call after the CAs have been replaced.
  virtual Status CheckPeer() { return OkStatus(); }
  // The common name of the peer's certificate, if that was checked.
  virtual std::string certified_name() const { return {}; }
};

class Listener {
 public:
  virtual ~Listener() = default;
  // nullptr: nobody waits.
  virtual Result<std::unique_ptr<Stream>> Accept() = 0;
  virtual int descriptor() const = 0;
  virtual const Address& address() const = 0;  // with the port that it got
};

struct Interest {
  bool read = false;
  bool write = false;
  friend bool operator==(Interest, Interest) = default;
};

// Tells which descriptors are ready, for as long as they are. A broken one is ready for all.
class Poller {
 public:
  struct Ready {
    std::uint64_t tag;
    bool readable;
  };

  virtual ~Poller() = default;
  // In place of what was said of the descriptor before.
  virtual Status Watch(int descriptor, std::uint64_t tag, Interest interest) = 0;
  // Returns when some are ready, after a Wake, after so long, or earlier. Good until the next call.
  virtual std::span<const Ready> Wait(std::uint64_t nanos) = 0;
  virtual void Wake() = 0;
};

class Thread {
 public:
  virtual ~Thread() = default;  // waits for its end
};

class Network {
 public:
  virtual ~Network() = default;

  // Port 0: any free one. kBusy: somebody listens there. kNotSupported: the machine has no such
  // address.
  virtual Result<std::unique_ptr<Listener>> Listen(const Address& address) = 0;
  virtual Result<std::unique_ptr<Stream>> Connect(const Address& address, std::uint64_t nanos) = 0;
  virtual Result<std::unique_ptr<Poller>> NewPoller() = 0;

  // `name`: at most 15 bytes.
  virtual Result<std::unique_ptr<Thread>> Start(const char* name, std::function<void()> body) = 0;
  // As CondVar::Wait.
  virtual void Wait(Mutex& mu, CondVar& cv) REQUIRES(mu) = 0;
  virtual Clock& clock() = 0;
};

// The real one. Lives for ever.
Network& PosixNetwork();

}  // namespace beachdb::net
