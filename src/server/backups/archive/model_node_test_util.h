// A server for the archiver's tests. Its log is a list in memory, which it applies to a real
// database on its simulated disk whenever the archiver asks for a checkpoint.
//
// Only the threads of the simulation may use these types. They never run at the same time, so
// nothing here has a lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "archive/archiver.h"
#include "archive/log_source.h"
#include "base/logger.h"
#include "sim/sim_machine.h"
#include "sim/sim_store.h"

namespace beachdb::archive::model {

inline constexpr std::uint64_t kSecond = 1'000'000'000;
inline constexpr const char* kCheckpointFolder = "/checkpoint";

using Contents = std::map<std::string, std::string>;

struct Operation {
  ChangeKind kind = ChangeKind::kPut;
  std::string key;
  std::string value = {};  // or the end of the range
};

struct ModelEntry {
  std::uint64_t history = 0;
  std::uint64_t time_ms = 0;
  std::vector<Operation> operations = {};  // empty for an entry without writes
};

// The committed entries of a server or a cluster. The first one has the position 1.
struct CommittedLog {
  std::vector<ModelEntry> entries;

  std::uint64_t last() const { return entries.size(); }
  const ModelEntry& At(std::uint64_t position) const { return entries.at(position - 1); }
  Contents StateAt(std::uint64_t position) const;
  // These functions return 0 if there is no such write.
  std::uint64_t WriteAfter(std::uint64_t position) const;
  std::uint64_t WriteUpTo(std::uint64_t position) const;
};

// Returns the options of a small, silent database without a WAL.
Options NodeDbOptions(Environment& environment);

class ModelNode final : public LogSource {
 public:
  ModelNode(SimWorld& world, SimLan& lan) : machine(world, lan) {}

  std::optional<SourceIdentity> identity() override { return id; }
  Status StartNewTimeline() override;
  bool leads() override { return is_leader; }
  std::uint64_t last_write() override {
    const std::uint64_t position = log->WriteUpTo(applied);
    return position > snapshot ? position : 0;
  }
  Result<Point> Latest() override { return PointAt(applied); }
  Result<SourceRead> Read(Point after, std::size_t bytes_max) override;
  void Release(Point point) override;
  Result<std::uint64_t> Checkpoint(const std::string& directory) override;

  bool runs() const { return archiver.has_value() && !machine.crashed(); }
  LogId log_id() const { return {id.timeline, 0}; }
  // Returns the number of lines in the log of messages that contain `text`.
  std::size_t CountLines(const std::string& text) const;

  SimMachine machine;
  SourceIdentity id;
  std::set<std::uint64_t> earlier_timelines;
  CommittedLog* log = nullptr;
  std::uint64_t history = 0;  // of the next entries of a standalone server
  bool is_leader = false;
  bool is_cut_off = false;  // It receives no entries.
  // The node has the entries in (floor, applied], and knows only the term of the one at `snapshot`.
  std::uint64_t floor = 0;
  std::uint64_t applied = 0;
  std::uint64_t snapshot = 0;
  std::function<void(Point)> on_release;
  std::function<void(SourceRead::Outcome)> on_read;

  std::vector<std::string> lines;
  const Logger logger{[this](LogLevel, std::string_view line) { lines.emplace_back(line); }};
  std::optional<SimStore> store;
  std::optional<Archiver> archiver;

 private:
  Point PointAt(std::uint64_t position) const;
  SourceRead::Outcome Judge(Point after) const;
  Status ApplyLog(Db& db) const;
};

}  // namespace beachdb::archive::model
