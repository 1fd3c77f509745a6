#include "tests/cluster/simulated/auto_cluster.h"

#include <cstddef>
#include <string_view>

#include <fmt/format.h>

#include "base/try.h"
#include "reports/cluster_diagnosis.h"

namespace beachdb::cluster_test {
namespace {

constexpr std::uint16_t kSharedPeerPort = 16379;
constexpr const char* kNameOfAll = "all.test";

std::string NameOfMachine(int i) { return fmt::format("db{}.test", i); }

// A SimLan tells listeners apart only by their ports.
net::Address LanAddressOf(int i) {
  return {"127.0.0.1", static_cast<std::uint16_t>(SimCluster::Port(i) + 10'000)};
}

class SharedPortListener final : public net::Listener {
 public:
  explicit SharedPortListener(std::unique_ptr<net::Listener> lan) : lan_(std::move(lan)) {}

  Result<std::unique_ptr<net::Stream>> Accept() override { return lan_->Accept(); }
  int descriptor() const override { return lan_->descriptor(); }
  const net::Address& address() const override { return address_; }

 private:
  const std::unique_ptr<net::Listener> lan_;
  const net::Address address_{"127.0.0.1", kSharedPeerPort};
};

}  // namespace

// One machine's view of the network, with names and IP addresses.
class AutoCluster::Resolver final : public net::Network {
 public:
  Resolver(AutoCluster& fixture, int i)
      : fixture_(fixture), i_(i), lan_(fixture.machine(i).network()) {}

  Result<std::unique_ptr<net::Listener>> Listen(const net::Address& address) override {
    if (address.port != kSharedPeerPort) return lan_.Listen(address);
    ASSIGN_OR_RETURN(auto listener, lan_.Listen(LanAddressOf(i_)));
    return std::unique_ptr<net::Listener>(
        std::make_unique<SharedPortListener>(std::move(listener)));
  }
  Result<std::unique_ptr<net::Stream>> Connect(const net::Address& address,
                                               std::uint64_t nanos) override {
    const std::vector<int> machines = fixture_.MachinesAt(i_, address.host);
    if (machines.empty()) {
      if (!address.IsNumeric()) return UnknownName();
      clock().SleepNanos(nanos);
    } else {
      auto stream = lan_.Connect(LanAddressOf(machines.front()), nanos);
      // A machine that has given up its IP address meanwhile no longer answers at that address.
      if (!address.IsNumeric() || fixture_.MachinesAt(i_, address.host) == machines) return stream;
    }
    return Error(Code::kIoError, "connection timed out");
  }
  Result<std::vector<std::string>> LookUp(const std::string& host) override {
    std::vector<std::string> ips;
    for (const int found : fixture_.MachinesAt(i_, host))
      ips.push_back(fixture_.ips_[static_cast<std::size_t>(found)]);
    if (ips.empty()) return UnknownName();
    return ips;
  }
  Result<std::unique_ptr<net::Poller>> NewPoller() override { return lan_.NewPoller(); }
  Result<std::unique_ptr<net::Thread>> Start(const char* name,
                                             std::function<void()> body) override {
    return lan_.Start(name, std::move(body));
  }
  void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { lan_.Wait(mu, cv); }
  Clock& clock() override { return lan_.clock(); }

 private:
  static Error UnknownName() { return {Code::kIoError, "the name is not known"}; }

  AutoCluster& fixture_;
  const int i_;
  net::Network& lan_;
};

AutoCluster::AutoCluster(std::uint64_t seed) : SimCluster(seed) {}

AutoCluster::~AutoCluster() = default;

std::vector<int> AutoCluster::MachinesAt(int asker, const std::string& host) const {
  std::vector<int> machines;
  for (int i = 0; i < size(); ++i) {
    const bool is_named =
        (host == kNameOfAll || host == NameOfMachine(i)) && !hidden_.contains({asker, i});
    if (is_named || host == ips_[static_cast<std::size_t>(i)]) machines.push_back(i);
  }
  return machines;
}

void AutoCluster::Configure() {
  std::string names;
  for (int i = 0; i < size(); ++i) names += NameOfMachine(i) + " ";
  for (int i = 0; i < size(); ++i) {
    service::Settings& own = node(i).settings;
    own.cluster_peers = naming_ == Naming::kListOfNames ? names : kNameOfAll;
    own.advertise_host =
        naming_ == Naming::kBareIps ? ips_[static_cast<std::size_t>(i)] : NameOfMachine(i);
  }
}

void AutoCluster::AddMachines(int count, Naming naming) {
  naming_ = naming;
  for (; count > 0; --count) {
    ips_.push_back(fmt::format("10.0.0.{}", ++last_ip_));
    const int i = AddNode();
    SimNode& added = node(i);
    added.settings.cluster = service::kClusterAuto;
    added.settings.auto_rejoin = 1;
    added.settings.peer_port = kSharedPeerPort;
    added.network = resolvers_.emplace_back(std::make_unique<Resolver>(*this, i)).get();
    added.may_fail = true;
    added.on_log = [this, i](std::string_view line) {
      if (line.find("started the new cluster") == std::string_view::npos) return;
      ForgetHistory();
      if (on_founded) on_founded(i);
    };
  }
  Configure();
}

void AutoCluster::StartAll() {
  for (int i = 0; i < size(); ++i) {
    if (!IsRunning(i)) Start(i);
  }
}

void AutoCluster::Seed(int i, const std::string& key) {
  node(i).settings.cluster = service::kClusterOff;
  Start(i);
  EXPECT_EQ(Ask(i, "SET " + key + " 1"), "OK");
  Crash(i);  // The key is only in the WAL.
  node(i).settings.cluster = service::kClusterAuto;
}

void AutoCluster::MoveToNewIp(int i) {
  ++last_ip_;
  ips_[static_cast<std::size_t>(i)] = fmt::format("10.0.{}.{}", last_ip_ / 256, last_ip_ % 256);
  Configure();
}

void AutoCluster::SwapIps(int i, int j) {
  if (i != j) ips_[static_cast<std::size_t>(i)].swap(ips_[static_cast<std::size_t>(j)]);
  Configure();
}

void AutoCluster::Hide(int i) {
  for (int asker = 0; asker < size(); ++asker) HideFrom(asker, i);
}

void AutoCluster::Supervise() {
  for (int i = 0; i < size(); ++i) {
    const SimNode& one = node(i);
    if (one.state == SimNode::State::kDown && one.error && one.error->code() == Code::kShutDown)
      StartInBackground(i);
  }
}

bool AutoCluster::IsSettled() {
  const cluster::ClusterId id = StatusOf(0).cluster;
  for (int i = 0; i < size(); ++i) {
    const ClusterStatus status = StatusOf(i);
    if (status.cluster != id || std::ssize(status.members) != size() ||
        !service::DiagnoseCluster(status).healthy || !IsRunning(i) || !ShardOf(i).log.ready())
      return false;
  }
  return true;
}

void AutoCluster::Settle() {
  WaitUntil("all machines are the voters of one healthy cluster", [this] {
    Supervise();
    return IsSettled();
  });
}

void AutoCluster::AwaitStatus(int i, const std::string& text) {
  WaitUntil(fmt::format("the status of node {} says: {}", i, text), [&] {
    Supervise();
    return testing::Value(service::DiagnoseCluster(StatusOf(i)).problems,
                          testing::Contains(HasSubstr(text)));
  });
}

void AutoCluster::AwaitFailure(int i) {
  WaitUntil(fmt::format("node {} has failed", i), [&] { return node(i).error.has_value(); });
  AwaitEnd(i);
  machine(i).Boot();
}

std::vector<std::string> AutoCluster::NamesIn(int i, const std::string& directory) {
  return *machine(i).disk().List(directory);
}

}  // namespace beachdb::cluster_test
