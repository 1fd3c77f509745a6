// Implements `beach compare`. It scans the keys of Redis and compares each with beachd, and then
// scans the keys of beachd for those that Redis lacks. It uses ordinary commands and not the RDB
// reader, so that it can detect an error of `beach load` or `beach follow`.
#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "io/clock.h"
#include "protocol/words.h"
#include "service/keyspace.h"
#include "text/numbers.h"
#include "tools/beach/indexes.h"
#include "tools/beach/remote.h"
#include "tools/cli/progress.h"
#include "tools/migrate/key_probe.h"
#include "tools/migrate/migrate.h"
#include "tools/migrate/redis_connection.h"
#include "tools/migrate/redis_nodes.h"

namespace beachdb::tools {
namespace {

class Comparison {
 public:
  Comparison(const Common& common, RedisNodes& nodes, Client& beachd, KeyProber::Ttls ttls,
             Console& console)
      : common_(common),
        nodes_(nodes),
        beachd_(beachd),
        prober_(ttls),
        console_(console),
        progress_(console, "comparing", "keys") {}

  // A database that Redis has not listed may not exist there.
  Status CompareDatabase(std::int64_t database, const std::set<std::int64_t>& listed) {
    database_ = std::to_string(database);
    has_database_ = database < service::kDatabases;
    for (RedisNode& node : nodes_.all) {
      redis_ = &node.connection;
      const Status selected = redis_->Select(database);
      redis_has_database_ = selected.ok();
      if (selected.ok()) {
        RETURN_IF_ERROR(Scan(Side::kRedis));
      } else if (listed.contains(database) || selected.error().code() != Code::kInvalidArgument) {
        return selected;
      }
    }
    return has_database_ ? Scan(Side::kBeachd) : OkStatus();
  }

  // Reports the function libraries that differ. Returns false if a server refuses to list them.
  Result<bool> CompareLibraries() {
    std::set<std::pair<std::string, std::string>>
        expected;  // Primaries may differ from each other.
    for (RedisNode& node : nodes_.all) {
      ASSIGN_OR_RETURN(const std::string info, node.connection.Info());
      const std::string_view version = InfoField(info, "redis_version");
      // Functions came with Redis 7.
      if (protocol::ParseInteger(version.substr(0, version.find('.'))).value_or(7) < 7) continue;
      const Result<Answer> list = node.connection.Ask({"FUNCTION", "LIST", "WITHCODE"});
      if (!list.ok()) return SkipLibraries(list.error());
      for (const auto& [name, code] : LibrariesOf(*list)) expected.emplace(name, code);
    }
    const Answer list = beachd_.Call({"FUNCTION", "LIST", "WITHCODE"});
    if (!list.status.ok()) return SkipLibraries(list.status.error());
    const std::map<std::string, std::string> found = LibrariesOf(list);
    std::map<std::string, std::string> faults;
    for (const auto& library : found) faults[library.first] = "it exists only in BeachDB";
    for (const auto& library : expected) faults.erase(library.first);
    for (const auto& [name, code] : expected) {
      if (!found.contains(name)) {
        faults[name] = "it is missing in BeachDB";
      } else if (found.at(name) != code) {
        faults[name] = "the code differs";
      }
    }
    for (const auto& [name, fault] : faults) {
      ++differences_;
      console_.WriteLine(common_.json
                             ? JsonObject().Bytes("library", name).Add("difference", fault).Text()
                             : fmt::format("function library '{}': {}", EscapeBytes(name), fault));
    }
    return true;
  }

  // Reports the indexes of the source that `beachd` lacks.
  Status CompareIndexes() {
    const auto listed = ListSearchIndexes(nodes_.all.front().connection);
    if (!listed.ok()) {
      if (listed.error().code() != Code::kInvalidArgument) return listed.error();
      Say("beach", "note: the search indexes were not compared: " + listed.error().message());
      return OkStatus();
    }
    const IndexDefinitions& expected = *listed;
    if (expected.empty()) return OkStatus();
    ASSIGN_OR_RETURN(const std::unique_ptr<Remote> beachd, Remote::Connect(common_));
    ASSIGN_OR_RETURN(const IndexDefinitions found, IndexesOfServer(*beachd));
    for (const IndexDefinition& index : expected) {
      const auto same_name =
          std::ranges::find(found, index.RecordKey(), &IndexDefinition::RecordKey);
      const bool is_missing = same_name == found.end();
      if (index.arguments.empty() && !is_missing) {
        Say("beach", "note: " + index.Describe() + " exists, but its schema was not compared");
      } else if (is_missing || *same_name != index) {
        const std::string fault =
            is_missing ? "it is missing in BeachDB" : "the schema or the aliases differ";
        ++differences_;
        console_.WriteLine(common_.json ? JsonObject()
                                              .Raw("database", std::to_string(index.database))
                                              .Bytes("index", index.name)
                                              .Add("difference", fault)
                                              .Text()
                                        : index.Describe() + ": " + fault);
      }
    }
    return OkStatus();
  }

