// Records the requests and replies of clients that use a few shared counters, and checks that this
// history is linearizable. There must be one total order that explains every reply, keeps each
// connection's requests in order, and puts a request first if it was answered before another was
// sent.
//
// The value of a counter is also its version, so the check needs no search. A request can be next
// in the order exactly when no remaining request saw an older version or finished before it began.
// If an acknowledged write is lost, a version appears twice or goes backwards.
//
// Any number of threads may call Drive concurrently. Call Judge after they have all finished.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/random.h"
#include "tests/support/resp_client.h"

namespace beachdb {

class CounterHistory {
 public:
  // Sends `pipelines` random pipelines. Stops early and returns false if a request is rejected, has
  // an unknown outcome, or loses its connection.
  bool Drive(RespClient& client, Random& random, int pipelines) {
    std::deque<Seen> seen;
    bool whole = true;
    for (; pipelines > 0 && whole; --pipelines) {
      std::vector<Request> requests(1 + random.Uniform(4));
      for (Request& request : requests) request = Draw(random);
      whole = Run(client, requests, seen);
    }
    MutexLock lock(mu_);
    connections_.push_back(std::move(seen));
    return whole;
  }

  std::uint64_t answered() const { return answered_; }
  std::uint64_t unknown() const { return unknown_; }

  // Reads all counters once more and checks the history. Returns a description of the violation, or
  // an empty string if there is none.
  std::string Judge(RespClient& client) {
    if (!Run(client, {kReadAll}, connections_.emplace_back())) return "the last read has failed";
    for (const auto& [key, rank] : connections_.back().back().ranks) {
      if (rank / 2 > may_have_[key]) return "a refused INCR was applied, or one twice";
    }
    std::array<std::multiset<std::uint64_t>, kKeys> ranks;
    std::set<std::uint64_t> ends;
    for (const auto& connection : connections_) {
      for (const Seen& seen : connection) {
        ends.insert(seen.end);
        for (const auto& [key, rank] : seen.ranks) {
          if (rank % 2 == 0 && ranks[key].contains(rank))
            return "two INCRs gave one number: " + seen.text;
          ranks[key].insert(rank);
        }
      }
    }
    const auto can_come = [&](const std::deque<Seen>& left) {
      return !left.empty() && left[0].begin < *ends.begin() &&
             std::all_of(left[0].ranks.begin(), left[0].ranks.end(),
                         [&](auto of) { return of.second == *ranks[of.first].begin(); });
    };
    while (!ends.empty()) {
      while (connections_.front().empty()) connections_.pop_front();
      const auto next = std::find_if(connections_.begin(), connections_.end(), can_come);
      if (next == connections_.end())
        return "no order explains what is around " + connections_[0][0].text;
      ends.erase(next->front().end);
      for (const auto& [key, rank] : next->front().ranks) ranks[key].erase(ranks[key].find(rank));
      next->pop_front();
    }
    return "";
  }

 private:
  static constexpr int kKeys = 3;
  struct Request {
    std::string lines;
    std::vector<int> keys;
    std::size_t increments = 0;  // how many of `keys`, from the first, the request increments
  };
  struct Seen {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
    // The rank of the request for each counter that it used: 2 * version for an INCR, and 2 *
    // version + 1 for a read.
    std::vector<std::pair<int, std::uint64_t>> ranks;
    std::string text;
  };
  // Reads all counters. The filler keys between them force the server to split the MGET into
  // several lookups.
  static inline const Request kReadAll{
      "MGET n0 a b c d e f g h i j k l m n o p n1 n2\n",
      {0, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, 1, 2},
      0};

  static Request Draw(Random& random) {
    const int a = static_cast<int>(random.Uniform(kKeys)), b = (a + 1) % kKeys, c = (a + 2) % kKeys;
    const auto on = [](const char* verb, int key) {
      return verb + (" n" + std::to_string(key)) + "\n";
    };
    const Request kinds[] = {
        {on("INCR", a), {a}, 1},
        {on("GET", a), {a}, 0},
        kReadAll,
        {"MULTI\n" + on("INCR", a) + on("INCR", b) + on("GET", c) + "EXEC\n", {a, b, c}, 2}};
    return kinds[random.Uniform(4)];
  }

  bool Run(RespClient& client, const std::vector<Request>& requests, std::deque<Seen>& all) {
    std::string lines;
    for (const Request& request : requests) lines += request.lines;
    const std::uint64_t begin = ++clock_;
    client.SendBytes(lines);
    bool whole = true;
    for (const Request& request : requests) {
      std::string reply;
      for (const char c : request.lines) reply = c == '\n' ? client.Read() : reply;
      const bool refused = reply.starts_with("-TRYAGAIN");
      for (std::size_t i = 0; i < request.increments && !refused; ++i) ++may_have_[request.keys[i]];
      if (refused || reply == RespClient::kClosed || reply.starts_with("-UNKNOWN")) {
        if (!refused && request.increments > 0) ++unknown_;
        whole = false;
        continue;
      }
      Seen& seen = all.emplace_back(Seen{begin, ++clock_, {}, request.lines + reply});
      std::erase_if(reply, [](char c) { return c == '"' || c == '[' || c == ']'; });
      std::istringstream words(reply);
      for (std::size_t i = 0; i < request.keys.size(); ++i) {
        std::string word;
        words >> word;
        const std::uint64_t version =
            word == "nil" ? 0 : std::stoull(word);  // throws if the reply is an unexpected error
        if (request.keys[i] >= 0)
          seen.ranks.emplace_back(request.keys[i], 2 * version + (i < request.increments ? 0 : 1));
      }
      ++answered_;
    }
    return whole;
  }

  std::atomic<std::uint64_t> clock_{0}, answered_{0}, unknown_{0};
  std::array<std::atomic<std::uint64_t>, kKeys> may_have_{};
  Mutex mu_;
  std::deque<std::deque<Seen>> connections_;
};

}  // namespace beachdb
