// The interface through which servers and clients use sockets, threads and the clock. All network
// I/O and all waiting go through it, so the simulation can replace the real network.
//
// Network and Poller::Wake are thread-safe. Every other object declared in this file may be used by
// only one thread at a time, except that a stream without TLS may be read during its other calls.
//
// Failures are returned as kIoError with the operating system's reason. kShutDown means that the
// peer has closed its side of the connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "io/clock.h"
#include "net/address.h"

namespace beachdb::net {

// One end of a non-blocking connection.
class Stream {
 public:
  // The minimum size of the buffer passed to Read. With a smaller buffer, part of a decrypted TLS
  // record could remain inside OpenSSL. The poller sees only the socket, so it would never report
  // those bytes as readable.
  static constexpr std::size_t kReadMin = 16u << 10;

  virtual ~Stream() = default;  // Closes the connection and removes it from its poller.
  // Reads available bytes into `out`, and returns their number, which is 0 if none have arrived.
  // Returns kShutDown at the end of the stream.
  virtual Result<std::size_t> Read(std::span<char> out) = 0;
  // Sends as many bytes as possible without blocking, and returns their number. The next call must
  // start with the bytes that were not sent.
  virtual Result<std::size_t> Write(std::string_view bytes) = 0;
  // Shuts down the sending side, so that the peer sees the end of the stream.
  virtual void EndWriting() = 0;
  // Makes the stream unwritable while `bytes` or more wait in the kernel to be sent. A single Write
  // may exceed the limit, and bytes that are on their way to the peer do not count.
  virtual void LimitUnsent(std::size_t /*bytes*/) {}

  // The next three functions tell whether written bytes have arrived. By default, that is unknown.
  //
  // Returns an upper bound of the last written bytes that the peer's system has not acknowledged.
  // On a system that does not tell, such as gVisor, bytes count as acknowledged once written.
  virtual std::uint64_t UnacknowledgedBytes() { return UINT64_MAX; }
  // Returns the time since the peer's system last sent a packet, or nullopt if the connection was
  // reset. REQUIRES: EndWriting has not been called.
  virtual std::optional<std::uint64_t> SilentNanos() { return std::nullopt; }
  // Starts or stops keepalive probes, which keep SilentNanos low while the peer can be reached. On
  // a system that does not report acknowledgements, SilentNanos is always 0, and the probes instead
  // reset the connection once the peer has left them or a write unanswered for three seconds.
  virtual void ProbeEverySecond(bool /*on*/) {}

  virtual int descriptor() const = 0;
  virtual std::string peer() const = 0;
  // Returns the local address of the connection, or an empty string if there is none.
  virtual std::string local() const { return {}; }
  // Returns true while the TLS handshake is in progress. During that time, each call to Read
  // continues the handshake and may use much CPU time, and the caller must not call Write.
  virtual bool shaking_hands() const { return false; }
  // Returns true if the TLS handshake has data to send but the socket is not writable yet. Once the
  // socket becomes writable, the caller must call Read to continue the handshake.
  virtual bool handshake_wants_to_write() const { return false; }
  // Checks the peer's TLS certificate against the certificate authorities (CAs) that this side
  // currently trusts. Returns an error with the reason if the certificate is not trusted. The
  // result is cached, so only the first call after the CAs have been replaced is expensive.
  virtual Status CheckPeer() { return OkStatus(); }
  // Returns an error if the stream uses TLS and the peer's certificate is not valid for `host`.
  virtual Status CheckPeerHost(const std::string& /*host*/) const { return OkStatus(); }
  // Returns the common name in the peer's certificate, or an empty string if the peer has no
  // verified certificate.
  virtual std::string certified_name() const { return {}; }
};

class Listener {
 public:
  virtual ~Listener() = default;
  // Returns the next pending connection, or nullptr if there is none.
  virtual Result<std::unique_ptr<Stream>> Accept() = 0;
  virtual int descriptor() const = 0;
  // Returns the address that this listener is bound to. If port 0 was requested, the address
  // contains the port that the system assigned.
  virtual const Address& address() const = 0;
};

struct Interest {
  bool read = false;
  bool write = false;
  friend bool operator==(Interest, Interest) = default;
};

// Reports which file descriptors are ready for I/O. A poller is level-triggered, so it keeps
// reporting a descriptor for as long as the descriptor stays ready. A descriptor with an error
// counts as both readable and writable.
class Poller {
 public:
  struct Ready {
    std::uint64_t tag;
    bool readable;
  };

  virtual ~Poller() = default;
  // Sets the events to wait for on `descriptor`, replacing any earlier setting. When the descriptor
  // is ready, Wait reports `tag` to identify the descriptor.
  virtual Status Watch(int descriptor, std::uint64_t tag, Interest interest) = 0;
  // Waits until a descriptor is ready, Wake is called or `nanos` have passed, and may also return
  // earlier. Returns the ready descriptors, which stay valid until the next call.
  virtual std::span<const Ready> Wait(std::uint64_t nanos) = 0;
  // Waits until Wake is called or `nanos` have passed, and may also return earlier. A descriptor
  // that becomes ready need not wake the thread.
  virtual void AwaitWake(std::uint64_t nanos) { Wait(nanos); }
  // Ends the current call of Wait or AwaitWake, or else the next one.
  virtual void Wake() = 0;
};

class Thread {
 public:
  virtual ~Thread() = default;  // Joins the thread.
  // Lets the thread finish on its own, so that the destructor need not wait for it. The thread must
  // own all that it uses, apart from the network. A network that can be destroyed still joins it.
  virtual void Detach() {}
};

class Network {
 public:
  virtual ~Network() = default;

  // Starts listening on `address`. Port 0 selects any free port. Returns kBusy if the address is in
  // use, and kNotSupported if the address does not belong to this machine.
  virtual Result<std::unique_ptr<Listener>> Listen(const Address& address) = 0;
  virtual Result<std::unique_ptr<Stream>> Connect(const Address& address, std::uint64_t nanos) = 0;
  // Returns the IP addresses of the host name `host`.
  virtual Result<std::vector<std::string>> LookUp(const std::string& host) {
    return std::vector{host};
  }
  virtual Result<std::unique_ptr<Poller>> NewPoller() = 0;

  // Starts a thread that runs `body`. `name` must not be longer than 15 bytes.
  virtual Result<std::unique_ptr<Thread>> Start(const char* name, std::function<void()> body) = 0;
  // Waits on a condition variable like CondVar::Wait, but lets the simulation schedule the threads.
  virtual void Wait(Mutex& mu, CondVar& cv) REQUIRES(mu) = 0;
  virtual Clock& clock() = 0;
};

// Returns the real network, which is never destroyed.
Network& PosixNetwork();

}  // namespace beachdb::net