  std::uint64_t keys() const { return keys_; }
  std::uint64_t differences() const { return differences_; }
  std::uint64_t differences_in_detail() const { return differences_in_detail_; }

 private:
  enum class Side : std::uint8_t { kRedis, kBeachd };
  using Requests = std::vector<KeyProber::Request>;
  struct Findings {
    std::map<std::string, std::string> differences;  // the first difference of each key
    std::set<std::string> in_detail;
  };

  // Returns false for a refusal, and the error if a server is unavailable.
  static Result<bool> SkipLibraries(const Error& error) {
    if (error.code() == Code::kIoError || error.code() == Code::kBusy) return error;
    Say("beach", "note: cannot list the function libraries: " + error.message());
    return false;
  }

  Result<std::vector<Answer>> Ask(Side side, const Requests& requests) {
    std::vector<Client::Words> words;
    // The client selects database 0 whenever it reconnects.
    if (side == Side::kBeachd) words.push_back({"SELECT", database_});
    for (const KeyProber::Request& request : requests)
      words.emplace_back(request.begin(), request.end());
    if (side == Side::kRedis) return redis_->Pipeline(words);
    std::vector<Answer> answers = beachd_.Pipeline(words);
    RETURN_IF_ERROR(answers.front().status);
    answers.erase(answers.begin());
    return answers;
  }

  Status Scan(Side side) {
    std::string cursor = "0";
    do {
      ASSIGN_OR_RETURN(std::vector<Answer> answers, Ask(side, {{"SCAN", cursor, "COUNT", "256"}}));
      ASSIGN_OR_RETURN(const ScanPage page, ScanPage::Of(std::move(answers[0])));
      cursor = page.cursor;
      if (side == Side::kRedis) keys_ += page.keys.size();
      RETURN_IF_ERROR(side == Side::kRedis ? CompareKeys(page.keys) : FindExtraKeys(page.keys));
      progress_.Show(keys_, 0, 0);
    } while (cursor != "0" && !console_.closed());
    return OkStatus();
  }

  // Reports the keys of beachd that Redis lacks.
  Status FindExtraKeys(const std::vector<std::string>& keys) {
    if (!redis_has_database_) {
      for (const std::string& key : keys) Report(key, "it exists only in BeachDB");
      return OkStatus();
    }
    std::map<std::size_t, std::vector<std::string>> by_node;
    for (const std::string& key : keys) by_node[nodes_.IndexOf(key)].push_back(key);
    for (auto& [node, keys_of_node] : by_node) {
      redis_ = &nodes_.all[node].connection;
      ASSIGN_OR_RETURN(const auto absent, AbsentFromRedis(std::move(keys_of_node)));
      RETURN_IF_ERROR(CompareKeys(absent));
    }
    return OkStatus();
  }

  Result<std::vector<std::string>> AbsentFromRedis(std::vector<std::string> keys) {
    Requests requests;
    for (const std::string& key : keys) requests.push_back({"EXISTS", key});
    ASSIGN_OR_RETURN(const std::vector<Answer> answers, Ask(Side::kRedis, requests));
    std::vector<std::string> absent;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      RETURN_IF_ERROR(answers[i].status);
      if (answers[i].integer == 0) absent.push_back(std::move(keys[i]));
    }
    return absent;
  }

  Status CompareKeys(const std::vector<std::string>& keys) {
    ASSIGN_OR_RETURN(const Findings first, Probe(keys));
    differences_in_detail_ += first.in_detail.size();
    // A key may have expired or changed between the two answers, so it gets a second check.
    std::vector<std::string> suspects;
    suspects.reserve(first.differences.size());
    for (const auto& [key, difference] : first.differences) suspects.push_back(key);
    ASSIGN_OR_RETURN(const Findings second, Probe(suspects));
    for (const auto& [key, difference] : second.differences) Report(key, difference);
    return OkStatus();
  }

  void Report(const std::string& key, const std::string& difference) {
    ++differences_;
    console_.WriteLine(common_.json ? JsonObject()
                                          .Raw("database", database_)
                                          .Bytes("key", key)
                                          .Add("difference", difference)
                                          .Text()
                                    : fmt::format("database {}, key '{}': {}", database_,
                                                  EscapeBytes(key), difference));
  }

