// One end of a connection in a SimLan, or a listening socket. Only sim_lan.cc uses this class.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/sim_lan.h"

namespace beachdb {

class SimLan::Socket {
 public:
  static constexpr std::uint64_t kNever = UINT64_MAX;

  // One poller's interest in this socket.
  struct Watch {
    std::shared_ptr<std::uint64_t> wake_at;  // the time at which the poller's wait ends
    std::uint64_t tag = 0;
    net::Interest interest = {};
  };

  Socket(SimLan& lan, Host& host, int descriptor)
      : lan_(lan), host_(host), descriptor_(descriptor), heard_at_(lan.scheduler_.Now()) {}

  int descriptor() const { return descriptor_; }
  bool closed() const { return closed_; }
  bool IsOn(const Host& host) const { return &host_ == &host; }
  bool Joins(const Host& one, const Host& other) const {
    return peer_ != nullptr && IsOn(one) && peer_->IsOn(other);
  }
  void SetPeer(std::shared_ptr<Socket> peer) {
    peer_ = std::move(peer);
    link_ = &lan_.LinkOf(host_, peer_->host_);
  }
  void AddWatch(std::shared_ptr<Watch> watch) { watches_.push_back(std::move(watch)); }

  // These methods are for a listening socket.
  void Enqueue(std::shared_ptr<Socket> connection) {
    backlog_.push_back(std::move(connection));
    WakePollers();
  }
  std::shared_ptr<Socket> Accept() {
    if (backlog_.empty()) return nullptr;
    std::shared_ptr<Socket> first = std::move(backlog_.front());
    backlog_.erase(backlog_.begin());
    return first;
  }

  Result<std::size_t> Read(std::span<char> out) {
    Deliver();
    if (reset_) return Error(Code::kIoError, "connection reset");
    if (arrived_ == 0 && ended_) return Error(Code::kShutDown, "the peer has closed");
    const bool was_full = inbound_.size() >= peer_->link_->shape.buffer_bytes;
    const std::size_t got = lan_.SomeOf(std::min(out.size(), arrived_));
    inbound_.erase(0, inbound_.copy(out.data(), got));
    arrived_ -= got;
    if (was_full) peer_->WakePollers();
    return got;
  }
  Result<std::size_t> Write(std::string_view bytes) {
    Deliver();
    if (reset_) return Error(Code::kIoError, "broken pipe");
    const std::size_t taken = lan_.SomeOf(std::min(bytes.size(), FreeBytes()));
    if (taken == 0) return taken;
    peer_->inbound_ += bytes.substr(0, taken);
    written_ += taken;
    SendData(taken);
    NoticeClosedPeer();
    return taken;
  }
  void LimitUnsent(std::size_t bytes) { unsent_limit_ = bytes; }
  // Returns the time at which the unsent bytes fall below their limit, or kNever if they are below.
  std::uint64_t EndOfUnsentLimit() const {
    if (peer_ == nullptr || link_->shape.bytes_per_second == 0) return kNever;
    const std::uint64_t now = lan_.scheduler_.Now();
    const std::deque<Packet>& sent = peer_->in_flight_;
    std::size_t unsent = 0;
    for (auto packet = sent.rbegin(); packet != sent.rend() && packet->leaves_at > now; ++packet) {
      unsent += packet->bytes;
      if (unsent >= unsent_limit_) return packet->leaves_at;
    }
    return kNever;
  }
  void EndWriting() {
    if (!closed_ && peer_ != nullptr) Send(Packet::Kind::kEnd);
  }
  // Closes the socket. The peer is told unless this host has no power. As in TCP, closing a socket
  // with unread bytes resets the connection.
  void Close() {
    if (closed_) return;
    Deliver();
    vanished_ = host_.state_ == HostState::kPoweredOff;
    if (peer_ != nullptr && !vanished_)
      Send(inbound_.empty() ? Packet::Kind::kEnd : Packet::Kind::kReset);
    closed_ = true;
    Break();
    while (const std::shared_ptr<Socket> connection = Accept()) connection->Release();
  }
  // Closes the socket and frees its descriptor. The caller must hold a reference to the socket.
  void Release() {
    Close();
    peer_ = nullptr;
    lan_.sockets_.erase(descriptor_);
  }
  // Makes all further reads and writes fail.
  void Break() {
    reset_ = peer_ != nullptr;
    WakePollers();
  }
  // Has the peer's host answer with a reset if this socket has sent bytes that cannot be read.
  void NoticeClosedPeer() {
    if (peer_ == nullptr || !peer_->closed_ || peer_->inbound_.empty() ||
        peer_->host_.state_ == HostState::kPoweredOff)
      return;
    Receive({Packet::Kind::kReset, 0, lan_.scheduler_.Now() + lan_.DrawDelay(host_, peer_->host_)});
  }

  std::uint64_t UnacknowledgedBytes() {
    CatchUp();
    return written_ - acknowledged_;
  }
  std::optional<std::uint64_t> SilentNanos() {
    CatchUp();
    if (reset_) return std::nullopt;
    return lan_.scheduler_.Now() - heard_at_;
  }
  void ProbeEverySecond(bool on) {
    CatchUp();
    next_probe_at_ = on ? lan_.scheduler_.Now() : kNever;
  }
  // Accounts for the packets, acknowledgements and keepalive probes since the last call. The last
  // two take no time, and are computed on demand, so call this before a link or a host changes.
  void CatchUp() {
    if (peer_ == nullptr || reset_) return;
    Deliver();
    peer_->Deliver();
    const bool hears_peer = lan_.Passes(peer_->host_, host_);
    if (!hears_peer) blocked_until_ = lan_.scheduler_.Now();
    if (hears_peer && !peer_->vanished_ && acknowledged_ < peer_->received_) {
      acknowledged_ = peer_->received_;
      Hear(peer_->received_at_);
    }
    Probe();
  }

