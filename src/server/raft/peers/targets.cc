#include "peers/targets.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "net/address.h"

namespace beachdb::cluster::peers {
namespace {

constexpr std::uint64_t kRetryNanosMax = 500'000'000;
// An address with the wrong node is still tried now and then, because its name may move.
constexpr std::uint64_t kWrongNodeDelayNanos = 2'000'000'000;
// Only a link that has lasted this long resets the delay between attempts.
constexpr std::uint64_t kStableLinkNanos = 1'000'000'000;

}  // namespace

void Targets::Set(std::vector<Transport::Target> targets) {
  std::erase_if(states_, [&](const State& state) {
    return std::find(targets.begin(), targets.end(), state.target) == targets.end();
  });
  for (Transport::Target& target : targets) {
    if (std::ranges::count(states_, target, &State::target) > 0) continue;
    const Result<net::Address> address = net::Address::Parse(target.address, 0);
    const bool is_name =
        target.node == 0 && address.ok() && address->path.empty() && !address->IsNumeric();
    states_.push_back({.target = std::move(target), .number = ++last_number_, .is_name = is_name});
  }
}

std::string Targets::ErrorOf(const std::string& address) const {
  for (const State& state : states_) {
    if (state.target.address != address || !state.ip.empty()) continue;
    std::string error = state.is_name ? ErrorOfName(state) : state.error;
    if (!error.empty()) return error;
  }
  return {};
}

std::string Targets::ErrorOfName(const State& name) const {
  const auto count = std::count_if(states_.begin(), states_.end(),
                                   [&](const State& state) { return IsAddressOf(state, name); });
  if (count == 0) return name.error;
  std::string reasons;
  for (const State& state : states_) {
    if (!IsAddressOf(state, name)) continue;
    std::string reason = state.error;
    if (state.found == self_.node) {
      reason = "the address leads to this node itself";
    } else if (const Link* const link = FindOpen(links_, state.found)) {
      if (count == 1 || link->peer_cluster() != 0) return {};
      reason = "the node has not joined a cluster";
    }
    if (count == 1 || reason.empty()) return reason;
    reasons += fmt::format("{}{} ({})", reasons.empty() ? "" : ", ", state.ip, reason);
  }
  return "no address of the name leads to a cluster: " + reasons;
}

bool Targets::HasTried(const std::string& address) const {
  return std::all_of(states_.begin(), states_.end(), [&](const State& state) {
    return state.target.address != address || state.was_tried || IsSatisfied(state);
  });
}

std::string Targets::WhyUnanswered(const std::string& address) const {
  constexpr const char* kPending = "it has not answered yet";
  // The name of one node may also have addresses on which that node does not listen.
  for (const auto& [node, link] : links_) {
    if (link->is_open() && link->peer().address == address &&
        (TrustsAdvertisedAddresses() || IsAtTarget(node)))
      return {};
  }
  bool is_target = false;
  for (const State& state : states_) {
    if (state.target.address != address) continue;
    is_target = true;
    if (state.is_name ? state.was_tried && state.error.empty() : IsAnswered(state)) continue;
    const std::string reason = state.error.empty() ? kPending : state.error;
    return state.ip.empty() ? reason : fmt::format("{} ({})", reason, state.ip);
  }
  return is_target ? "" : kPending;
}

bool Targets::IsAtTarget(NodeId node) const {
  return std::any_of(states_.begin(), states_.end(),
                     [&](const State& state) { return state.found == node && IsAnswered(state); });
}

Status Targets::StartAttempt(Connector& connector, const State& state) {
  ASSIGN_OR_RETURN(const net::Address address, net::Address::Parse(state.target.address, 0));
  return connector.Start({.id = state.number,
                          .address = address,
                          .ip = state.ip,
                          .is_lookup = state.is_name,
                          .is_search = state.target.node == 0});
}

std::uint64_t Targets::Dial(Connector& connector, std::uint64_t now) {
  std::uint64_t next = UINT64_MAX;
  for (State& state : states_) {
    if (state.is_dialling || IsSatisfied(state)) continue;
    if (state.due_at <= now) {
      // The delay counts from the start of an attempt, so a timeout is followed by no further wait.
      state.due_at = now + state.retry_nanos - random_.Uniform(state.retry_nanos / 4);
      state.retry_nanos = std::min(2 * state.retry_nanos, kRetryNanosMax);
      const Status started = StartAttempt(connector, state);
      state.is_dialling = started.ok();
      if (started.ok()) continue;
      SetError(state, started.error().message());
    }
    next = std::min(next, state.due_at);
  }
  return next;
}

void Targets::OnFailed(std::uint64_t number, const std::string& reason) {
  State* const state = Find(number);
  if (state == nullptr) return;
  state->is_dialling = false;
  SetError(*state, reason);
}

void Targets::OnLookedUp(std::uint64_t number, const std::vector<std::string>& ips) {
  State* const found = Find(number);
  if (found == nullptr) return;
  found->is_dialling = false;
  found->was_tried = true;
  found->error.clear();
  const State name = *found;  // The following changes move the states.
  std::erase_if(states_, [&](const State& state) {
    return IsAddressOf(state, name) && std::find(ips.begin(), ips.end(), state.ip) == ips.end();
  });
  for (const std::string& ip : ips) {
    const auto has_ip = [&](const State& state) {
      return IsAddressOf(state, name) && state.ip == ip;
    };
    if (std::none_of(states_.begin(), states_.end(), has_ip))
      states_.push_back({.target = name.target, .number = ++last_number_, .ip = ip});
  }
}

void Targets::OnReached(std::uint64_t number, const PeerIdentity& peer) {
  const NodeId node = peer.node;
  State* const state = Find(number);
  if (state == nullptr) return;
  state->is_dialling = false;
  state->was_tried = true;
  state->found = node;
  state->found_process = peer.process;
  state->error.clear();
  if (state->target.node == 0 || state->target.node == node) return;
  state->due_at += kWrongNodeDelayNanos;
  // The cluster's status names the remedy, because a new node usually replaces the old one itself.
  SetError(*state, fmt::format("the address belongs to node {}, not to node {}", IdText(node),
                               IdText(state->target.node)));
}

void Targets::OnLinkUp(const PeerIdentity& peer) {
  for (State& state : states_) {
    if (TrustsAdvertisedAddresses() && !state.is_name && state.ip.empty() &&
        state.target.address == peer.address) {
      state.found = peer.node;
      state.found_process = peer.process;
    }
    if (IsSatisfied(state)) state.error.clear();
  }
}

void Targets::OnLinkDown(NodeId node, std::uint64_t link_age) {
  if (link_age < kStableLinkNanos) return;
  for (State& state : states_) {
    if (state.target.node != node && state.found != node) continue;
    state.retry_nanos = kRetryNanosMin;
    if (!state.is_dialling) state.due_at = 0;
  }
}

Targets::State* Targets::Find(std::uint64_t number) {
  for (State& state : states_) {
    if (state.number == number) return &state;
  }
  return nullptr;
}

bool Targets::IsAnswered(const State& state) const {
  const Link* const link = FindOpen(links_, state.found);
  return state.found == self_.node ||
         (link != nullptr && link->peer().process == state.found_process);
}

bool Targets::IsSatisfied(const State& state) const {
  const NodeId node = state.target.node;
  if (node == 0) return IsAnswered(state);
  return node == self_.node || FindOpen(links_, node) != nullptr;
}

void Targets::SetError(State& state, const std::string& reason) {
  state.was_tried = true;
  if (IsSatisfied(state)) return;
  state.error = reason;
  problems_.Report(fmt::format("cannot link to the peer at {}{}: {}", state.target.address,
                               state.ip.empty() ? "" : " (" + state.ip + ")", reason));
}

}  // namespace beachdb::cluster::peers
