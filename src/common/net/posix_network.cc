// Implements Network with Linux sockets and level-triggered epoll. Level triggering avoids having
// to read until EAGAIN, so a typical request needs only one read call and one write call.
#include <linux/sockios.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/try.h"
#include "io/posix_error.h"
#include "net/network.h"

namespace beachdb::net {
namespace {

// The length of the queue of connections that wait to be accepted. The kernel caps it at
// net.core.somaxconn.
constexpr int kBacklog = 65535;
constexpr int kKeepAliveSeconds = 300;  // idle time before the first TCP keepalive probe

class OwnedDescriptor {
 public:
  explicit OwnedDescriptor(int fd) : fd_(fd) {}
  OwnedDescriptor(OwnedDescriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  ~OwnedDescriptor() {
    if (fd_ >= 0) ::close(fd_);
  }
  int get() const { return fd_; }

 private:
  int fd_;
};

struct SocketName {
  sockaddr_storage bytes{};
  socklen_t size = sizeof bytes;
  sockaddr* get() { return reinterpret_cast<sockaddr*>(&bytes); }
};

int Milliseconds(std::uint64_t nanos) {
  return static_cast<int>(
      std::min<std::uint64_t>(nanos / 1'000'000 + (nanos > 0 ? 1 : 0), INT32_MAX));
}

// Sets a socket option and ignores errors. The options are not essential, and some socket types do
// not support them.
void TryOption(int fd, int level, int option, int value) {
  static_cast<void>(::setsockopt(fd, level, option, &value, sizeof value));
}

Result<std::vector<SocketName>> Resolve(const Address& address) {
  std::vector<SocketName> names;
  if (!address.path.empty()) {
    sockaddr_un local{.sun_family = AF_UNIX};
    if (address.path.size() >= sizeof local.sun_path) {
      return Error(Code::kInvalidArgument,
                   address.path + ": the socket path is too long: the limit is 107 bytes");
    }
    address.path.copy(local.sun_path, address.path.size());
    names.emplace_back().size = sizeof local;
    std::memcpy(&names.back().bytes, &local, sizeof local);
    return names;
  }
  const addrinfo hints{.ai_flags = AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  const int error =
      ::getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &found);
  if (error != 0) return Error(Code::kIoError, address.host + ": " + ::gai_strerror(error));
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    names.emplace_back().size = one->ai_addrlen;
    std::memcpy(&names.back().bytes, one->ai_addr, one->ai_addrlen);
  }
  ::freeaddrinfo(found);
  return names;
}

Address NumericAddress(SocketName& name) {
  char host[NI_MAXHOST];
  char port[NI_MAXSERV];
  if (name.bytes.ss_family == AF_UNIX ||
      ::getnameinfo(name.get(), name.size, host, sizeof host, port, sizeof port,
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
    return {"local"};
  }
  return {host, static_cast<std::uint16_t>(std::stoi(port))};
}

// Returns the local or the remote address of a socket, depending on whether `ask` is getsockname or
// getpeername.
Address AddressOf(int fd, int (*ask)(int, sockaddr*, socklen_t*)) {
  SocketName name;
  return ask(fd, name.get(), &name.size) == 0 ? NumericAddress(name) : Address{"local"};
}

OwnedDescriptor SocketFor(const SocketName& name) {
  return OwnedDescriptor(
      ::socket(name.bytes.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

// Connects with a timeout of `nanos`. Returns 0 on success, and otherwise an errno value.
int ConnectWithin(int fd, SocketName& name, std::uint64_t nanos) {
  if (fd >= 0 && ::connect(fd, name.get(), name.size) == 0) return 0;
  if (errno != EINPROGRESS) return errno;
  pollfd done{.fd = fd, .events = POLLOUT};
  if (TEMP_FAILURE_RETRY(::poll(&done, 1, Milliseconds(nanos))) != 1) return ETIMEDOUT;
  int error = 0;
  socklen_t size = sizeof error;
  return ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

// Removes a Unix socket file that a killed process has left behind. A socket that is still in use,
// or any other kind of file, is left alone.
void RemoveIfStale(const std::string& path, SocketName& name) {
  struct stat info {};
  if (::lstat(path.c_str(), &info) == 0 && S_ISSOCK(info.st_mode) &&
      ConnectWithin(SocketFor(name).get(), name, 0) == ECONNREFUSED) {
    ::unlink(path.c_str());
  }
}

class PosixStream final : public Stream {
 public:
  explicit PosixStream(OwnedDescriptor fd) : fd_(std::move(fd)) {
    TryOption(fd_.get(), IPPROTO_TCP, TCP_NODELAY, 1);
    TryOption(fd_.get(), SOL_SOCKET, SO_KEEPALIVE, 1);
    TryOption(fd_.get(), IPPROTO_TCP, TCP_KEEPIDLE, kKeepAliveSeconds);
  }

  Result<std::size_t> Read(std::span<char> out) override {
    const ssize_t got = ::recv(fd_.get(), out.data(), out.size(), 0);
    if (got == 0) return Error(Code::kShutDown, "the peer has closed the connection");
    return Moved("receiving", got);
  }
  Result<std::size_t> Write(std::string_view bytes) override {
    return Moved("sending", ::send(fd_.get(), bytes.data(), bytes.size(), send_flags_));
  }
  void EndWriting() override { ::shutdown(fd_.get(), SHUT_WR); }
  void LimitUnsent(std::size_t bytes) override {
    TryOption(fd_.get(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, static_cast<int>(bytes));
    // The kernel checks the limit only when it starts a new segment, and MSG_EOR keeps it from
    // filling up the last one. That matters only if the limit is not larger than a segment.
    constexpr std::size_t kSegmentBytesMax = 64u << 10;
    send_flags_ = bytes <= kSegmentBytesMax ? MSG_NOSIGNAL | MSG_EOR : MSG_NOSIGNAL;
  }
  std::uint64_t UnacknowledgedBytes() override { return SendQueueBytes().value_or(0); }
  std::optional<std::uint64_t> SilentNanos() override {
    if (const std::optional<tcp_info> info = TcpInfo()) {
      if (info->tcpi_state == TCP_CLOSE) return std::nullopt;
      return std::uint64_t{1'000'000} *
             std::min(info->tcpi_last_ack_recv, info->tcpi_last_data_recv);
    }
    // The peer of a Unix socket can always be reached. Like a peer that resets a TCP connection, it
    // leaves an error if it discards bytes.
    pollfd state{.fd = fd_.get()};
    if (::poll(&state, 1, 0) < 0 || (state.revents & POLLERR) != 0) return std::nullopt;
    return 0;
  }
  void ProbeEverySecond(bool on) override {
    // Frequent probes must not make a short outage break the connection.
    constexpr int kProbesMax = 127, kLinuxProbes = 9, kLinuxIntervalSeconds = 75;
    TryOption(fd_.get(), IPPROTO_TCP, TCP_KEEPCNT, on ? kProbesMax : kLinuxProbes);
    TryOption(fd_.get(), IPPROTO_TCP, TCP_KEEPINTVL, on ? 1 : kLinuxIntervalSeconds);
    TryOption(fd_.get(), IPPROTO_TCP, TCP_KEEPIDLE, on ? 1 : kKeepAliveSeconds);
    constexpr int kUnansweredMsMax = 3000;
    if (!TcpInfo()) TryOption(fd_.get(), IPPROTO_TCP, TCP_USER_TIMEOUT, on ? kUnansweredMsMax : 0);
  }
  int descriptor() const override { return fd_.get(); }
  std::string peer() const override { return AddressOf(fd_.get(), ::getpeername).ToString(); }
  std::string local() const override { return AddressOf(fd_.get(), ::getsockname).ToString(); }

 private:
  std::optional<std::uint64_t> SendQueueBytes() const {
    int bytes = 0;
    if (::ioctl(fd_.get(), SIOCOUTQ, &bytes) != 0) return std::nullopt;
    return bytes;
  }
  // Returns nullopt unless the system reports TCP's acknowledgements. gVisor refuses SIOCOUTQ, and
  // accepts TCP_INFO without filling in its times.
  std::optional<tcp_info> TcpInfo() const {
    tcp_info info{};
    socklen_t size = sizeof info;
    if (!SendQueueBytes() || ::getsockopt(fd_.get(), IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
      return std::nullopt;
    return info;
  }
  static Result<std::size_t> Moved(const char* what, ssize_t bytes) {
    if (bytes >= 0) return static_cast<std::size_t>(bytes);
    if (errno == EAGAIN || errno == EINTR) return std::size_t{0};
    return PosixError(what, errno);
  }

  const OwnedDescriptor fd_;
  int send_flags_ = MSG_NOSIGNAL;
};

class PosixListener final : public Listener {
 public:
  PosixListener(OwnedDescriptor fd, const Address& asked)
      : fd_(std::move(fd)),
        address_(asked.path.empty() ? AddressOf(fd_.get(), ::getsockname) : asked) {}
  ~PosixListener() override {
    if (!address_.path.empty()) ::unlink(address_.path.c_str());
  }

  Result<std::unique_ptr<Stream>> Accept() override {
    OwnedDescriptor fd(::accept4(fd_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (fd.get() >= 0) return std::unique_ptr<Stream>(new PosixStream(std::move(fd)));
    // For these errors, either no connection is pending or only the new connection has failed. The
    // listener is still usable.
    for (const int transient :
         {EAGAIN, EINTR, ECONNABORTED, ENETDOWN, EPROTO, ENOPROTOOPT, EHOSTDOWN, ENONET,
          EHOSTUNREACH, EOPNOTSUPP, ENETUNREACH, ETIMEDOUT}) {
      if (errno == transient) return std::unique_ptr<Stream>();
    }
    return PosixError("accepting a connection", errno);
  }
  int descriptor() const override { return fd_.get(); }
  const Address& address() const override { return address_; }

 private:
  const OwnedDescriptor fd_;
  const Address address_;
};

// Calls epoll_pwait2. The release's tarball is built with a glibc that has no function for it.
int EpollWaitExactly(int epoll, epoll_event* events, int events_max, const timespec& timeout) {
#if __GLIBC_PREREQ(2, 35)
  return ::epoll_pwait2(epoll, events, events_max, &timeout, nullptr);
#else
  constexpr long kEpollPwait2 = 441;  // the same on x86-64 and ARM64
  return static_cast<int>(
      ::syscall(kEpollPwait2, epoll, events, events_max, &timeout, nullptr, std::size_t{0}));
#endif
}

class Epoll final : public Poller {
 public:
  Status Open() {
    // Register the eventfd that Wake writes to, in edge-triggered mode. Every write to the eventfd
    // then causes a wake-up, so we never have to read the eventfd to reset its counter.
    epoll_event event{.events = EPOLLIN | EPOLLET, .data = {.u64 = kWakeTag}};
    if (epoll_.get() < 0 || wake_.get() < 0 ||
        ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, wake_.get(), &event) != 0) {
      return PosixError("creating an epoll instance", errno);
    }
    return OkStatus();
  }

  Status Watch(int descriptor, std::uint64_t tag, Interest interest) override {
    epoll_event event{.data = {.u64 = tag}};
    if (interest.read) event.events |= EPOLLIN;
    if (interest.write) event.events |= EPOLLOUT;
    const auto control = [&](int op) {
      return ::epoll_ctl(epoll_.get(), op, descriptor, &event) == 0;
    };
    // If the caller wants neither read nor write events, remove the descriptor from epoll. epoll
    // always reports hang-ups, so a closed connection would otherwise wake every call to Wait.
    const bool done = event.events == 0 ? control(EPOLL_CTL_DEL) || errno == ENOENT
                                        : control(EPOLL_CTL_MOD) || control(EPOLL_CTL_ADD);
    return done ? OkStatus() : PosixError("watching a socket", errno);
  }

  std::span<const Ready> Wait(std::uint64_t nanos) override {
    std::array<epoll_event, kEventsMax> events;
    int count = -1;
    // Timeouts below a millisecond need epoll_pwait2, which is available since Linux 5.11. On older
    // kernels, the code falls back to epoll_wait and waits a full millisecond.
    if (nanos > 0 && nanos < 1'000'000) {
      const timespec exactly{.tv_nsec = static_cast<long>(nanos)};
      count = EpollWaitExactly(epoll_.get(), events.data(), kEventsMax, exactly);
    }
    if (count < 0)
      count = ::epoll_wait(epoll_.get(), events.data(), kEventsMax, Milliseconds(nanos));
    CHECK(count >= 0 || errno == EINTR);
    ready_.clear();
    for (const epoll_event& event : std::span(events).first(std::max(count, 0))) {
      if (event.data.u64 != kWakeTag) ready_.push_back({event.data.u64, event.events != EPOLLOUT});
    }
    MutexLock lock(mu_);
    woken_ = false;
    return ready_;
  }

  void AwaitWake(std::uint64_t nanos) override {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::nanoseconds(nanos);
    MutexLock lock(mu_);
    awaits_wake_ = true;
    if (!woken_) wakeup_.WaitUntil(mu_, deadline);
    awaits_wake_ = woken_ = false;
  }

  void Wake() override {
    bool awaited = false;
    {
      MutexLock lock(mu_);
      woken_ = true;
      awaited = awaits_wake_;
    }
    if (awaited) {
      wakeup_.NotifyAll();
    } else {
      ::eventfd_write(wake_.get(), 1);
    }
  }

 private:
  // The maximum number of events that one call to Wait returns. The limit is small so that the
  // server replies to the first few clients early. Those clients can then continue while the server
  // reads the requests of other clients.
  static constexpr int kEventsMax = 16;
  static constexpr std::uint64_t kWakeTag = UINT64_MAX;

  const OwnedDescriptor epoll_{::epoll_create1(EPOLL_CLOEXEC)};
  const OwnedDescriptor wake_{::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
  std::vector<Ready> ready_;

  Mutex mu_;
  CondVar wakeup_;
  bool awaits_wake_ GUARDED_BY(mu_) = false;  // true during AwaitWake
  bool woken_ GUARDED_BY(mu_) = false;        // true if Wake was called since the last wait ended
};

struct PosixThread final : Thread {
  void Detach() override { thread.detach(); }

  std::jthread thread;
};

class RealNetwork final : public Network {
 public:
  Result<std::unique_ptr<Listener>> Listen(const Address& address) override {
    ASSIGN_OR_RETURN(std::vector<SocketName> names, Resolve(address));
    SocketName& name = names.front();
    if (!address.path.empty()) RemoveIfStale(address.path, name);
    OwnedDescriptor fd = SocketFor(name);
    if (fd.get() >= 0) {
      TryOption(fd.get(), SOL_SOCKET, SO_REUSEADDR, 1);
      TryOption(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, 1);
    }
    if (fd.get() >= 0 && ::bind(fd.get(), name.get(), name.size) == 0 &&
        (address.path.empty() || address.mode == 0 ||
         ::chmod(address.path.c_str(), address.mode) == 0) &&
        ::listen(fd.get(), kBacklog) == 0) {
      return std::unique_ptr<Listener>(new PosixListener(std::move(fd), address));
    }
    const int number = errno;
    const Error error = PosixError("listening on " + address.ToString(), number);
    if (number == EADDRINUSE) return Error(Code::kBusy, error.message());
    const bool lacking = number == EADDRNOTAVAIL || number == EAFNOSUPPORT;
    return lacking ? Error(Code::kNotSupported, error.message()) : error;
  }

  Result<std::unique_ptr<Stream>> Connect(const Address& address, std::uint64_t nanos) override {
    ASSIGN_OR_RETURN(std::vector<SocketName> names, Resolve(address));
    int error = 0;
    for (SocketName& name : names) {
      OwnedDescriptor fd = SocketFor(name);
      error = ConnectWithin(fd.get(), name, nanos);
      if (error == 0) return std::unique_ptr<Stream>(new PosixStream(std::move(fd)));
    }
    return PosixError("connecting to " + address.ToString(), error);
  }

  Result<std::vector<std::string>> LookUp(const std::string& host) override {
    ASSIGN_OR_RETURN(std::vector<SocketName> names, Resolve({host}));
    std::vector<std::string> hosts;
    hosts.reserve(names.size());
    for (SocketName& name : names) hosts.push_back(NumericAddress(name).host);
    return hosts;
  }

  Result<std::unique_ptr<Poller>> NewPoller() override {
    auto poller = std::make_unique<Epoll>();
    RETURN_IF_ERROR(poller->Open());
    return std::unique_ptr<Poller>(std::move(poller));
  }

  Result<std::unique_ptr<Thread>> Start(const char* name, std::function<void()> body) override {
    auto started = std::make_unique<PosixThread>();
    try {
      started->thread = std::jthread([name, run = std::move(body)] {
        ::pthread_setname_np(::pthread_self(), name);
        run();
      });
    } catch (const std::system_error& error) {
      return PosixError("starting a thread", error.code().value());
    }
    return std::unique_ptr<Thread>(std::move(started));
  }

  void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { cv.Wait(mu); }
  Clock& clock() override { return SystemClock(); }
};

}  // namespace

Network& PosixNetwork() {
  static auto* const kNetwork = new RealNetwork();
  return *kNetwork;
}

}  // namespace beachdb::net