  // Takes in the packets that are due, and returns the time at which the next one arrives.
  std::uint64_t Deliver() {
    if (in_flight_.empty() || reset_ || closed_ || !lan_.Passes(peer_->host_, host_)) return kNever;
    for (const std::uint64_t now = lan_.scheduler_.Now(); !in_flight_.empty();
         in_flight_.pop_front()) {
      const Packet& packet = in_flight_.front();
      if (packet.arrives_at > now) return packet.arrives_at;
      Hear(packet.arrives_at);
      if (packet.bytes > 0) received_at_ = heard_at_;
      received_ += packet.bytes;
      arrived_ += packet.bytes;
      ended_ = ended_ || packet.kind == Packet::Kind::kEnd;
      reset_ = reset_ || packet.kind == Packet::Kind::kReset;
    }
    return kNever;
  }
  bool readable() const { return arrived_ > 0 || ended_ || reset_ || !backlog_.empty(); }
  bool writable() const { return reset_ || (peer_ != nullptr && FreeBytes() > 0); }
  void WakePollers(std::uint64_t at = 0) {
    for (const auto& watch : watches_) {
      if (watch->interest.read || watch->interest.write)
        *watch->wake_at = std::min(*watch->wake_at, at);
    }
  }

 private:
  // These sizes apply to a link of limited bandwidth. Large packets make the simulation faster.
  static constexpr std::size_t kFirstPacketBytes = 1500;
  static constexpr std::size_t kPacketBytes = 16u << 10;

  struct Packet {
    enum class Kind : std::uint8_t { kData, kEnd, kReset };

    Kind kind;
    std::size_t bytes;
    std::uint64_t arrives_at;  // A packet also waits for the packets before it.
    std::uint64_t leaves_at = 0;
  };

  void Hear(std::uint64_t at) { heard_at_ = std::max({heard_at_, at, blocked_until_}); }
  // Sends the latest keepalive probe that is due. A host that has rebooted answers with a reset.
  void Probe() {
    constexpr std::uint64_t kInterval = 1'000'000'000;
    const std::uint64_t now = lan_.scheduler_.Now();
    const std::uint64_t first_at = std::max(next_probe_at_, heard_at_ + kInterval);
    if (now < first_at) return;
    const std::uint64_t latest_at = now - (now - first_at) % kInterval;
    next_probe_at_ = latest_at + kInterval;
    if (peer_->host_.state_ == HostState::kPoweredOff || !lan_.Passes(host_, peer_->host_) ||
        !lan_.Passes(peer_->host_, host_))
      return;
    Hear(latest_at);
    if (peer_->vanished_) Break();
  }
  std::size_t FreeBytes() const {
    if (EndOfUnsentLimit() != kNever) return 0;
    const std::size_t capacity = link_->shape.buffer_bytes;
    return capacity - std::min(capacity, peer_->inbound_.size());
  }
  void SendData(std::size_t bytes) {
    link_->bytes_sent += bytes;
    const std::uint64_t rate = link_->shape.bytes_per_second;
    if (rate == 0) return Send(Packet::Kind::kData, bytes);
    for (const std::uint64_t now = lan_.scheduler_.Now(); bytes > 0;) {
      const bool is_idle = busy_until_ <= now;
      const std::size_t size = std::min(bytes, is_idle ? kFirstPacketBytes : kPacketBytes);
      const std::uint64_t nanos = 1 + size * 1'000'000'000 / rate;
      link_->busy_until = std::max(link_->busy_until, now) + nanos;
      busy_until_ = is_idle ? now + nanos : link_->busy_until;
      Send(Packet::Kind::kData, size);
      bytes -= size;
    }
  }
  void Send(Packet::Kind kind, std::size_t bytes = 0) {
    const std::uint64_t leaves_at = std::max(lan_.scheduler_.Now(), busy_until_);
    peer_->Receive({kind, bytes, leaves_at + lan_.DrawDelay(host_, peer_->host_), leaves_at});
  }
  void Receive(const Packet& packet) {
    in_flight_.push_back(packet);
    if (in_flight_.size() == 1) WakePollers(packet.arrives_at);
  }

  SimLan& lan_;
  Host& host_;
  const int descriptor_;
  std::shared_ptr<Socket> peer_;  // null for a listening socket, and after Release
  Link* link_ = nullptr;          // the link to the peer
  std::uint64_t busy_until_ = 0;  // the time at which this socket's last byte has been sent
  std::size_t unsent_limit_ = SIZE_MAX;
  std::vector<std::shared_ptr<Socket>> backlog_;
  std::vector<std::shared_ptr<Watch>> watches_;
  std::deque<Packet> in_flight_;
  std::string inbound_;  // the unread bytes, including those in flight
  std::size_t arrived_ = 0;
  // The next three members count bytes since the connection was opened.
  std::uint64_t written_ = 0;
  std::uint64_t acknowledged_ = 0;
  std::uint64_t received_ = 0;
  std::uint64_t received_at_ = 0;    // the arrival of the latest data
  std::uint64_t heard_at_;           // the arrival of the latest packet of any kind
  std::uint64_t blocked_until_ = 0;  // the latest time at which the peer's packets were held back
  std::uint64_t next_probe_at_ = kNever;
  bool ended_ = false;
  bool reset_ = false;
  bool closed_ = false;
  bool vanished_ = false;  // A power cut has closed the socket, so the peer was not told.
};

}  // namespace beachdb
