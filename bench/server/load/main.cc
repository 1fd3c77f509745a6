// Implements bench_load, a load generator for beachd, Redis, Valkey or etcd. See its --help.
#include <sys/prctl.h>

#include <atomic>
#include <csignal>
#include <cstdio>
#include <map>
#include <string>

#include <CLI/CLI.hpp>

#include "base/json_object.h"
#include "bench/server/load/load.h"
#include "protocol/hash_slot.h"

namespace beachdb::bench {
namespace {

std::atomic<bool> stop_requested = false;

JsonObject Figures(const Histogram& nanos, std::uint64_t elapsed_nanos) {
  return JsonObject()
      .Add("requests", nanos.Count())
      .Add("per_second", nanos.Count() * 1'000'000 / (elapsed_nanos / 1000 + 1))
      .Add("p50_us", nanos.Percentile(50) / 1000)
      .Add("p99_us", nanos.Percentile(99) / 1000)
      .Add("p999_us", nanos.Percentile(99.9) / 1000)
      .Add("max_us", nanos.Max() / 1000);
}

std::string ToJson(const LoadResult& result, std::uint64_t seed) {
  Histogram all;
  for (const Histogram& nanos : result.nanos) all.Merge(nanos);
  JsonObject json =
      Figures(all, result.elapsed_nanos).Add("absent", result.absent).Add("seed", seed);
  for (std::size_t command = 0; command < kLoadCommands.size(); ++command) {
    if (result.nanos[command].Count() > 0)
      json.Raw(kLoadCommands[command], Figures(result.nanos[command], result.elapsed_nanos).Text());
  }
  return json.Text();
}

int Main(int argc, char** argv) {
  std::signal(SIGUSR1, [](int) { stop_requested = true; });
  LoadPlan plan;
  std::string library;
  std::string order = "uniform";
  std::string protocol = "resp";
  std::uint64_t memory = 256u << 20;
  const std::map<std::string, KeyOrder> orders = {
      {"uniform", KeyOrder::kUniform}, {"zipf", KeyOrder::kZipf}, {"once", KeyOrder::kEachOnce}};
  const std::map<std::string, LoadProtocol> protocols = {
      {"resp", LoadProtocol::kResp},
      {"resp-waitaof", LoadProtocol::kRespWaitAof},
      {"resp-wait-twice", LoadProtocol::kRespWaitTwice},
      {"etcd", LoadProtocol::kEtcd}};
  CLI::App app(
      "Loads a RESP server or etcd, and prints rates and percentiles as JSON. SIGUSR1 ends the "
      "load early.",
      "bench_load");
  const auto number = [&app](const std::string& name, std::uint64_t& value, std::uint64_t min,
                             const char* help) {
    app.add_option("--" + name, value, help)
        ->capture_default_str()
        ->check(CLI::Range(min, std::uint64_t{UINT32_MAX}).description(""));
  };
  app.add_option("--connect", plan.address, "HOST:PORT, or a socket")->capture_default_str();
  app.add_option("--protocol", protocol,
                 "resp-waitaof sends WAITAOF 1 1 0 after each SET; resp-wait-twice sends WAIT 1 0 "
                 "before that; etcd uses gRPC")
      ->check(CLI::IsMember(protocols));
  for (std::size_t command = 0; command < kLoadCommands.size(); ++command)
    number(kLoadCommands[command], plan.weights[command], 0, "its weight in the mix");
  number("connections", plan.connections, 1, "that are at work");
  number("idle", plan.idle, 0, "connections beside them");
  number("pipeline", plan.pipeline, 1, "requests at once");
  number("rate", plan.rate, 0,
         "requests a second, timed from when they were due; 0: as fast as it answers");
  number("ms", plan.ms, 1, "how long");
  number("keys", plan.keys, 1, "of GET and SET; INCR has one");
  number("first-key", plan.first_key, 0, "the number of the lowest key");
  app.add_option("--slots", plan.slots,
                 "sends only the keys in these ranges of hash slots, as a client of Redis Cluster "
                 "does to one node")
      ->delimiter(',')
      ->type_name("FIRST,LAST")
      ->check(CLI::Range(0, protocol::kHashSlots - 1).description(""));
  number("value-bytes", plan.value_bytes, 0, "which no compression makes fewer");
  number("seed", plan.seed, 0, "of keys and values");
  app.add_option("--order", order, "of keys; once: each, however long that takes")
      ->check(CLI::IsMember(orders));
  app.add_option(
      "--library", library,
      "no server: gets from this directory, past the page cache, a thread for each connection");
  number("memory", memory, 0, "bytes, of that library");
  CLI11_PARSE(app, argc, argv);
  plan.order = orders.at(order);
  plan.protocol = protocols.at(protocol);
  if (plan.weights == LoadPlan().weights) plan.weights[0] = 1;

  ::prctl(PR_SET_TIMERSLACK, 1);  // the default slack would delay each open-loop wait by 50 us
  const Result<LoadResult> result =
      library.empty() ? LoadServer(plan, stop_requested) : LoadLibrary(plan, library, memory);
  if (!result.ok()) std::fprintf(stderr, "bench_load: %s\n", result.error().message().c_str());
  return result.ok() && std::puts(ToJson(*result, plan.seed).c_str()) >= 0 ? 0 : 1;
}

}  // namespace
}  // namespace beachdb::bench

int main(int argc, char** argv) { return beachdb::bench::Main(argc, argv); }
