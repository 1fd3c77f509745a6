// Measures WAL appends, syncs and recovery. docs/internals/decisions/0005-wal.md explains the
// design. Compare results only within one run, because absolute times vary with the machine.
//
// The files are created in the working directory, so run this on the disk that you want to measure.
#include <cstdint>
#include <filesystem>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <benchmark/benchmark.h>

#include "base/check.h"
#include "base/logger.h"
#include "beachdb/write_batch.h"
#include "format/file_names.h"
#include "io/file_system.h"
#include "wal/log_recovery.h"
#include "wal/log_writer.h"

namespace beachdb {
namespace {

constexpr std::uint64_t kCapacity = 64u << 20;
constexpr DatabaseId kDatabase = {1};

// Creates WAL files in a temporary directory, which the destructor removes.
class Logs {
 public:
  Logs() {
    std::filesystem::remove_all(kDirectory);
    std::filesystem::create_directory(kDirectory);
  }
  ~Logs() { std::filesystem::remove_all(kDirectory); }
  Logs(const Logs&) = delete;
  Logs& operator=(const Logs&) = delete;

  static std::string Path(std::uint64_t number) { return JoinPath(kDirectory, LogName(number)); }

  std::unique_ptr<LogWriter> Create() {
    const FileIdentity identity{kDatabase, ++number_};
    auto log = LogWriter::Create(PosixFileSystem(), Path(number_), identity, {kCapacity}, 1);
    CHECK(log.ok());
    return std::move(log).value();
  }
  // Returns a recycled WAL file, all of whose disk blocks have been written before.
  std::unique_ptr<LogWriter> Recycled() {
    auto old = Create();
    const std::string zeros(kCapacity - kLogDataStart, '\0');
    auto file = PosixFileSystem().Open(old->path(), OpenMode::kReadWrite);
    CHECK(file.ok() && (*file)->WriteAt(kLogDataStart, zeros).ok() && (*file)->Sync().ok());
    const std::string from = Path(number_++);
    auto log = LogWriter::Recycle(PosixFileSystem(), from, Path(number_), {kDatabase, number_},
                                  {kCapacity}, {.written_through = kCapacity, .synced = true}, 1);
    CHECK(log.ok());
    return std::move(log).value();
  }

  static constexpr const char* kDirectory = "wal_bench.tmp";

 private:
  std::uint64_t number_ = 0;
};

std::string Batch() {
  WriteBatch batch;
  CHECK(batch.Put("key0000000000000", std::string(100, 'v')).ok());
  return std::string(batch.bytes());
}

void Append(benchmark::State& state, LogPath how) {
  Logs logs;
  auto log = logs.Recycled();
  const std::string batch = Batch();
  Seqno seqno = 1;
  for (auto _ : state) {
    if (!log->HasRoom(batch.size(), 1)) {
      state.PauseTiming();
      log = logs.Recycled();
      state.ResumeTiming();
    }
    const LogEntry entry{seqno++, 0, batch};
    CHECK(log->Append(std::span(&entry, 1), 0, how).ok());
  }
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK_CAPTURE(Append, staged, LogPath::kStaged);
BENCHMARK_CAPTURE(Append, written, LogPath::kWritten);

enum class Blocks : std::uint8_t { kRecycled, kUnwritten, kPrewritten };

// Measures sequential commits that each append and sync.
void AppendAndSync(benchmark::State& state, Blocks blocks) {
  Logs logs;
  const auto make = [&] { return blocks == Blocks::kRecycled ? logs.Recycled() : logs.Create(); };
  auto log = make();
  // First write past the region that Create has already filled, so that every sync hits the kind of
  // blocks that `blocks` specifies.
  const std::string batch = Batch();
  const std::string large(LogWriter::kPrewriteBytes, 'x');
  Seqno seqno = 1;
  const auto append = [&](std::string_view bytes) {
    const LogEntry entry{seqno++, 0, bytes};
    CHECK(log->Append(std::span(&entry, 1), 0, LogPath::kWritten).ok());
  };
  append(large);
  CHECK(log->Sync().ok());
  for (auto _ : state) {
    append(batch);
    CHECK(log->Sync().ok());
    if (blocks == Blocks::kPrewritten && log->needs_prewrite()) {
      state.PauseTiming();  // in a database, a background thread does this
      CHECK(log->PrewriteAhead().ok());
      state.ResumeTiming();
    }
    CHECK(log->HasRoom(batch.size(), 1));
  }
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK_CAPTURE(AppendAndSync, recycled, Blocks::kRecycled)->UseRealTime();
BENCHMARK_CAPTURE(AppendAndSync, prewritten, Blocks::kPrewritten)->UseRealTime();
BENCHMARK_CAPTURE(AppendAndSync, unwritten, Blocks::kUnwritten)->UseRealTime();

// Measures reading and validating 256 MiB of WAL files with 2.2 million batches. The batches are
// not applied.
void Recover(benchmark::State& state) {
  Logs logs;
  std::vector<std::uint64_t> numbers;
  const std::string batch = Batch();
  Seqno seqno = 1;
  std::uint64_t bytes = 0;
  for (int i = 0; i < 4; ++i) {
    const auto log = logs.Create();
    numbers.push_back(log->number());
    for (; log->HasRoom(batch.size(), 1); ++seqno) {
      const LogEntry entry{seqno, 0, batch};
      CHECK(log->Append(std::span(&entry, 1), 0, LogPath::kStaged).ok());
    }
    bytes += log->bytes_appended();
  }
  const Logger logger([](LogLevel, std::string_view) {});
  for (auto _ : state) {
    const auto report =
        RecoverLogs(PosixFileSystem(), Logs::kDirectory, kDatabase, numbers, 0, logger,
                    [](Seqno, std::uint64_t, std::string_view) { return OkStatus(); });
    CHECK(report.ok() && report->last_seqno == seqno - 1);
  }
  state.SetBytesProcessed(static_cast<std::int64_t>(bytes) * state.iterations());
}
BENCHMARK(Recover)->Unit(benchmark::kMillisecond);

}  // namespace
}  // namespace beachdb
