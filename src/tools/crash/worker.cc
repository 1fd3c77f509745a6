#include "tools/crash/worker.h"

#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdint>
#include <exception>
#include <filesystem>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/failpoint.h"
#include "base/strings.h"
#include "base/try.h"
#include "beachdb/backup.h"
#include "beachdb/db.h"
#include "beachdb/result.h"
#include "format/file_names.h"
#include "tools/cli/exit_code.h"
#include "tools/crash/oracle.h"
#include "tools/crash/scenario.h"

namespace beachdb::tools::crash {
namespace {

using nlohmann::json;

namespace fs = std::filesystem;

// ---- backups -----------------------------------------------------------------------------------

// The worker process calls BackUp to perform a backup operation, and may
// be killed at any point. FaultsOfBackups then checks the files that the worker left behind.
//
// For the database `new/db`, the repository is `new/db-backups`, and each restore writes to its own
// directory `new/db-restored-<op>`.

std::string RepositoryOf(const std::string& directory) { return directory + "-backups"; }
std::string RestoredPrefix(const std::string& directory) { return directory + "-restored-"; }

Status CheckDatabase(const std::string& directory, const Options& options) {
  ASSIGN_OR_RETURN(Db db, Db::Open(directory, options));
  ASSIGN_OR_RETURN(const VerifyReport report, db.Verify({.depth = VerifyDepth::kTree}));
  if (report.problems.empty()) return db.Close();
  return Error(Code::kCorruption, report.problems.front());
}

// Checks a restored directory. Returns a description of the problem, or "" if there is none.
std::string FaultOfRestored(const std::string& directory, const Options& options) {
  if (fs::is_empty(directory)) return {};
  const bool whole = fs::exists(JoinPath(directory, kCurrentName));
  const Status checked = CheckDatabase(directory, options);
  if (whole) return checked.ok() ? "" : checked.ToString();
  return checked.ok() ? directory + ": half a restore can be opened" : "";
}

Status CheckRepository(const std::string& directory, const Options& options) {
  const std::string repository = RepositoryOf(directory);
  if (!fs::exists(JoinPath(repository, "REPOSITORY"))) return OkStatus();
  ASSIGN_OR_RETURN(const BackupVerifyReport report, beachdb::VerifyBackups(repository));
  if (!report.problems.empty()) return Error(Code::kCorruption, report.problems.front());
  if (report.backups == 0) return OkStatus();
  const std::string target = RestoredPrefix(directory) + "check";
  RETURN_IF_ERROR(beachdb::RestoreBackup(repository, 0, target));
  return CheckDatabase(target, options);
}

// Creates a backup, deletes all older backups, and restores the new backup into a new directory.
Status BackUp(Db& db, const std::string& directory, std::uint64_t op) {
  const std::string repository = RepositoryOf(directory);
  ASSIGN_OR_RETURN(const BackupInfo made, CreateBackup(db, repository));
  RETURN_IF_ERROR(beachdb::PruneBackups(repository, 1));
  return beachdb::RestoreBackup(repository, made.id,
                                RestoredPrefix(directory) + std::to_string(op));
}

// Checks the backups that remain after a crash. Every backup must be intact, and the newest backup
// must be restorable. Each directory that the worker restored into must either be a valid database
// or fail to open. The function removes those directories after checking them. Returns one message
// per violation.
std::vector<std::string> FaultsOfBackups(const std::string& directory, const Options& options) {
  std::vector<std::string> faults;
  if (const Status checked = CheckRepository(directory, options); !checked.ok()) {
    faults.push_back("backups: " + checked.ToString());
  }
  const std::string prefix = RestoredPrefix(directory);
  std::error_code ignored;
  std::vector<std::string> restored;
  for (const auto& entry : fs::directory_iterator(fs::path(directory).parent_path(), ignored)) {
    if (entry.path().string().starts_with(prefix)) restored.push_back(entry.path());
  }
  for (const std::string& path : restored) {
    std::string fault = FaultOfRestored(path, options);
    if (!fault.empty()) faults.push_back("restored backup: " + std::move(fault));
    fs::remove_all(path, ignored);
  }
  return faults;
}

// ---- the worker --------------------------------------------------------------------------------

struct Orders {
  json head;
  std::vector<json> lines;
};

// Reads the worker's instructions from standard input, one JSON object per line, until the line
// {"go":true}. Returns nullopt if the input ends early or is not JSON.
std::optional<Orders> ReadOrders() {
  Orders orders;
  for (std::string line; std::getline(std::cin, line);) {
    json value = json::parse(line, nullptr, false);
    if (value.is_discarded()) return std::nullopt;
    if (value.contains("go")) return orders;
    if (orders.head.is_null()) {
      orders.head = std::move(value);
    } else {
      orders.lines.push_back(std::move(value));
    }
  }
  return std::nullopt;
}

// Prints an event with one unbuffered write, so that lines from different threads do not mix and no
// event is lost when the process is killed.
void Say(const json& event) {
  const std::string line = event.dump(-1, ' ', false, json::error_handler_t::replace) + "\n";
  std::string_view rest = line;
  while (!rest.empty()) {
    const ssize_t written = write(STDOUT_FILENO, rest.data(), rest.size());
    if (written < 0 && errno == EINTR) continue;
    // A write error means that the parent process, which reads our output, has exited. Exit too.
    if (written < 0) _exit(kExitIo);
    rest.remove_prefix(static_cast<std::size_t>(written));
  }
}

void Say(const Event& event) { Say(ToJson(event)); }

std::map<std::string, std::uint64_t> Hits() {
  std::map<std::string, std::uint64_t> hits;
  for (std::size_t i = 0; i < kFailpointCount; ++i) {
    const Failpoint point = Failpoint::At(i);
    if (FailpointHits(point) > 0) hits[std::string(point.info().name)] = FailpointHits(point);
  }
  return hits;
}

// Writes the changes of `op` to an external table file and ingests it.
Status Ingest(Db& db, const std::string& path, const Op& op) {
  auto table = TableFileBuilder::Create(path);
  if (!table.ok()) return table.error();
  for (const Change& change : op.changes) {
    if (Status added = table->Add(change.key, *change.value); !added.ok()) return added;
  }
  if (Status finished = table->Finish(); !finished.ok()) return finished;
  const IngestMode mode = op.id % 2 == 0 ? IngestMode::kMove : IngestMode::kCopy;
  return db.Ingest(std::vector<std::string>{path}, mode);
}

Status Load(Db& db, const Op& op) {
  auto load = db.NewBulkLoad();
  if (!load.ok()) return load.error();
  for (const Change& change : op.changes) {
    if (Status added = load->Add(change.key, *change.value); !added.ok()) return added;
  }
  return load->Commit();
}

Status Perform(Db& db, const std::string& directory, const Op& op) {
  const WriteOptions options{.durability = op.sync ? Durability::kSync : Durability::kBuffered};
  switch (op.kind) {
    case OpKind::kPut:
      return db.Put(op.changes.front().key, *op.changes.front().value, options);
    case OpKind::kDelete:
      return db.Delete(op.changes.front().key, options);
    case OpKind::kBatch: {
      WriteBatch batch;
      for (const Change& change : op.changes) {
        const Status added =
            change.value ? batch.Put(change.key, *change.value) : batch.Delete(change.key);
        if (!added.ok()) return added;
      }
      return db.Write(batch, options);
    }
    case OpKind::kSyncWal:
      return db.SyncWal();
    case OpKind::kFlush:
      return db.Flush();
    case OpKind::kCompact:
      return db.CompactRange();
    case OpKind::kCheckpoint:
      return db.Checkpoint(fmt::format("{}-checkpoint-{}", directory, op.id));
    case OpKind::kLoad:
      return Load(db, op);
    case OpKind::kIngest:
      return Ingest(db, fmt::format("{}-table-{}", directory, op.id), op);
    case OpKind::kBackup:
      return BackUp(db, directory, op.id);
  }
  return OkStatus();
}

// Runs the operations of one thread in order, and reports the start and outcome of each.
void Work(Db& db, const std::string& directory, const std::vector<Op>& ops, std::uint32_t thread) {
  std::size_t uncertain = 0;
  for (const Op& op : ops) {
    if (op.thread != thread) continue;
    Say(Event{.kind = "start", .op = op.id, .message = {}, .hits = {}});
    const Status outcome = Perform(db, directory, op);
    if (outcome.ok()) {
      Say(Event{.kind = "ack", .op = op.id, .message = {}, .hits = {}});
      continue;
    }
    Say(Event{.kind = "fail", .op = op.id, .message = outcome.ToString(), .hits = {}});
    if (!op.changes.empty() && ++uncertain == kUncertainMax) return;
  }
}

int Write(const Orders& orders) {
  std::vector<Op> ops;
  ops.reserve(orders.lines.size());
  for (const json& line : orders.lines) ops.push_back(OpFromJson(line));
  const auto directory = orders.head.at("directory").get<std::string>();
  const Settings settings = SettingsFromJson(orders.head.at("settings"));
  auto db = Db::Open(directory, ToOptions(settings));
  if (db.ok() && settings.change_retention > 0) {
    const Status retained = db->SetChangeRetention(settings.change_retention);
    if (!retained.ok()) db = retained.error();
  }
  if (!db.ok()) {
    Say(Event{.kind = "open_failed", .op = 0, .message = db.error().ToString(), .hits = Hits()});
    return kExitDone;
  }
  Say(Event{.kind = "ready", .op = 0, .message = {}, .hits = {}});
  std::vector<std::thread> threads;
  const auto thread_count = orders.head.at("threads").get<std::uint32_t>();
  threads.reserve(thread_count);
  for (std::uint32_t t = 0; t < thread_count; ++t) {
    threads.emplace_back([&, t] { Work(*db, directory, ops, t); });
  }
  for (std::thread& thread : threads) thread.join();
  if (!orders.head.at("close").get<bool>()) {
    Say(Event{.kind = "done", .op = 0, .message = {}, .hits = Hits()});
    // Block on standard input until the parent process kills this worker. If the input ends first,
    // the parent has exited, so exit too.
    while (std::cin.get() != std::char_traits<char>::eof()) {
    }
    _exit(kExitDone);
  }
  const Status closed = db->Close();
  Say(Event{.kind = "done", .op = 0, .message = {}, .hits = Hits()});
  Say(Event{.kind = closed.ok() ? "closed" : "close_failed",
            .op = 0,
            .message = closed.ok() ? "" : closed.ToString(),
            .hits = {}});
  return kExitDone;
}

void Problem(const std::string& message) {
  Say(Event{.kind = "problem", .op = 0, .message = message, .hits = {}});
}

State ScanForwards(Db& db) {
  State state;
  std::string last;
  Iterator it = db.NewIterator();
  for (it.SeekToFirst(); it.Valid(); it.Next()) {
    std::string key(it.key());
    if (!state.empty() && key <= last) Problem("scan: not in order at " + EscapeBytes(key));
    last = key;
    state.emplace(std::move(key), it.value());
  }
  if (!it.status().ok()) Problem("scan: " + it.status().ToString());
  return state;
}

void CompareBackwards(Db& db, const State& state) {
  auto want = state.rbegin();
  Iterator it = db.NewIterator();
  for (it.SeekToLast(); it.Valid(); it.Prev(), ++want) {
    if (want == state.rend()) return Problem("scan backwards: finds more than forwards");
    if (it.key() != want->first || it.value() != want->second) {
      return Problem("scan backwards: " + EscapeBytes(it.key()) + " where forwards shows " +
                     EscapeBytes(want->first));
    }
  }
  if (!it.status().ok()) Problem("scan backwards: " + it.status().ToString());
  if (want != state.rend()) Problem("scan backwards: ends before " + EscapeBytes(want->first));
}

void CompareGet(Db& db, const State& state, const std::string& key) {
  const auto value = db.Get(key);
  if (!value.ok()) return Problem("get: " + value.error().ToString());
  const auto it = state.find(key);
  const bool same = it == state.end() ? !value->has_value() : *value == it->second;
  if (!same) Problem("get and scan disagree about " + EscapeBytes(key));
}

int Check(const Orders& orders) {
  const auto directory = orders.head.at("directory").get<std::string>();
  const Options options = ToOptions(SettingsFromJson(orders.head.at("settings")));
  auto db = Db::Open(directory, options);
  if (!db.ok()) {
    Say(Event{.kind = "open_failed", .op = 0, .message = db.error().ToString(), .hits = {}});
    return kExitDone;
  }
  Say(Event{.kind = "ready", .op = 0, .message = {}, .hits = {}});
  const State state = ScanForwards(*db);
  for (const auto& [key, value] : state) {
    Say(json{{"event", "entry"}, {"key", BytesToJson(key)}, {"value", BytesToJson(value)}});
  }
  CompareBackwards(*db, state);
  for (const auto& [key, value] : state) CompareGet(*db, state, key);
  for (const json& line : orders.lines) CompareGet(*db, state, BytesFromJson(line.at("key")));
  const auto report = db->Verify({.depth = VerifyDepth::kTree});
  if (!report.ok()) Problem("verify: " + report.error().ToString());
  if (report.ok()) {
    for (const std::string& problem : report->problems) Problem("verify: " + problem);
  }
  const Status closed = db->Close();
  if (!closed.ok()) Problem("close: " + closed.ToString());
  const auto original = orders.head.at("original").get<std::string>();
  for (const std::string& fault : FaultsOfBackups(original, options)) Problem(fault);
  Say(Event{.kind = "checked", .op = 0, .message = {}, .hits = {}});
  return kExitDone;
}

}  // namespace

int RunWorker() {
  // Make the kernel kill this worker if its parent process dies.
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  const std::optional<Orders> orders = ReadOrders();
  if (!orders || orders->head.is_null()) return kExitUsage;
  try {
    const auto role = orders->head.at("role").get<std::string>();
    if (role == "write") return Write(*orders);
    if (role == "check") return Check(*orders);
  } catch (const std::exception& e) {
    std::cerr << "crash worker: invalid input: " << e.what() << "\n";
  }
  return kExitUsage;
}

}  // namespace beachdb::tools::crash
