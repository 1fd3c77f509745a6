#include "bench/server/load/load.h"

#include <algorithm>
#include <cmath>
#include <deque>
#include <future>
#include <iterator>
#include <numeric>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "net/network.h"
#include "protocol/hash_slot.h"

namespace beachdb::bench {
namespace {

constexpr int kGetIndex = static_cast<int>(LoadCommand::kGet);
constexpr std::uint64_t kSecond = 1'000'000'000;
constexpr std::uint64_t kTimeout = 60 * kSecond;

std::uint64_t Now() { return SystemClock().MonotonicNanos(); }

// Returns which of `keys` keys request `n` uses.
std::uint64_t ChooseKey(KeyOrder order, std::uint64_t keys, Random& random, std::uint64_t n) {
  if (order == KeyOrder::kUniform) n = random.Uniform(keys);
  // The exponent is 0.99. This inverts the continuous CDF, and then scatters the ranks.
  if (order == KeyOrder::kZipf) {
    const double u = static_cast<double>(random.Next()) * 0x1p-64;
    const double rank = std::pow((std::pow(static_cast<double>(keys + 1), 0.01) - 1) * u + 1, 100);
    n = static_cast<std::uint64_t>(rank) * 2'654'435'761;
  }
  return n % keys;
}

// Appends a key of the plan to `out`. Keys have kLoadKeyBytes and the same format as in
// redis-benchmark.
void AppendKey(const LoadPlan& plan, std::uint64_t index, std::string& out) {
  const fmt::format_int digits(plan.first_key + index);
  out.append("key:").append(12 - digits.size(), '0').append(digits.data(), digits.size());
}

// Returns the indexes of the plan's keys that are in its slots, or nothing if it names no slots.
std::vector<std::uint64_t> KeysInSlots(const LoadPlan& plan) {
  std::vector<std::uint64_t> indexes;
  std::string key;
  for (std::uint64_t index = 0; !plan.slots.empty() && index < plan.keys; ++index, key.clear()) {
    AppendKey(plan, index, key);
    const int slot = protocol::HashSlotOf(key);
    const auto has_slot = [slot](auto range) {
      return range.first <= slot && slot <= range.second;
    };
    if (std::ranges::any_of(plan.slots, has_slot)) indexes.push_back(index);
  }
  return indexes;
}

class Generator {
 public:
  Generator(const LoadPlan& plan, const std::atomic<bool>& stop)
      : plan_(plan), stop_(stop), random_(plan.seed), noise_(plan.value_bytes + (1u << 20), '\0') {
    for (char& byte : noise_) byte = static_cast<char>(random_.Next());
  }

  Result<LoadResult> Run() {
    if (key_count_ == 0)
      return Error(Code::kInvalidArgument, "no key is in these slots: raise --keys");
    RETURN_IF_ERROR(Connect());
    result_ = {};
    const std::uint64_t begin = Now();
    const auto due = [&] { return plan_.rate == 0 ? Now() : begin + sent_ * kSecond / plan_.rate; };
    const auto has_more = [&] {
      if (stop_) return false;
      return plan_.order == KeyOrder::kEachOnce ? sent_ < key_count_
                                                : due() - begin < plan_.ms * 1'000'000;
    };
    for (;;) {
      std::uint64_t wait = kSecond;
      for (; !free_.empty() && has_more(); free_.pop_front()) {
        const std::uint64_t at = due(), now = Now();
        if (at > now) wait = at - now;
        if (at > now) break;
        RETURN_IF_ERROR(SendPipeline(free_.front(), at));
      }
      if (free_.size() == plan_.connections && !has_more()) break;
      RETURN_IF_ERROR(Await(wait));
    }
    result_.elapsed_nanos = Now() - begin;
    return result_;
  }

 private:
  struct Link {
    std::unique_ptr<net::Stream> stream;
    std::unique_ptr<Codec> codec;
    std::string out = {};
    std::string in = {};
    std::vector<LoadCommand> asked = {};
    std::size_t answered = 0;
    std::uint64_t due = 0;
    bool blocked = false;
  };

  Status Connect() {
    net::Network& network = net::PosixNetwork();
    ASSIGN_OR_RETURN(const net::Address address, net::Address::Parse(plan_.address, 6379));
    ASSIGN_OR_RETURN(poller_, network.NewPoller());
    for (std::size_t i = 0; i < plan_.connections + plan_.idle; ++i) {
      ASSIGN_OR_RETURN(auto stream, network.Connect(address, kTimeout));
      RETURN_IF_ERROR(poller_->Watch(stream->descriptor(), i, {.read = true}));
      links_.push_back({std::move(stream), plan_.protocol == LoadProtocol::kEtcd
                                               ? NewEtcdCodec(plan_.value_bytes)
                                               : NewRespCodec(plan_.protocol, plan_.value_bytes)});
      AppendRequest(links_[i], LoadCommand::kPing);
      RETURN_IF_ERROR(Send(i));
      while (free_.size() <= i) RETURN_IF_ERROR(Await(kSecond));
    }
    free_.resize(plan_.connections);
    return OkStatus();
  }

  void AppendRequest(Link& link, LoadCommand command) {
    key_.clear();
    std::string_view value;
    if (command <= LoadCommand::kSet) {
      const std::uint64_t chosen = ChooseKey(plan_.order, key_count_, random_, sent_);
      AppendKey(plan_, plan_.slots.empty() ? chosen : keys_in_slots_[chosen], key_);
    }
    if (command == LoadCommand::kSet)
      value = std::string_view(noise_).substr(random_.Uniform(1u << 20), plan_.value_bytes);
    link.asked.push_back(command);
    link.codec->AppendRequest(command, key_, value, link.out);
  }

