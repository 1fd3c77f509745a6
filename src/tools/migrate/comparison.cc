#include "tools/migrate/comparison.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <span>
#include <utility>

#include "base/try.h"
#include "io/clock.h"
#include "service/keyspace.h"
#include "tools/migrate/follow_target.h"

namespace beachdb::tools {

// Compares one page of keys at a time, through its own connections.
class Comparison::Worker {
 public:
  static Result<std::unique_ptr<Worker>> Connect(const Common& common, const RedisSource& source,
                                                 const Options& options) {
    ASSIGN_OR_RETURN(std::unique_ptr<Remote> beachd, Remote::Connect(common, kBeachdTimeoutMs));
    // This refuses a port that shows only some shards.
    ASSIGN_OR_RETURN(const bool is_sharded, beachd->IsSharded());
    if (is_sharded) RETURN_IF_ERROR(beachd->AllowSlotOrder());
    ASSIGN_OR_RETURN(RedisNodes nodes, RedisNodes::Connect(source));
    KeyProber::Ttls ttls{.also_of_fields = true, .tolerance_ms = options.ttl_tolerance_ms};
    for (RedisNode& node : nodes.all) {
      // The key is not empty, because Redis refuses the empty key to a user with `%R~*`.
      ASSIGN_OR_RETURN(const bool are_absolute, Accepts(node.connection, {"PEXPIRETIME", "key"}));
      ASSIGN_OR_RETURN(const bool also_of_fields,
                       Accepts(node.connection, {"HPEXPIRETIME", "key", "FIELDS", "1", "field"}));
      ttls.are_relative = ttls.are_relative || !are_absolute;
      ttls.also_of_fields = ttls.also_of_fields && also_of_fields;
    }
    return std::make_unique<Worker>(std::move(nodes), std::move(beachd),
                                    KeyProber(ttls, options.likeness));
  }

  Worker(RedisNodes nodes, std::unique_ptr<Remote> beachd, KeyProber prober)
      : nodes_(std::move(nodes)), beachd_(std::move(beachd)), prober_(prober) {}

  RedisNodes& nodes() { return nodes_; }
  Remote& beachd() { return *beachd_; }

  Result<ScanPage> ScanBeachd(std::int64_t database, const std::string& cursor) {
    database_ = database;
    ASSIGN_OR_RETURN(auto answers, Ask(Side::kBeachd, {{"SCAN", cursor, "COUNT", "1024"}}));
    return ScanPage::Of(std::move(answers[0]));
  }

  // Compares keys that a scan of `side` has listed. For beachd, it compares only those that Redis
  // lacks, because the scan of Redis covers the others.
  Result<Findings> Compare(Side side, std::int64_t database, std::vector<std::string> keys) {
    database_ = database;
    Findings findings;
    std::vector<std::vector<std::string>> by_node = nodes_.Distribute(std::move(keys));
    for (std::size_t i = 0; i < by_node.size(); ++i) {
      if (by_node[i].empty()) continue;
      redis_ = &nodes_.all[i].connection;
      if (const Status selected = redis_->Select(database); !selected.ok()) {
        if (selected.error().code() != Code::kInvalidArgument) return selected.error();
        for (const std::string& key : by_node[i])
          findings.differences[key] = "it exists only in BeachDB";
        continue;
      }
      if (side == Side::kBeachd) {
        ASSIGN_OR_RETURN(by_node[i], AbsentFromRedis(std::move(by_node[i])));
      }
      RETURN_IF_ERROR(ProbeTwice(by_node[i], findings));
    }
    return findings;
  }

 private:
  using Requests = std::vector<KeyProber::Request>;

  static std::int64_t NowMs() {
    return static_cast<std::int64_t>(SystemClock().WallMicros() / 1000);
  }

  Result<std::vector<Answer>> Send(Side side, std::vector<Client::Words> requests) {
    if (side == Side::kRedis) return redis_->Pipeline(requests);
    // The client selects database 0 whenever it reconnects.
    const std::string database = std::to_string(database_);
    requests.insert(requests.begin(), {"SELECT", database});
    std::vector<Answer> answers = beachd_->client().Pipeline(requests);
    RETURN_IF_ERROR(answers.front().status);
    answers.erase(answers.begin());
    return answers;
  }

