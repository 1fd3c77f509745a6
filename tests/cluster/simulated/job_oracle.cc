#include "tests/cluster/simulated/job_oracle.h"

#include <memory>
#include <span>
#include <utility>

#include <fmt/format.h>

namespace beachdb::cluster_test {
namespace {

// With a shorter time, a worker that has just lost its power would still count as alive.
constexpr std::uint64_t kJobHoldMs = 4000;

}  // namespace

void JobOracle::DrawOptions(const RunContext& run) {
  service::Settings& settings = run.cluster.settings;
  settings.job_queues_hold = kJobHoldMs * kMillisecond;
  settings.job_queues_trust_close = run.random.Uniform(2);
}

JobOracle::JobOracle(const RunContext& run, std::vector<std::string> tags, Temper temper)
    : Oracle(run),
      tags_(std::move(tags)),
      temper_(temper),
      ledger_(run.cluster, run.truth),
      producer_(run),
      plain_pops_(
          run, tags_.back(),
          temper == Temper::kSteady ? PlainPops::Failures::kNone : PlainPops::Failures::kAny) {
  using enum Style;
  Repeat(100, [this] { Produce(); });
  Repeat(400, [this] { plain_pops_.Push(); });
  Repeat(200, [this] { plain_pops_.TakeMessage(); });
  Repeat(200, [this] { plain_pops_.TakeToken(); });
  for (const Style style : {kSidekiq, kSidekiq, kSchedules, kResque, kCelery, kRq}) {
    SimLan::Host& host = cluster.lan.AddHost(cluster.world.clock());
    if (random.OneIn(2)) host.SetDelay(Between(1, 20) * kMillisecond);
    Repeat(150, [this, &worker = workers_.emplace_back(Worker{style, host})] { Work(worker); });
  }
}

JobOracle::~JobOracle() {
  RequestStop();
  Join();
}

// ---- requests -----------------------------------------------------------------------------------

std::string JobOracle::ElementOf(Style style, const std::string& job) {
  if (style == Style::kRq) return job;
  if (style == Style::kResque) return fmt::format(R"({{"class":"Send","args":["{}"]}})", job);
  if (style != Style::kCelery)
    return fmt::format(R"({{"class":"Send","args":[],"jid":"{}"}})", job);
  return fmt::format(
      R"({{"headers":{{"task":"send"}},"properties":{{"delivery_info":{{}},"delivery_tag":"{}"}}}})",
      job);
}

std::string JobOracle::DrawTake(const Worker& worker) const {
  // These scripts work like the schedulers of Sidekiq and of Huey.
  constexpr const char* kSchedulers[] = {
      "EVAL \"local job = redis.call('ZRANGE', KEYS[1], 0, 0)[1] "
      "if job then redis.call('ZREM', KEYS[1], job) end return job\" 1 {}work:zset",
      "EVAL \"local jobs = redis.call('ZRANGEBYSCORE', KEYS[1], 0, 4) "
      "redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, 4) return jobs\" 1 {}work:zset"};
  // This script takes a batch like Logstash.
  constexpr const char* kBatch =
      "EVAL \"local jobs = redis.call('LRANGE', KEYS[1], 0, 1) "
      "redis.call('LTRIM', KEYS[1], 2, -1) return jobs\" 1 {}work:list";
  constexpr const char* kPops[] = {"BRPOP {}work:list 0.5",
                                   "BLPOP {0}work:empty {0}work:list 0.5",
                                   "RPOP {}work:list",
                                   "LMPOP 1 {}work:list LEFT COUNT 3",
                                   "SPOP {}work:set 2",
                                   "BZPOPMAX {}work:zset 0.1",
                                   kBatch};
  constexpr const char* kPopsOfRq[] = {
      "BLPOP {0}rq:queue:work:empty {0}rq:queue:work:list 0.5",
      "BLMOVE {0}rq:queue:work:list {0}rq:queue:work:list:intermediate LEFT RIGHT 0.5"};
  const auto draw = [&](std::span<const char* const> takes) {
    return fmt::format(fmt::runtime(takes[random.Uniform(takes.size())]), worker.tag);
  };
  if (worker.style == Style::kResque) return "LPOP " + worker.tag + "resque:queue:work:list";
  if (worker.style == Style::kCelery) return "BRPOP " + worker.tag + "work:celery:list 0.5";
  if (worker.style == Style::kRq) return draw(kPopsOfRq);
  return worker.style == Style::kSchedules ? draw(kSchedulers) : draw(kPops);
}

// The timeout exceeds the second after which a node knows that it keeps a client waiting.
RespClient JobOracle::Open(SimLan::Host& host, int node) const {
  return {host, SimCluster::Port(node),
          temper_ == Temper::kSteady ? 120 * kSecond : 1300 * kMillisecond};
}

void JobOracle::Produce() {
  using enum Style;
  constexpr std::pair<Style, const char*> kPushes[] = {
      {kSidekiq, "LPUSH {0}work:list '{1}'"},
      {kSidekiq, "LPUSH {0}work:list '{1}'"},
      {kSidekiq, "SADD {0}work:set '{1}'"},
      {kSidekiq, "ZADD {0}work:zset {2} '{1}'"},
      {kSidekiq, "ZADD {0}work:zset {2} '{1}'"},
      {kResque, "RPUSH {0}resque:queue:work:list '{1}'"},
      {kCelery, "LPUSH {0}work:celery:list '{1}'"},
      {kRq, "RPUSH {0}rq:queue:work:list '{1}'"}};
  const std::string job = ledger_.NewJob();
  const std::string& prefix = DrawTag();
  const auto [style, format] = kPushes[random.Uniform(std::size(kPushes))];
  const std::string push =
      fmt::format(fmt::runtime(format), prefix, ElementOf(style, job), random.Uniform(10));
  if (!IsFailedReply(producer_.Ask(push))) acknowledged_.insert(job);
}

// ---- workers ------------------------------------------------------------------------------------

void JobOracle::Work(Worker& worker) {
  if (!worker.client) {
    worker.node = DrawNode();
    worker.client = std::make_unique<RespClient>(Open(worker.host, worker.node));
    if (!worker.client->connected()) return worker.client.reset();
  }
  worker.tag = DrawTag();
  const std::string take = DrawTake(worker);
  if (Strikes(10)) return MissReply(worker, take);
  const std::string reply = worker.client->Ask(take);
  if (IsFailedReply(reply)) return worker.client.reset();
  const Jobs jobs = JobLedger::JobsIn(reply);
  if (jobs.empty()) return;
  cluster.Note(fmt::format("worker: node {} has sent {}", worker.node, reply));
  if (Strikes(12)) return Die(worker, static_cast<Death>(random.Uniform(4)), jobs);
  Process(worker, jobs);
  if (!worker.client) return;
  if (Strikes(30)) cluster.Pass(kJobHoldMs + 1500);  // The hold time confirms a long job.
  if (Strikes(8)) {
    if (random.OneIn(3)) worker.client->Ask("QUIT");
    Die(worker, static_cast<Death>(random.Uniform(4)));
  }
}

void JobOracle::MissReply(Worker& worker, const std::string& take) {
  ++counts["missed_replies"];
  const SimLan::Host& node = cluster.machine(worker.node).network();
  const bool is_stuck = random.OneIn(2);
  cluster.Note(fmt::format("worker: node {} gets {}, and its reply is {}", worker.node, take,
                           is_stuck ? "stuck" : "not read"));
  if (is_stuck) cluster.lan.Shape(node, worker.host, {.delay_nanos = 3600 * kSecond});
  worker.client->Send(take);
  cluster.Pass(random.Uniform(random.OneIn(2) ? 3 : 200));
  if (is_stuck) {
    // Neither a later request nor the hold time may confirm a reply that is still on its way.
    worker.client->Send(random.OneIn(4) ? "QUIT" : take);
    cluster.Pass(random.OneIn(6) ? kJobHoldMs + 1500 : 50);
  }
  Die(worker, static_cast<Death>(random.Uniform(4)));
  cluster.lan.Shape(node, worker.host, {});
}

void JobOracle::Process(Worker& worker, const Jobs& jobs) {
  // The hold time must cover the whole batch, so one write finishes all of its jobs.
  const std::string reply = Record(worker, jobs);
  if (!IsFailedReply(reply)) return Release(jobs, "finished_jobs");
  ++counts["failed_records"];
  cluster.Note(fmt::format("worker: dropping {} after {}", jobs.front(), reply));
  if (OnlyRecordConfirms(worker.style)) return Die(worker, Death::kClose, jobs);
  // The node has seen this failure, so even a clean close or the next pop must not confirm. Only a
  // lack of space for the job's own work is different, because the queue must be able to drain.
  const bool is_excused =
      worker.style == Style::kSidekiq && reply.find("TRYAGAIN no space") != std::string::npos;
  const bool closes = !reply.starts_with('-') || random.OneIn(2);
  if (is_excused) return closes ? Die(worker, Death::kClose, jobs) : Release(jobs, "excused_jobs");
  if (closes) worker.client.reset();
}

std::string JobOracle::Record(Worker& worker, const Jobs& jobs) {
  if (worker.style == Style::kSchedules) {
    std::string push = fmt::format("LPUSH {}work:list", DrawTag());
    for (std::size_t i = 0; i < jobs.size(); ++i)
      push += " '" + ElementOf(Style::kSidekiq, ledger_.NewJob()) + "'";
    std::string reply = worker.client->Ask(push);
    for (const std::string& job : JobLedger::JobsIn(IsFailedReply(reply) ? "" : push))
      acknowledged_.insert(job);
    return reply;
  }
  const std::string& job = jobs.front();
  // Sidekiq has no record, so this write stands for the job's work.
  if (worker.style == Style::kSidekiq)
    return worker.client->Ask("SET " + DrawTag() + "started " + job);
  const std::string name = ledger_.NewRecordOf(job);
  if (worker.style == Style::kCelery)
    return RecordElsewhere(worker, fmt::format("HSET {}unacked {} {}", worker.tag, job, name));
  if (worker.style == Style::kResque) {
    return worker.client->Ask(
        fmt::format(R"(SET {}resque:worker:w '{{"queue":"{}","payload":{}}}')", worker.tag, name,
                    ElementOf(Style::kResque, job)));
  }
  return AskUntilFailure(*worker.client,
                         fmt::format("MULTI\nHSET {0}rq:job:{1} status started name {2}\n"
                                     "LREM {0}rq:queue:work:list:intermediate 1 {1}\nEXEC",
                                     worker.tag, job, name));
}

std::string JobOracle::RecordElsewhere(const Worker& worker, const std::string& record) const {
  std::string reply = Open(worker.host, (worker.node + 1) % cluster.size()).Ask(record);
  if (temper_ == Temper::kFragile || !IsFailedReply(reply)) return reply;
  return Open(worker.host, (worker.node + 2) % cluster.size()).Ask(record);
}

void JobOracle::Die(Worker& worker, Death death, const Jobs& dropped) {
  constexpr const char* kNames[] = {"reset", "power cut", "close", "shutdown"};
  cluster.Note(fmt::format("worker: a {} ends a connection to node {}",
                           kNames[static_cast<int>(death)], worker.node));
  const bool is_clean = death == Death::kClose || death == Death::kShutdown;
  if (is_clean && cluster.settings.job_queues_trust_close != 0 && !OnlyRecordConfirms(worker.style))
    Release(dropped, "excused_jobs");
  if (death == Death::kReset)
    cluster.lan.Reset(worker.host, cluster.machine(worker.node).network());
  if (death == Death::kPowerCut) {
    worker.host.SetState(SimLan::HostState::kPoweredOff);
    cluster.Pass(random.OneIn(3) ? kJobHoldMs + 1500 : 100);
    worker.host.SetState(SimLan::HostState::kUp);
  }
  if (death == Death::kShutdown) {
    // Like redis-py, the worker sends a FIN even if it has not read its reply.
    worker.client->stream().EndWriting();
    cluster.Pass(random.Uniform(500));
  }
  worker.client.reset();
}

void JobOracle::Release(const Jobs& jobs, const char* counter) {
  counts[counter] += jobs.size();
  for (const std::string& job : jobs) {
    ledger_.AllowConfirmation(job);
    released_.insert(job);
  }
}

// ---- after the last fault -----------------------------------------------------------------------

void JobOracle::Drain() {
  for (const std::uint64_t until_ms = NowMs() + 60'000; !ledger_.FindOpenJob().empty();
       cluster.Pass(100)) {
    if (NowMs() > until_ms)
      return truth.Report("job_stuck", ledger_.StoryOf(ledger_.FindOpenJob()));
    const std::string queue = ledger_.FindBacklog();
    if (queue.empty()) continue;
    const char* pop = queue.ends_with(":list") ? "LPOP" : "SPOP";
    if (queue.ends_with(":zset")) pop = "ZPOPMIN";
    RespClient client = Open(cluster.clients, DrawNode());
    const std::string reply = client.AskWords({pop, queue, "20"});
    if (IsFailedReply(reply)) continue;
    Release(JobLedger::JobsIn(reply), "drained_jobs");
    client.Ask("QUIT");
  }
}

void JobOracle::Finish() {
  RequestStop();
  Join();
  for (const Worker& worker : workers_) {
    if (worker.client) worker.client->Ask("QUIT");
  }
  workers_.clear();
  Drain();
  plain_pops_.Finish();
  for (const std::string& prefix : tags_) {
    const std::string moved =
        producer_.Ask("LRANGE " + prefix + "rq:queue:work:list:intermediate 0 -1");
    if (!JobLedger::JobsIn(moved).empty()) truth.Report("job_stuck", "RQ would fail " + moved);
  }
  for (const std::string& job : acknowledged_) {
    if (!released_.contains(job) && !ledger_.IsRecorded(job))
      truth.Report("job_lost", ledger_.StoryOf(job));
  }
  EXPECT_GT(ledger_.confirmed(), 0u) << "the ledger has seen no receipt";
  counts["confirmed_jobs"] += ledger_.confirmed();
  counts["returned_jobs"] += ledger_.returned();
}

}  // namespace beachdb::cluster_test
