#include "sim/sim_lan.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "sim/sim_lan_socket.h"

namespace beachdb {
namespace {

class LanThread final : public net::Thread {
 public:
  LanThread(SimScheduler& scheduler, SimScheduler::ThreadId id) : scheduler_(scheduler), id_(id) {}
  ~LanThread() override {
    if (!detached_) scheduler_.Join(id_);
  }
  void Detach() override { detached_ = true; }

 private:
  SimScheduler& scheduler_;
  const SimScheduler::ThreadId id_;
  bool detached_ = false;
};

std::uint64_t DeadlineAfter(SimScheduler& scheduler, std::uint64_t nanos) {
  const std::uint64_t now = scheduler.Now();
  return now + std::min(nanos, UINT64_MAX - now);
}

}  // namespace

class SimLan::LanStream final : public net::Stream {
 public:
  explicit LanStream(std::shared_ptr<Socket> socket) : socket_(std::move(socket)) {}
  ~LanStream() override { socket_->Release(); }

  Result<std::size_t> Read(std::span<char> out) override {
    SimScheduler::Yield();
    return socket_->Read(out);
  }
  Result<std::size_t> Write(std::string_view bytes) override {
    SimScheduler::Yield();
    return socket_->Write(bytes);
  }
  void EndWriting() override { socket_->EndWriting(); }
  void LimitUnsent(std::size_t bytes) override { socket_->LimitUnsent(bytes); }
  std::uint64_t UnacknowledgedBytes() override { return socket_->UnacknowledgedBytes(); }
  std::optional<std::uint64_t> SilentNanos() override { return socket_->SilentNanos(); }
  void ProbeEverySecond(bool on) override { socket_->ProbeEverySecond(on); }
  int descriptor() const override { return socket_->descriptor(); }
  std::string peer() const override { return "sim:" + std::to_string(descriptor()); }
  std::string local() const override { return "sim:0"; }

 private:
  const std::shared_ptr<Socket> socket_;
};

class SimLan::LanListener final : public net::Listener {
 public:
  LanListener(std::shared_ptr<Socket> socket, net::Address address)
      : socket_(std::move(socket)), address_(std::move(address)) {}
  ~LanListener() override { socket_->Release(); }

  Result<std::unique_ptr<net::Stream>> Accept() override {
    std::shared_ptr<Socket> connection = socket_->Accept();
    if (connection == nullptr) return std::unique_ptr<net::Stream>();
    return std::unique_ptr<net::Stream>(std::make_unique<LanStream>(std::move(connection)));
  }
  int descriptor() const override { return socket_->descriptor(); }
  const net::Address& address() const override { return address_; }

 private:
  const std::shared_ptr<Socket> socket_;
  const net::Address address_;
};

class SimLan::LanPoller final : public net::Poller {
 public:
  explicit LanPoller(SimLan& lan) : lan_(lan) {}

  Status Watch(int descriptor, std::uint64_t tag, net::Interest interest) override {
    const auto socket = lan_.sockets_.find(descriptor);
    if (socket == lan_.sockets_.end()) return Error(Code::kIoError, "bad file descriptor");
    auto found = std::find_if(watched_.begin(), watched_.end(),
                              [&](const Watched& one) { return one.socket == socket->second; });
    if (found == watched_.end()) {
      found = watched_.insert(found, {socket->second, std::make_shared<Socket::Watch>()});
      socket->second->AddWatch(found->watch);
    }
    *found->watch = {wake_at_, tag, interest};
    return OkStatus();
  }
  std::span<const Ready> Wait(std::uint64_t nanos) override {
    const std::uint64_t next_arrival = FindReady();
    *wake_at_ = woken_ || !ready_.empty()
                    ? 0
                    : std::min(next_arrival, DeadlineAfter(lan_.scheduler_, nanos));
    lan_.scheduler_.SleepUntilVariable(*wake_at_);
    woken_ = false;
    FindReady();
    return ready_;
  }
  void Wake() override {
    woken_ = true;
    *wake_at_ = 0;
  }

 private:
  struct Watched {
    std::shared_ptr<Socket> socket;
    std::shared_ptr<Socket::Watch> watch;
  };

  // Fills `ready_`, and returns the next time at which a packet arrives or a write can continue.
  std::uint64_t FindReady() {
    std::uint64_t next_event = Socket::kNever;
    bool any_released = false;
    ready_.clear();
    for (const Watched& one : watched_) {
      Socket& socket = *one.socket;
      if (IsReleased(socket)) {
        any_released = true;
        continue;
      }
      const Socket::Watch& watch = *one.watch;
      next_event = std::min(next_event, socket.Deliver());
      if (watch.interest.write) next_event = std::min(next_event, socket.EndOfUnsentLimit());
      const bool readable = watch.interest.read && socket.readable();
      if (readable || (watch.interest.write && socket.writable()))
        ready_.push_back({watch.tag, readable});
    }
    if (any_released)
      std::erase_if(watched_, [this](const Watched& one) { return IsReleased(*one.socket); });
    return next_event;
  }
  bool IsReleased(const Socket& socket) const {
    return socket.closed() && !lan_.sockets_.contains(socket.descriptor());
  }