  Result<std::vector<Answer>> Ask(Side side, const Requests& requests) {
    std::vector<Client::Words> words;
    words.reserve(requests.size() + 1);
    for (const KeyProber::Request& request : requests)
      words.emplace_back(request.begin(), request.end());
    return Send(side, std::move(words));
  }

  Result<std::vector<Answer>> AskRedisForEach(std::string_view command,
                                              std::span<const std::string> keys) {
    std::vector<Client::Words> requests;
    requests.reserve(keys.size());
    for (const std::string& key : keys) requests.push_back({command, key});
    return redis_->Pipeline(requests);
  }

  Result<std::vector<std::string>> AbsentFromRedis(std::vector<std::string> keys) {
    std::vector<std::string> absent;
    // Usually no key is absent. Only a server that refuses to mix slots must get one key at a time.
    if (nodes_.by_slot.empty() && takes_many_keys_) {
      Client::Words all = {"EXISTS"};
      all.insert(all.end(), keys.begin(), keys.end());
      const Result<Answer> count = redis_->Ask(all);
      if (!count.ok() && count.error().code() != Code::kInvalidArgument) return count.error();
      takes_many_keys_ = count.ok();
      if (count.ok() && count->integer == std::ssize(keys)) return absent;
    }
    ASSIGN_OR_RETURN(const std::vector<Answer> answers, AskRedisForEach("EXISTS", keys));
    for (std::size_t i = 0; i < keys.size(); ++i) {
      RETURN_IF_ERROR(answers[i].status);
      if (answers[i].integer == 0) absent.push_back(std::move(keys[i]));
    }
    return absent;
  }

  // Returns the keys that need probes.
  Result<std::vector<std::string>> WithoutEqualStrings(std::span<const std::string> keys) {
    if (database_ >= service::kDatabases) return std::vector(keys.begin(), keys.end());
    ASSIGN_OR_RETURN(const std::vector<Answer> types, AskRedisForEach("TYPE", keys));
    std::vector<Client::Words> for_redis, for_beachd;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (types[i].bytes == "string") prober_.AddStringRequests(keys[i], for_redis, for_beachd);
    }
    if (for_redis.empty()) return std::vector(keys.begin(), keys.end());
    ASSIGN_OR_RETURN(const std::vector<Answer> redis, Send(Side::kRedis, std::move(for_redis)));
    const std::int64_t now_ms = NowMs();
    ASSIGN_OR_RETURN(const std::vector<Answer> beachd, Send(Side::kBeachd, std::move(for_beachd)));
    constexpr std::size_t kStep = KeyProber::kStringRequests;
    std::vector<std::string> rest;
    for (std::size_t i = 0, at = 0; i < keys.size(); ++i) {
      const bool is_string = types[i].bytes == "string";
      if (!is_string ||
          !prober_.AreEqualStrings(std::span(redis).subspan(at).first<kStep>(),
                                   std::span(beachd).subspan(at).first<kStep>(), now_ms))
        rest.push_back(keys[i]);
      if (is_string) at += kStep;
    }
    return rest;
  }

  // A key may have expired or changed between the two answers, so a difference gets a second check.
  Status ProbeTwice(std::span<const std::string> keys, Findings& findings) {
    // This number bounds the memory, because each key may have a full page of elements.
    constexpr std::size_t kKeysMax = 256;
    for (std::size_t at = 0; at < keys.size(); at += kKeysMax) {
      ASSIGN_OR_RETURN(const std::vector<std::string> rest,
                       WithoutEqualStrings(keys.subspan(at, std::min(kKeysMax, keys.size() - at))));
      ASSIGN_OR_RETURN(Findings first, Probe(rest));
      findings.in_detail.merge(first.in_detail);
      std::vector<std::string> suspects;
      suspects.reserve(first.differences.size());
      for (const auto& [key, difference] : first.differences) suspects.push_back(key);
      ASSIGN_OR_RETURN(Findings second, Probe(suspects));
      findings.differences.merge(second.differences);
    }
    return OkStatus();
  }

