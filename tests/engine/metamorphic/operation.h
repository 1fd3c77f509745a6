// Defines a history, which is a list of database operations (steps). The generator creates
// histories, the runner executes them, the shrinker minimises them, and the files in
// tests/engine/seeds/ store them.
//
// A step refers to snapshots, iterators and pinned values by slot number, and an empty slot is
// never an error. Any subsequence of a history is therefore a valid history, which shrinking
// requires.
//
// The text form has one step per line. ToText writes it and ParseOperation reads it:
//
//   write sync|buffered KEY=VALUE         writes one key
//   batch sync|buffered KEY=VALUE ...     writes zero or more keys as one batch
//   guarded sync|buffered STATE CONDITION KEY KEY=VALUE ...
//                                         writes a batch with a precondition on the first KEY
//   tick SECONDS                          advances the TTL clock
//   get STATE KEY
//   multiget STATE KEY ...
//   pin SLOT STATE KEY                    gets a value and keeps it pinned
//   unpin SLOT                            checks that the value is unchanged and releases it
//   snapshot SLOT      release SLOT
//   iterator SLOT STATE LOWER UPPER PREFIX
//   move SLOT first|last|next|prev        move SLOT seek|seekprev KEY
//   close SLOT
//   scan STATE LOWER UPPER PREFIX forward|reverse
//   explain STATE LOWER UPPER PREFIX      compares ExplainScan in both directions
//   load KEY=VALUE ...                    performs a bulk load
//   ingest TABLES KEY=VALUE ...           ingests up to TABLES external table files
//   disturbed TABLES KEY=VALUE ...        makes a WAL write fail, and writes the keys again with a
//                                         batch (TABLES = 1), a bulk load (2) or ingestion (3+)
//   flush      compact FROM TO      reopen      sync      verify      replica
//
// VALUE is #TAG:SIZE for a put, #TAG:SIZE@SECOND for a put with a TTL, - for a delete, or -END for
// a delete of the range [KEY, END). STATE is @- for the latest state, or @SLOT for a snapshot.
// CONDITION is absent, equal (to the current value), other (equal to a different value) or
// unchanged (since STATE).
//
// The runner writes a put as a marked put if its TAG leaves the remainder 3 when divided by 4.
//
// The steps load, ingest and disturbed use the last put of each key. They ignore TTLs and deletes.
//
// In a key, letters and digits appear literally and other bytes as %XX. Four or more equal bytes
// are written as (XX*COUNT), and the empty string as a dot.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"

namespace beachdb::metamorphic {

inline constexpr int kSlots = 6;  // slots for each of snapshots, iterators and pinned values

// Describes a generated value, so that even a large value takes only a few characters in a file.
struct ValueSpec {
  std::uint32_t tag = 0;  // unique for each write in a history, so that a stale value is detected
  std::uint32_t size = 0;
  std::string Bytes() const;
};

struct Write {
  std::string key;
  std::optional<ValueSpec> value;        // nullopt for a delete
  std::optional<std::uint32_t> ends_at;  // expiry time of a put, in seconds
  std::string range_end;                 // if not empty, the write deletes [key, range_end)
  // Returns false for an empty or inverted range, which shrinking can produce.
  bool IsReal() const { return range_end.empty() || key < range_end; }
};

enum class Condition : std::uint8_t { kAbsent, kEqual, kOther, kUnchanged };

enum class OpKind : std::uint8_t {
  kWrite,
  kBatch,
  kGuarded,
  kTick,
  kGet,
  kMultiGet,
  kPin,
  kUnpin,
  kSnapshot,
  kRelease,
  kIterator,
  kMove,
  kClose,
  kScan,
  kFlush,
  kCompact,
  kReopen,
  kSync,
  kVerify,
  kExplain,
  kLoad,
  kIngest,
  kDisturbed,
  kReplica,
};
inline constexpr std::size_t kOpKinds = static_cast<std::size_t>(OpKind::kReplica) + 1;

enum class Move : std::uint8_t { kFirst, kLast, kNext, kPrev, kSeek, kSeekForPrev };

struct Operation {
  static constexpr int kNewest = -1;

  OpKind kind = OpKind::kFlush;
  int slot = 0;
  int state = kNewest;               // slot of the snapshot to read from
  bool sync = false;                 // used by kWrite, kBatch and kGuarded
  bool reverse = false;              // used by kScan
  Move move = Move::kFirst;          // used by kMove
  Condition condition{};             // used by kGuarded
  std::uint32_t seconds = 0;         // used by kTick
  std::uint32_t tables = 1;          // used by kIngest (maximum number of files) and kDisturbed
  std::vector<Write> writes;         // used by all kinds that write; kWrite has exactly one
  std::vector<std::string> keys;     // used by kMultiGet; kGet, kPin, kMove and kGuarded have one
  std::string lower, upper, prefix;  // used by kIterator, kScan and kExplain; bounds of kCompact
};

using History = std::vector<Operation>;

// Returns the entries that a load or ingest step writes, in key order.
std::map<std::string, std::string> LoadedBy(const Operation& operation);

std::string ToText(const Operation& operation);
std::string ToText(const History& history);
// Parses one step. Returns a kInvalidArgument error that quotes the line if it is malformed.
Result<Operation> ParseOperation(std::string_view line);

std::string KeyToText(std::string_view key);
Result<std::string> KeyFromText(std::string_view text);

}  // namespace beachdb::metamorphic