  Result<Findings> Probe(const std::vector<std::string>& keys) {
    Findings findings;
    std::vector<KeyProbe> probes;
    for (const std::string& key : keys) {
      if (has_database_) {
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
    const auto now_ms = static_cast<std::int64_t>(SystemClock().WallMicros() / 1000);
    ASSIGN_OR_RETURN(const std::vector<Answer> beachd, AskBeachd(probes, redis));
    std::vector<KeyProbe> next;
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

  const Common& common_;
  RedisNodes& nodes_;
  RedisConnection* redis_ = nullptr;  // the node whose keys are being compared
  Client& beachd_;
  const KeyProber prober_;
  Console& console_;
  Progress progress_;
  std::string database_;
  bool has_database_ = true;  // false if beachd cannot have the database
  bool redis_has_database_ = true;
  std::uint64_t keys_ = 0;
  std::uint64_t differences_ = 0;
  std::uint64_t differences_in_detail_ = 0;
};

Result<std::set<std::int64_t>> DatabasesOfAllNodes(RedisNodes& nodes) {
  std::set<std::int64_t> databases;
  for (RedisNode& node : nodes.all) {
    ASSIGN_OR_RETURN(std::set<std::int64_t> listed, ListDatabases(node.connection));
    databases.merge(listed);
  }
  return databases;
}

}  // namespace

Outcome Compare(const Common& common, const CompareArguments& arguments, Console& console) {
  RETURN_IF_ERROR(CheckWholeServer(common, "compare"));
  // A connection of its own leaves the selected database of a repl session unchanged.
  ASSIGN_OR_RETURN(const std::unique_ptr<Remote> beachd, Remote::Connect(common));
  RETURN_IF_ERROR(beachd->IsSharded());  // This refuses a port that shows only some shards.
  ASSIGN_OR_RETURN(RedisNodes nodes, RedisNodes::Connect(arguments.source));
  ASSIGN_OR_RETURN(const std::set<std::int64_t> listed, DatabasesOfAllNodes(nodes));
  ASSIGN_OR_RETURN(const std::vector<int> ours, DatabasesWithKeys(*beachd));
  std::set<std::int64_t> databases = listed;
  databases.insert(ours.begin(), ours.end());
  const auto all_accept = [&nodes](const Client::Words& request) {
    return std::ranges::all_of(nodes.all,
                               [&](RedisNode& node) { return Accepts(node.connection, request); });
  };
  // The key is not empty, because Redis refuses the empty key to a user with `%R~*`.
  const KeyProber::Ttls ttls{
      .are_relative = !all_accept({"PEXPIRETIME", "key"}),
      .also_of_fields = all_accept({"HPEXPIRETIME", "key", "FIELDS", "1", "field"}),
      .tolerance_ms = arguments.ttl_tolerance_ms};
  ASSIGN_OR_RETURN(const std::string info, nodes.all.front().connection.Info());
  if (const Status is_primary = CheckIsPrimary(info); !is_primary.ok())
    Say("beach", "note: " + is_primary.error().message() + "; compare the primary before a switch");
  std::uint64_t keys = 0, differences = 0, in_detail = 0;
  bool has_compared_libraries = false;
  {
    Comparison comparison(common, nodes, beachd->client(), ttls, console);
    for (const std::int64_t database : databases)
      RETURN_IF_ERROR(comparison.CompareDatabase(database, listed));
    ASSIGN_OR_RETURN(has_compared_libraries, comparison.CompareLibraries());
    RETURN_IF_ERROR(comparison.CompareIndexes());
    keys = comparison.keys();
    differences = comparison.differences();
    in_detail = comparison.differences_in_detail();
  }
  if (in_detail > 0) {
    Say("beach", fmt::format("note: in {}, the delivery counts or the consumers without pending "
                             "entries differ; Redis does not replicate all changes to them",
                             Counted(in_detail, "stream")));
  }
  if (common.json) {
    console.WriteLine(JsonObject()
                          .Add("compared", keys)
                          .Add("different", differences)
                          .Add("libraries_compared", has_compared_libraries)
                          .Text());
  } else {
    console.WriteLine(
        fmt::format("compared {} of Redis: {}{}", Counted(keys, "key"),
                    differences == 0 ? "no differences" : Counted(differences, "difference"),
                    has_compared_libraries ? "" : "; the function libraries were not compared"));
  }
  return differences == 0 ? kExitDone : kExitNotFound;
}

}  // namespace beachdb::tools