  Result<Findings> Probe(std::span<const std::string> keys) {
    Findings findings;
    std::vector<KeyProbe> probes;
    for (const std::string& key : keys) {
      if (database_ < service::kDatabases) {
        probes.push_back({.key = key});
      } else {
        findings.differences[key] = "BeachDB has only the databases 0 to 15";
      }
    }
    while (!probes.empty()) {
      ASSIGN_OR_RETURN(probes, RunProbes(probes, findings));
      std::erase_if(
          probes, [&](const KeyProbe& probe) { return findings.differences.contains(probe.key); });
    }
    return findings;
  }

  // Returns one answer for each probe. It joins the answers for the parts of a page.
  Result<std::vector<Answer>> AskBeachd(const std::vector<KeyProbe>& probes,
                                        const std::vector<Answer>& redis) {
    Requests requests;
    std::vector<std::size_t> owners;
    for (std::size_t i = 0; i < probes.size(); ++i) {
      std::ranges::move(prober_.ForBeachd(probes[i], redis[i]), std::back_inserter(requests));
      owners.resize(requests.size(), i);
    }
    ASSIGN_OR_RETURN(std::vector<Answer> parts, Ask(Side::kBeachd, requests));
    std::vector<Answer> answers(probes.size());
    for (std::size_t i = 0; i < parts.size(); ++i) {
      Answer& answer = answers[owners[i]];
      if (i == 0 || owners[i] != owners[i - 1] || !parts[i].status.ok()) {
        answer = std::move(parts[i]);
      } else {
        std::ranges::move(parts[i].items, std::back_inserter(answer.items));
      }
    }
    return answers;
  }

  // Runs the probes in one pipeline for each server, and returns the probes that follow from them.
  Result<std::vector<KeyProbe>> RunProbes(const std::vector<KeyProbe>& probes, Findings& findings) {
    Requests requests;
    for (const KeyProbe& probe : probes) requests.push_back(prober_.ForRedis(probe));
    ASSIGN_OR_RETURN(const std::vector<Answer> redis, Ask(Side::kRedis, requests));
    const std::int64_t now_ms = NowMs();
    ASSIGN_OR_RETURN(const std::vector<Answer> beachd, AskBeachd(probes, redis));
    std::vector<KeyProbe> next;
    next.reserve(probes.size());
    for (std::size_t i = 0; i < probes.size(); ++i) {
      const std::string& key = probes[i].key;
      const Status& failed = redis[i].status.ok() ? beachd[i].status : redis[i].status;
      if (!failed.ok()) {
        if (failed.error().code() != Code::kInvalidArgument) return failed.error();
        findings.differences.emplace(key, "it cannot be compared: " + failed.error().message());
        continue;
      }
      ProbeResult result = prober_.Judge(probes[i], redis[i], beachd[i], now_ms);
      if (!result.difference.empty()) findings.differences.emplace(key, result.difference);
      if (result.differs_in_detail) findings.in_detail.insert(key);
      std::move(result.next.begin(), result.next.end(), std::back_inserter(next));
    }
    return next;
  }

  RedisNodes nodes_;
  const std::unique_ptr<Remote> beachd_;
  const KeyProber prober_;
  RedisConnection* redis_ = nullptr;  // the node whose keys are being compared
  std::int64_t database_ = 0;
  bool takes_many_keys_ = true;
};

Comparison::Comparison(const Common& common, const RedisSource& redis, Options options)
    : common_(common), source_(redis), options_(options) {}

Comparison::~Comparison() = default;

Result<std::unique_ptr<Comparison>> Comparison::Connect(const Common& common,
                                                        const RedisSource& redis, Options options) {
  std::unique_ptr<Comparison> comparison(new Comparison(common, redis, options));
  ASSIGN_OR_RETURN(comparison->own_, Worker::Connect(common, redis, options));
  return comparison;
}

