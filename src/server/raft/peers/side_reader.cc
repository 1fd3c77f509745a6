#include "peers/side_reader.h"

#include <cstdint>
#include <map>
#include <string_view>

#include "base/try.h"

namespace beachdb::cluster::peers {
namespace {

class SideMessages final : public MessageHandler {
 public:
  SideMessages(Link& link, FlowHandler& flows, std::size_t reader)
      : link_(link), flows_(flows), reader_(reader) {}

  void OnMessage(NodeId /*from*/, std::string_view message) override {
    if (!flows_.TakeMessage(reader_, link_.peer(), message))
      link_.Close(Error(Code::kCorruption, "the peer has sent an unexpected message"));
  }

 private:
  Link& link_;
  FlowHandler& flows_;
  const std::size_t reader_;
};

}  // namespace

void Side::Read(FlowHandler& flows, std::size_t reader) {
  MutexLock lock(read_mu_);
  is_reading_ = true;
  SideMessages messages(*link_, flows, reader);
  link_->Deliver(messages);  // The handshake may have read some already.
  if (link_->Receive(messages)) has_heard_ = true;
  flows.EndRead(reader);
  is_reading_ = false;
}

void Side::Retire() {
  link_->Close(Error(Code::kShutDown, "the link is no longer used"));
  MutexLock lock(read_mu_);
}

SideReader::~SideReader() {
  stopping_ = true;
  if (poller_ != nullptr) poller_->Wake();
  thread_.reset();
}

Status SideReader::Start(net::Network& network) {
  ASSIGN_OR_RETURN(poller_, network.NewPoller());
  ASSIGN_OR_RETURN(thread_, network.Start("beachd-frames", [this] { Run(); }));
  return OkStatus();
}

void SideReader::Add(std::shared_ptr<Side> side) {
  side->link().SetPoller(poller_);
  MutexLock lock(mu_);
  added_.push_back(std::move(side));
  poller_->Wake();
}

std::vector<std::shared_ptr<Side>> SideReader::TakeAdded() {
  MutexLock lock(mu_);
  return std::exchange(added_, {});
}

void SideReader::Run() {
  constexpr std::uint64_t kHourNanos = 3'600'000'000'000;
  std::map<std::uint64_t, std::shared_ptr<Side>> sides;  // by tag
  while (!stopping_) {
    for (const std::shared_ptr<Side>& side : TakeAdded()) {
      sides[side->link().options().tag] = side;
      side->Read(flows_, number_);
    }
    const std::size_t closed = std::erase_if(sides, [this](const auto& entry) {
      Link& link = entry.second->link();
      const bool was_closed = !link.is_open();  // The poller then forgets it in the next line.
      if (link.needs_poller()) link.FlushAndWatch(*poller_);
      return was_closed;
    });
    if (closed > 0) keeper_.Wake();
    for (const net::Poller::Ready& ready : poller_->Wait(kHourNanos)) {
      const auto side = sides.find(ready.tag);
      if (ready.readable && side != sides.end()) side->second->Read(flows_, number_);
    }
  }
}

}  // namespace beachdb::cluster::peers