  SimLan& lan_;
  const std::shared_ptr<std::uint64_t> wake_at_ = std::make_shared<std::uint64_t>();
  std::vector<Watched> watched_;
  std::vector<Ready> ready_;
  bool woken_ = false;
};

// ---- hosts --------------------------------------------------------------------------------------

void SimLan::Host::SetState(HostState state) {
  for (const auto& [descriptor, socket] : lan_.sockets_) socket->CatchUp();
  state_ = state;
  if (state != HostState::kUp) ++crashes_;
  // This iterates over a copy, because closing a listener releases the sockets in its backlog.
  for (const auto& [descriptor, socket] : std::map(lan_.sockets_)) {
    if (state == HostState::kUp) {
      socket->NoticeClosedPeer();
    } else if (socket->IsOn(*this)) {
      socket->Close();
    }
  }
}

Result<std::unique_ptr<net::Listener>> SimLan::Host::Listen(const net::Address& address) {
  if (state_ != HostState::kUp) return Error(Code::kIoError, "the host is down");
  if (address.port == 0) return Error(Code::kInvalidArgument, "a SimLan needs a fixed TCP port");
  Port& port = lan_.ports_[address.port];
  if (port.listener != nullptr && !port.listener->closed())
    return Error(Code::kBusy, "address in use");
  port = {this, lan_.NewSocket(*this)};
  return std::unique_ptr<net::Listener>(std::make_unique<LanListener>(port.listener, address));
}

Result<std::unique_ptr<net::Stream>> SimLan::Host::Connect(const net::Address& address,
                                                           std::uint64_t nanos) {
  const Port& port = lan_.ports_[address.port];
  if (port.host == nullptr) return Error(Code::kIoError, "connection refused");
  const auto has_crashed = [this, before = crashes_] {
    return state_ != HostState::kUp || crashes_ != before;
  };
  const auto is_reachable = [&] {
    return port.host->state_ != HostState::kPoweredOff && lan_.Passes(*this, *port.host) &&
           lan_.Passes(*port.host, *this);
  };
  SimScheduler& scheduler = lan_.scheduler_;
  const std::uint64_t deadline = DeadlineAfter(scheduler, nanos);
  scheduler.SleepUntil(
      DeadlineAfter(scheduler, std::min(nanos, lan_.DrawDelay(*this, *port.host))));
  scheduler.SleepUntil(deadline, [&] { return has_crashed() || is_reachable(); });
  if (has_crashed()) return Error(Code::kIoError, "the host is down");
  if (!is_reachable()) return Error(Code::kIoError, "connection timed out");
  if (port.listener->closed()) return Error(Code::kIoError, "connection refused");

  std::shared_ptr<Socket> near = lan_.NewSocket(*this);
  std::shared_ptr<Socket> far = lan_.NewSocket(*port.host);
  near->SetPeer(far);
  far->SetPeer(near);
  port.listener->Enqueue(std::move(far));
  return std::unique_ptr<net::Stream>(std::make_unique<LanStream>(std::move(near)));
}

Result<std::unique_ptr<net::Poller>> SimLan::Host::NewPoller() {
  return std::unique_ptr<net::Poller>(std::make_unique<LanPoller>(lan_));
}

Result<std::unique_ptr<net::Thread>> SimLan::Host::Start(const char* name,
                                                         std::function<void()> body) {
  const SimScheduler::ThreadId id = lan_.scheduler_.Spawn(
      std::string(name) + " on host " + std::to_string(number_), std::move(body));
  return std::unique_ptr<net::Thread>(std::make_unique<LanThread>(lan_.scheduler_, id));
}

// ---- the network --------------------------------------------------------------------------------

SimLan::Host& SimLan::AddHost(Clock& clock) {
  return hosts_.emplace_back(*this, clock, static_cast<int>(hosts_.size()));
}

void SimLan::Block(const Host& from, const Host& to) {
  for (const auto& [descriptor, socket] : sockets_) socket->CatchUp();
  blocked_.emplace(from.number_, to.number_);
}

void SimLan::UnblockAll() {
  for (const auto& [descriptor, socket] : sockets_) socket->CatchUp();
  blocked_.clear();
  for (const auto& [descriptor, socket] : sockets_) socket->WakePollers();
}

void SimLan::Shape(const Host& from, const Host& to, const LinkShape& shape) {
  LinkOf(from, to).shape = shape;
  for (const auto& [descriptor, socket] : sockets_) {
    if (socket->Joins(from, to)) socket->WakePollers();  // A larger buffer makes it writable.
  }
}

void SimLan::Reset(const Host& one, const Host& other) {
  for (const auto& [descriptor, socket] : sockets_) socket->CatchUp();
  for (const auto& [descriptor, socket] : sockets_) {
    if (socket->Joins(one, other) || socket->Joins(other, one)) socket->Break();
  }
}

std::shared_ptr<SimLan::Socket> SimLan::NewSocket(Host& host) {
  ++last_descriptor_;
  return sockets_[last_descriptor_] = std::make_shared<Socket>(*this, host, last_descriptor_);
}

bool SimLan::Passes(const Host& from, const Host& to) const {
  return blocked_.empty() || !blocked_.contains({from.number_, to.number_});
}

std::uint64_t SimLan::DrawDelay(const Host& from, const Host& to) {
  return LinkOf(from, to).shape.delay_nanos +
         random_.Uniform(from.delay_nanos_ + to.delay_nanos_ + 1);
}

std::size_t SimLan::SomeOf(std::size_t bytes) {
  return bytes > 1 && random_.OneIn(16) ? 1 + random_.Uniform(bytes) : bytes;
}

}  // namespace beachdb
