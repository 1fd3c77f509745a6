#include "tests/cluster/simulated/random_queues.h"

#include <algorithm>

#include <fmt/format.h>

namespace beachdb::cluster_test {
namespace {

bool IsQueueOutcomeUnknown(const std::string& reply) {
  return reply == RespClient::kClosed || reply == RespClient::kSilent ||
         reply.starts_with("-UNKNOWN");
}

// Returns the numbers of the jobs that a reply names, such as "job7".
std::set<std::uint64_t> JobsIn(const std::string& reply) {
  std::set<std::uint64_t> jobs;
  for (std::size_t at = reply.find("\"job"); at != std::string::npos;
       at = reply.find("\"job", at + 1))
    EXPECT_TRUE(jobs.insert(std::stoul(reply.substr(at + 4, 20))).second) << reply;
  return jobs;
}

}  // namespace

RandomQueues::RandomQueues(SimCluster& cluster, std::uint64_t seed, int database)
    : cluster_(cluster), random_(seed), database_(database) {
  EXPECT_EQ(Ask(0, "XGROUP CREATE q:stream group 0 MKSTREAM"), "OK");
  threads_.push_back(cluster_.Spawn([this] { RunProducer(); }));
  for (const Queue queue : {kList, kList, kSortedSet, kSortedSet, kStream, kStream})
    threads_.push_back(cluster_.Spawn([this, queue] { RunConsumer(queue); }));
}

void RandomQueues::Stop() {
  stopping_ = true;
  threads_.clear();
}

std::optional<RespClient> RandomQueues::Open(int node, std::uint64_t timeout) {
  RespClient client = cluster_.Connect(node, timeout);
  if (!client.connected()) return std::nullopt;
  if (database_ != 0 && client.Ask(fmt::format("SELECT {}", database_)) != "OK")
    return std::nullopt;
  return client;
}

std::string RandomQueues::Ask(int node, const std::string& lines) {
  std::optional<RespClient> client = Open(node, 60 * kSecond);
  return client ? client->Ask(lines) : RespClient::kClosed;
}

std::string RandomQueues::Send(std::optional<RespClient>& client, const std::string& lines) {
  if (!client || random_.OneIn(10)) {
    client = Open(static_cast<int>(random_.Uniform(static_cast<std::uint64_t>(cluster_.size()))),
                  2 * kSecond);
  }
  if (!client) return "-TRYAGAIN no connection";
  client->Send(lines);
  std::string reply;
  for (auto left = std::count(lines.begin(), lines.end(), '\n');
       left >= 0 && reply != RespClient::kSilent; --left)
    reply = client->Read();
  if (reply.starts_with('-') || IsQueueOutcomeUnknown(reply)) client.reset();
  return reply;
}

void RandomQueues::RunProducer() {
  constexpr const char* kScript =
      "local j, call = ARGV[1], redis.call call('RPUSH', 'q:list', j) "
      "call('ZADD', 'q:zset', #j, j) call('XADD', 'q:stream', '*', 'f', j) "
      "call('HSET', 'q:hash', j, 1) return {call('SADD', 'q:set', j)}";
  for (std::optional<RespClient> client; !stopping_; cluster_.Pass(20 + random_.Uniform(200))) {
    const std::uint64_t job = ++last_job_;
    const std::string reply =
        Send(client, random_.OneIn(2)
                         ? fmt::format("EVAL \"{}\" 0 job{}", kScript, job)
                         : fmt::format("MULTI\nRPUSH q:list job{0}\nZADD q:zset {0} job{0}\n"
                                       "XADD q:stream * f job{0}\nHSET q:hash job{0} 1\n"
                                       "SADD q:set job{0}\nEXEC",
                                       job));
    if (reply.starts_with('[')) {
      acknowledged_.insert(job);
    } else if (!IsQueueOutcomeUnknown(reply)) {
      EXPECT_TRUE(IsTryAgain(reply)) << reply;
      refused_.insert(job);
    }
    // This leaves a body for the sweeper.
    if (random_.OneIn(8)) Send(client, "SADD q:scratch 1 2 3 4 5 6\nPEXPIRE q:scratch 1");
  }
}

void RandomQueues::RunConsumer(Queue queue) {
  constexpr const char* kTakes[] = {
      "BLMOVE q:list q:done LEFT RIGHT 0.7", "BZPOPMIN q:zset 0.7",
      "XREADGROUP GROUP group consumer COUNT 2 BLOCK 700 STREAMS q:stream >"};
  for (std::optional<RespClient> client; !stopping_; cluster_.Pass(1 + random_.Uniform(200))) {
    const std::string reply = Send(client, kTakes[queue]);
    if (queue == kSortedSet && IsQueueOutcomeUnknown(reply)) ++unknown_pops_;
    for (const std::uint64_t job : JobsIn(reply))
      EXPECT_TRUE(delivered_[queue].insert(job).second) << "job " << job << " was delivered twice";
  }
}

std::uint64_t RandomQueues::Check(int node) {
  const auto read = [&](const char* command) { return JobsIn(Ask(node, command)); };
  const auto contains = [](const Jobs& all, const Jobs& some) {
    return std::includes(all.begin(), all.end(), some.begin(), some.end());
  };
  const Jobs stored = read("SMEMBERS q:set");
  EXPECT_TRUE(contains(stored, acknowledged_)) << "an acknowledged job is lost";
  for (const std::uint64_t job : refused_) EXPECT_FALSE(stored.contains(job)) << "job " << job;
  EXPECT_EQ(read("HKEYS q:hash"), stored);
  EXPECT_EQ(read("XRANGE q:stream - +"), stored);
  EXPECT_EQ(read("MULTI\nLRANGE q:list 0 -1\nLRANGE q:done 0 -1\nEXEC"), stored);
  EXPECT_TRUE(contains(read("LRANGE q:done 0 -1"), delivered_[kList]));
  EXPECT_TRUE(
      contains(read("XREADGROUP GROUP group consumer STREAMS q:stream 0"), delivered_[kStream]));

  Jobs known = read("ZRANGE q:zset 0 -1");
  for (const std::uint64_t job : delivered_[kSortedSet])
    EXPECT_TRUE(known.insert(job).second) << "the pop of job " << job << " is lost";
  EXPECT_TRUE(contains(stored, known));
  EXPECT_LE(stored.size(), known.size() + unknown_pops_) << "a job was popped for nobody";
  return delivered_[kList].size() + delivered_[kSortedSet].size() + delivered_[kStream].size();
}

}  // namespace beachdb::cluster_test