  Status SendPipeline(std::size_t i, std::uint64_t due) {
    Link& link = links_[i];
    link.asked.clear();
    link.answered = 0;
    link.due = due;
    for (; link.asked.size() < plan_.pipeline; ++sent_) {
      int command = 0;
      for (std::uint64_t lot = random_.Uniform(weights_); lot >= plan_.weights[command]; ++command)
        lot -= plan_.weights[command];
      AppendRequest(link, static_cast<LoadCommand>(command));
    }
    return Send(i);
  }

  Status Send(std::size_t i) {
    Link& link = links_[i];
    ASSIGN_OR_RETURN(const std::size_t taken, link.stream->Write(link.out));
    const bool blocked = !link.out.erase(0, taken).empty();
    if (blocked == std::exchange(link.blocked, blocked)) return OkStatus();
    return poller_->Watch(link.stream->descriptor(), i, {.read = true, .write = blocked});
  }

  Status Await(std::uint64_t nanos) {
    for (const auto [i, readable] : poller_->Wait(nanos)) {
      if (links_[i].blocked) RETURN_IF_ERROR(Send(i));
      if (readable) RETURN_IF_ERROR(Receive(i));
    }
    return Now() - heard_ < kTimeout ? OkStatus() : Error(Code::kIoError, "no reply for a minute");
  }

  Status Receive(std::size_t i) {
    Link& link = links_[i];
    ASSIGN_OR_RETURN(const std::size_t got, link.stream->Read(piece_));
    std::string_view rest = link.in.append(piece_.data(), got);
    heard_ = Now();
    while (link.answered < link.asked.size()) {
      const LoadCommand command = link.asked[link.answered];
      ASSIGN_OR_RETURN(const LoadReply reply, link.codec->TakeReply(command, rest, link.out));
      if (reply == LoadReply::kIncomplete) break;
      if (reply == LoadReply::kAbsent) ++result_.absent;
      result_.nanos[static_cast<int>(command)].Add(heard_ - link.due);
      ++link.answered;
      if (link.answered == link.asked.size()) free_.push_back(i);
    }
    // Only HTTP/2 has messages that answer no request. They are read along with the next reply.
    if (link.answered == link.asked.size() && !rest.empty() &&
        plan_.protocol != LoadProtocol::kEtcd)
      return Error(Code::kIoError, "a reply without a request: " + EscapeBytes(rest, 200));
    link.in.erase(0, link.in.size() - rest.size());
    return OkStatus();
  }

  const LoadPlan& plan_;
  const std::atomic<bool>& stop_;
  const std::uint64_t weights_ = std::reduce(plan_.weights.begin(), plan_.weights.end());
  const std::vector<std::uint64_t> keys_in_slots_ = KeysInSlots(plan_);
  const std::uint64_t key_count_ = plan_.slots.empty() ? plan_.keys : keys_in_slots_.size();
  Random random_;
  std::string noise_;  // random bytes from which values are cut
  std::string key_;
  std::vector<char> piece_ = std::vector<char>(256u << 10);
  std::unique_ptr<net::Poller> poller_;
  std::vector<Link> links_;
  std::deque<std::size_t> free_;
  std::uint64_t sent_ = 0;
  std::uint64_t heard_ = Now();
  LoadResult result_;
};

Result<LoadResult> GetUntil(const Db& db, const LoadPlan& plan, Random random, std::uint64_t end) {
  LoadResult result;
  std::string key, value;
  for (std::uint64_t n = 0, now = Now(); now < end; ++n, key.clear()) {
    AppendKey(plan, ChooseKey(plan.order, plan.keys, random, n), key);
    ASSIGN_OR_RETURN(const bool found, db.Get(key, &value));
    if (!found) ++result.absent;
    const std::uint64_t before = std::exchange(now, Now());
    result.nanos[kGetIndex].Add(now - before);
  }
  return result;
}

}  // namespace

Result<LoadResult> LoadServer(const LoadPlan& plan, const std::atomic<bool>& stop) {
  if (plan.protocol == LoadProtocol::kEtcd &&
      (plan.pipeline > 1 || plan.value_bytes > kEtcdValueBytesMax ||
       plan.weights[static_cast<int>(LoadCommand::kIncr)] > 0)) {
    return Error(
        Code::kInvalidArgument,
        fmt::format(
            "the protocol etcd supports no pipelines, no INCR, and values of at most {} bytes",
            kEtcdValueBytesMax));
  }
  return Generator(plan, stop).Run();
}

Result<LoadResult> LoadLibrary(const LoadPlan& plan, const std::string& directory,
                               std::uint64_t memory) {
  ASSIGN_OR_RETURN(const Db db,
                   Db::OpenReadOnly(directory, {.memory_budget = memory, .direct_reads = true}));
  LoadResult all{.elapsed_nanos = plan.ms * 1'000'000};
  RETURN_IF_ERROR(GetUntil(db, plan, Random(0), Now() + kSecond));  // warms up the cache
  const std::uint64_t end = Now() + all.elapsed_nanos;
  std::vector<std::future<Result<LoadResult>>> threads;
  threads.reserve(plan.connections);
  for (std::uint64_t i = 0; i < plan.connections; ++i) {
    threads.push_back(std::async(
        std::launch::async, [&, i] { return GetUntil(db, plan, Random(plan.seed + i), end); }));
  }
  for (auto& thread : threads) {
    ASSIGN_OR_RETURN(const LoadResult one, thread.get());
    all.nanos[kGetIndex].Merge(one.nanos[kGetIndex]);
    all.absent += one.absent;
  }
  return all;
}

}  // namespace beachdb::bench
