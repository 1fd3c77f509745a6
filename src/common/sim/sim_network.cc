#include "sim/sim_network.h"

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

namespace beachdb {
namespace {

constexpr std::size_t kPipeBytes = 64u << 10;

std::string EndpointOf(const net::Address& address) {
  return address.path + std::to_string(address.port);
}

class SimThread final : public net::Thread {
 public:
  SimThread(SimScheduler& scheduler, SimScheduler::ThreadId id) : scheduler_(scheduler), id_(id) {}
  ~SimThread() override { scheduler_.Join(id_); }

 private:
  SimScheduler& scheduler_;
  const SimScheduler::ThreadId id_;
};

}  // namespace

class SimNetwork::SimStream final : public net::Stream {
 public:
  // One direction of a connection.
  struct Pipe {
    std::string bytes;
    bool ended = false;   // the writer has closed its end
    bool broken = false;  // the connection was reset, so reads and writes fail
  };

  SimStream(SimNetwork& network, std::shared_ptr<Pipe> in, std::shared_ptr<Pipe> out)
      : network_(network),
        in_(std::move(in)),
        out_(std::move(out)),
        descriptor_(network.Register([this] {
          return net::Interest{!in_->bytes.empty() || in_->ended || in_->broken,
                               out_->bytes.size() < kPipeBytes || out_->broken};
        })) {}
  ~SimStream() override {
    // Like TCP, reset the connection if it is closed with unread bytes.
    if (!in_->bytes.empty()) out_->broken = true;
    in_->broken = out_->ended = true;
    network_.descriptors_.erase(descriptor_);
  }

  Result<std::size_t> Read(std::span<char> out) override {
    SimScheduler::Yield();
    if (in_->broken) return Error(Code::kIoError, "connection reset");
    if (in_->bytes.empty() && in_->ended) return Error(Code::kShutDown, "the peer has closed");
    const std::size_t got = network_.SomeOf(std::min(out.size(), in_->bytes.size()));
    in_->bytes.erase(0, in_->bytes.copy(out.data(), got));
    return got;
  }
  Result<std::size_t> Write(std::string_view bytes) override {
    SimScheduler::Yield();
    if (network_.break_one_in_ != 0 && network_.random_.OneIn(network_.break_one_in_)) {
      in_->broken = out_->broken = true;
    }
    if (out_->broken) return Error(Code::kIoError, "broken pipe");
    const std::size_t taken =
        network_.SomeOf(std::min(bytes.size(), kPipeBytes - out_->bytes.size()));
    out_->bytes += bytes.substr(0, taken);
    return taken;
  }
  void EndWriting() override { out_->ended = true; }
  std::uint64_t UnacknowledgedBytes() override { return 0; }  // A pipe has no delay.
  std::optional<std::uint64_t> SilentNanos() override {
    return in_->broken ? std::nullopt : std::optional<std::uint64_t>(0);
  }
  int descriptor() const override { return descriptor_; }
  std::string peer() const override { return "sim:" + std::to_string(descriptor_); }
  std::string local() const override { return "sim:0"; }

 private:
  SimNetwork& network_;
  const std::shared_ptr<Pipe> in_;
  const std::shared_ptr<Pipe> out_;
  const int descriptor_;
};

class SimNetwork::SimListener final : public net::Listener {
 public:
  SimListener(SimNetwork& network, net::Address address)
      : network_(network),
        address_(std::move(address)),
        descriptor_(network.Register([this] { return net::Interest{.read = !waiting_.empty()}; })) {
    if (address_.path.empty() && address_.port == 0) address_.port = 40'000 + descriptor_ % 20'000;
    network_.listeners_[EndpointOf(address_)] = this;
  }
  ~SimListener() override {
    network_.listeners_.erase(EndpointOf(address_));
    network_.descriptors_.erase(descriptor_);
  }

  std::unique_ptr<net::Stream> Knock() {
    const auto there = std::make_shared<SimStream::Pipe>();
    const auto back = std::make_shared<SimStream::Pipe>();
    waiting_.push_back(std::make_unique<SimStream>(network_, there, back));
    return std::make_unique<SimStream>(network_, back, there);
  }
  Result<std::unique_ptr<net::Stream>> Accept() override {
    if (waiting_.empty()) return std::unique_ptr<net::Stream>();
    if (network_.failing_accepts_ > 0) {
      --network_.failing_accepts_;
      return Error(Code::kIoError, "too many open files");
    }
    std::unique_ptr<net::Stream> first = std::move(waiting_.front());
    waiting_.pop_front();
    return first;
  }
  int descriptor() const override { return descriptor_; }
  const net::Address& address() const override { return address_; }

 private:
  SimNetwork& network_;
  net::Address address_;
  const int descriptor_;
  std::deque<std::unique_ptr<net::Stream>> waiting_;
};

class SimNetwork::SimPoller final : public net::Poller {
 public:
  explicit SimPoller(SimNetwork& network) : network_(network) {}

  Status Watch(int descriptor, std::uint64_t tag, net::Interest interest) override {
    watched_[descriptor] = {tag, interest};
    return OkStatus();
  }
  std::span<const Ready> Wait(std::uint64_t nanos) override {
    SimScheduler& scheduler = network_.world_.scheduler();
    scheduler.SleepUntil(scheduler.Now() + nanos, [this] { return woken_ || Look(); });
    woken_ = false;
    Look();
    return ready_;
  }
  void Wake() override { woken_ = true; }

 private:
  bool Look() {
    std::erase_if(watched_,
                  [this](const auto& one) { return !network_.descriptors_.contains(one.first); });
    ready_.clear();
    for (const auto& [descriptor, watch] : watched_) {
      const net::Interest is = network_.descriptors_[descriptor]();
      const bool readable = is.read && watch.second.read;
      if (readable || (is.write && watch.second.write)) ready_.push_back({watch.first, readable});
    }
    return !ready_.empty();
  }

  SimNetwork& network_;
  std::map<int, std::pair<std::uint64_t, net::Interest>> watched_;
  std::vector<Ready> ready_;
  bool woken_ = false;
};

int SimNetwork::Register(std::function<net::Interest()> ready) {
  descriptors_[++last_descriptor_] = std::move(ready);
  return last_descriptor_;
}

std::size_t SimNetwork::SomeOf(std::size_t bytes) {
  return bytes > 1 && random_.OneIn(4) ? 1 + random_.Uniform(bytes) : bytes;
}

Result<std::unique_ptr<net::Listener>> SimNetwork::Listen(const net::Address& address) {
  if (listeners_.contains(EndpointOf(address))) return Error(Code::kBusy, "address in use");
  return std::unique_ptr<net::Listener>(new SimListener(*this, address));
}

Result<std::unique_ptr<net::Stream>> SimNetwork::Connect(const net::Address& address,
                                                         std::uint64_t /*nanos*/) {
  const auto listener = listeners_.find(EndpointOf(address));
  if (listener == listeners_.end()) return Error(Code::kIoError, "connection refused");
  return listener->second->Knock();
}

Result<std::unique_ptr<net::Poller>> SimNetwork::NewPoller() {
  return std::unique_ptr<net::Poller>(new SimPoller(*this));
}

Result<std::unique_ptr<net::Thread>> SimNetwork::Start(const char* name,
                                                       std::function<void()> body) {
  SimScheduler& scheduler = world_.scheduler();
  return std::unique_ptr<net::Thread>(
      new SimThread(scheduler, scheduler.Spawn(name, std::move(body))));
}

}  // namespace beachdb
