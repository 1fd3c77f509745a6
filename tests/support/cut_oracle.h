// Decides which contents a database may have after a power cut, given the calls that it had
// acknowledged before the cut.
//
// Every writer uses its own keys and numbers its batches 1, 2, 3 and so on. Each batch also stores
// its number under the writer's marker key. Batches are atomic and survive in order, so the marker
// found after a cut determines the value of every key of that writer.
//
// Points in time are indexes into the journal of the simulated disk (sim/sim_disk.h). A cut at
// event k happens after all events with an index below k.
//
// These types are not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/write_batch.h"

namespace beachdb {

using KeyValues = std::map<std::string, std::string>;

inline constexpr std::uint64_t kNever = UINT64_MAX;

struct BatchTrace {
  std::uint64_t started = 0;
  std::uint64_t acknowledged = kNever;
  bool sync = false;
  std::uint32_t operations = 0;
};

// Records which batches one writer wrote, and when.
struct WriterLog {
  std::uint64_t base = 0;                // number of batches that existed before this run
  std::vector<KeyValues> states = {{}};  // [i] holds the writer's data after batch base + i
  std::vector<BatchTrace> batches;       // [i] describes batch base + i + 1

  std::uint64_t last() const { return base + batches.size(); }
  const KeyValues& StateAt(std::uint64_t batch) const { return states[batch - base]; }
  // Returns the number of the last batch acknowledged before `time`, or `base` if there is none.
  std::uint64_t AcknowledgedBefore(std::uint64_t time) const;
};

// Records a call such as SyncWal, Flush or Close. Once the call has returned, every write that was
// acknowledged before it started must be durable.
struct Barrier {
  std::uint64_t started = 0;
  std::uint64_t acknowledged = kNever;
};

// Records a result of Db::DurableIndex. From time `told` on, the first writer's batches up to and
// including `batch` must be durable.
struct Promise {
  std::uint64_t told = 0;
  std::uint64_t batch = 0;
};

struct CutOracle {
  std::uint64_t base_seqno = 0;  // number of operations that existed before this run
  // True if an earlier cut left random bytes in files, so that recovery may be unable to identify
  // them.
  bool noise = false;
  std::vector<WriterLog> writers;
  std::vector<Barrier> barriers;
  std::vector<Promise> promises;

  // Checks that the markers in `found`, one per writer, are allowed after a cut at event `cut`.
  // `everything_kept` means that all data passed to the kernel survived, as it does in a process
  // crash. Returns a description of the violation, or an empty string if there is none.
  std::string Judge(const std::vector<std::uint64_t>& found, std::uint64_t cut,
                    bool everything_kept) const;
  // Return the expected contents and the expected last sequence number, given the last surviving
  // batch of each writer.
  KeyValues StateAt(const std::vector<std::uint64_t>& found) const;
  std::uint64_t SeqnoAt(const std::vector<std::uint64_t>& found) const;
};

std::string MarkerKey(std::size_t writer);

// Holds the parameters of MakeBatch, which generates batch `number` of a writer and also applies it
// to `state`. `epoch` distinguishes batches that have the same number but were written before and
// after a power cut.
struct BatchShape {
  std::uint64_t seed = 0;
  std::uint64_t epoch = 0;
  std::uint64_t keys = 12;         // number of keys per writer
  std::uint64_t value_max = 200;   // in bytes
  std::uint64_t large_one_in = 0;  // 1 in this many values has large_value bytes; 0 for none
  std::uint64_t large_value = 0;
};
WriteBatch MakeBatch(const BatchShape& shape, std::size_t writer, std::uint64_t number,
                     KeyValues& state);

}  // namespace beachdb