RedisNodes& Comparison::redis() { return own_->nodes(); }
Remote& Comparison::beachd() { return own_->beachd(); }

Result<KeyDifferences> Comparison::CompareKeys(std::int64_t database,
                                               std::vector<std::string> keys) {
  ASSIGN_OR_RETURN(Findings findings, own_->Compare(Side::kRedis, database, std::move(keys)));
  return std::move(findings.differences);
}

Status Comparison::CompareAll(const Visit& visit) {
  std::set<std::int64_t> listed;
  for (RedisNode& node : redis().all) {
    ASSIGN_OR_RETURN(std::set<std::int64_t> of_node, ListDatabases(node.connection));
    listed.merge(of_node);
  }
  ASSIGN_OR_RETURN(const std::vector<int> ours, DatabasesWithKeys(beachd()));
  std::set<std::int64_t> databases = listed;
  databases.insert(ours.begin(), ours.end());
  bool goes_on = true;
  for (auto at = databases.begin(); goes_on && at != databases.end(); ++at) {
    ASSIGN_OR_RETURN(goes_on, CompareDatabase(*at, listed.contains(*at), visit));
  }
  while (goes_on && !running_.empty()) {
    ASSIGN_OR_RETURN(goes_on, FinishOldestPage(visit));
  }
  running_.clear();
  return OkStatus();
}

Result<bool> Comparison::CompareDatabase(std::int64_t database, bool is_listed,
                                         const Visit& visit) {
  for (RedisNode& node : redis().all) {
    // A database that Redis has not listed may not exist there.
    if (const Status selected = node.connection.Select(database); !selected.ok()) {
      if (is_listed || selected.error().code() != Code::kInvalidArgument) return selected.error();
      continue;
    }
    const auto read = [&](const std::string& cursor) {
      return ScanPage::Read(node.connection, database, cursor);
    };
    ASSIGN_OR_RETURN(const bool goes_on, Scan(Side::kRedis, database, read, visit));
    if (!goes_on) return false;
  }
  if (database >= service::kDatabases) return true;
  const auto read = [&](const std::string& cursor) { return own_->ScanBeachd(database, cursor); };
  return Scan(Side::kBeachd, database, read, visit);
}

Result<bool> Comparison::Scan(Side side, std::int64_t database,
                              const std::function<Result<ScanPage>(const std::string&)>& read,
                              const Visit& visit) {
  constexpr std::size_t kRunningMax = 4;
  std::string cursor = "0";
  do {
    ASSIGN_OR_RETURN(ScanPage page, read(cursor));
    cursor = std::move(page.cursor);
    if (side == Side::kRedis) keys_ += page.keys.size();
    if (page.keys.empty()) continue;
    if (running_.size() == kRunningMax) {
      ASSIGN_OR_RETURN(const bool goes_on, FinishOldestPage(visit));
      if (!goes_on) return false;
    }
    RETURN_IF_ERROR(StartPage(side, database, std::move(page.keys)));
  } while (cursor != "0");
  return true;
}

Status Comparison::StartPage(Side side, std::int64_t database, std::vector<std::string> keys) {
  if (idle_.empty()) {
    ASSIGN_OR_RETURN(std::unique_ptr<Worker> added, Worker::Connect(common_, source_, options_));
    idle_.push_back(std::move(added));
  }
  Page& page = running_.emplace_back(Page{database, std::move(idle_.back()), {}});
  idle_.pop_back();
  page.findings = std::async(std::launch::async, &Worker::Compare, page.worker.get(), side,
                             database, std::move(keys));
  return OkStatus();
}

Result<bool> Comparison::FinishOldestPage(const Visit& visit) {
  Page page = std::move(running_.front());
  running_.pop_front();
  ASSIGN_OR_RETURN(const Findings findings, page.findings.get());
  idle_.push_back(std::move(page.worker));
  differences_in_detail_ += findings.in_detail.size();
  return visit(page.database, findings.differences);
}

}  // namespace beachdb::tools
