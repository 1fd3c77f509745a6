// Estimates how many bytes of each table are dead (deleted, overwritten or expired), and selects
// the tables that are worth rewriting.
//
// Entry counts are not enough for this, because one tombstone may hide ten bytes or a hundred
// megabytes. The survey samples each table at evenly spread byte offsets, so it picks an entry in
// proportion to its size, and checks whether the sampled entries are hidden or expired. It needs no
// stored metadata and therefore works on tables of every release. Samples are cached, and a later
// survey checks them only against newer data.
//
// The bytes of a table include the separated values that it refers to. Rewriting the table marks
// those values as dead, and a garbage collection then frees their space. References state sizes
// before compression. At rest, dead values are assumed to be incompressible and are compared with
// the stored size, so that they cannot hide among values that compress well.
//
// No table is selected until a sixteenth of all table bytes is dead, so a small delete never causes
// a rewrite. Which kinds of dead bytes count depends on how recently the database was written to
// (see Activity).
//
// Thread safety: not thread-safe.
// Memory: about 4 MiB of samples are cached. Tables whose samples do not fit are sampled again by
// each survey.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "background/version_finder.h"
#include "beachdb/result.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"

namespace beachdb {

// Says how recently the database was written to. The longer the database has been idle, the more
// readily a table is rewritten to drop dead (deleted, overwritten or expired) entries.
//
// Two kinds of dead entries trigger a rewrite only after ten seconds without writes (kResting):
// small values, and values that were overwritten by a value of similar size. Ordinary compactions
// already limit the space that such entries take, and reclaiming that space sooner would raise
// write amplification.
enum class Activity : std::uint8_t {
  kWriting,  // Rewrite a table if at least half of it consists of large, dead values.
  kPaused,   // Rewrite a table if at least a sixteenth of it consists of large, dead values.
  kResting,  // Rewrite a table if at least a sixteenth of it consists of dead entries.
};

// Describes a table that is worth rewriting because enough of its data is deleted, overwritten or
// expired.
struct SparseTable {
  int level = 0;
  FileRef file;
  double dead_share = 0;
  // How idle the database must be before this table is rewritten.
  Activity needs = Activity::kWriting;
};

struct SurveyResult {
  // The tables to rewrite. Tables with the largest share of obsolete data come first.
  std::vector<SparseTable> sparse;
  bool flush = false;  // If true, flushing the memtable would make more tables worth rewriting.
  // The time, in seconds, at which so many values will have expired that the tables should be
  // sampled again.
  std::uint64_t due = ExpiryClock::kNever;
  Status status;  // The first error from reading a table. Tables that cannot be read are skipped.
};

class SpaceSurvey {
 public:
  SpaceSurvey(EngineContext& context, LsmTree& tree, TableCache& tables)
      : context_(context), tree_(tree), tables_(tables) {}

  // Estimates how many bytes of each table are deleted, overwritten or expired, and returns the
  // tables to rewrite. `now` is the current time in seconds (ExpiryClock::InUseNow). Values that
  // expired at or before `horizon` may be removed (ExpiryClock::Horizon). If the callback `stopped`
  // returns true, the function returns an empty result at once.
  SurveyResult Run(Activity activity, std::uint64_t horizon, std::uint64_t now,
                   const std::function<bool()>& stopped);

 private:
  struct Sample {
    std::string key;
    ValueShape entry;
    bool tombstone = false;
    std::uint64_t weight = 0;  // The sample represents this many bytes of the table.
    // The tables have already been searched for newer versions of `key` with seqnos up to this
    // value.
    Seqno checked = 0;
    bool hidden = false;
    // The expiry time, in seconds, of the newer value that overwrote this entry. The field is 0
    // unless the entry was overwritten by a value of similar size.
    std::uint64_t replaced_until = 0;

    void HideBy(const ValueShape& newer);
  };
  struct DeadBytes {
    std::uint64_t large = 0;
    std::uint64_t all = 0;

    void Add(const Sample& sample, std::uint64_t now);
  };
  struct Tally {
    int level = 0;
    FileRef file;
    DeadBytes durable;  // the bytes that rewriting the table could free now
    // The bytes that rewriting the table could free after the memtables are flushed.
    DeadBytes flushed;
  };
  struct Round {
    Activity activity = Activity::kWriting;
    std::uint64_t horizon = 0;
    std::uint64_t now = 0;
    std::uint64_t table_bytes = 0;
    double value_scale = 1;  // the stored bytes for each byte of a separated value; at most 1
    std::uint64_t counted_bytes = 0;  // the sum of CountedSize over all tables
    // Maps each future time, in seconds, to the number of bytes that expire at that time.
    std::map<std::uint64_t, std::uint64_t> expiring;

    // Returns the size with which the dead bytes of `file` are compared.
    std::uint64_t CountedSize(const FileMetadata& file) const;
  };

  Result<std::vector<Sample>> TakeSamples(const FileRef& file, const Round& round);
  static Status SampleReferences(Table& table, const FileMetadata& file, const Round& round,
                                 std::vector<Sample>& samples);
  Status Examine(Round& round, std::vector<Sample>& samples, Tally& tally);
  std::vector<SparseTable> Select(const Round& round, const std::vector<Tally>& tallies,
                                  DeadBytes Tally::*which) const;
  std::uint64_t LeastWorthwhile() const;

  EngineContext& context_;
  LsmTree& tree_;
  TableCache& tables_;
  std::map<std::uint64_t, std::vector<Sample>> cached_;  // samples by file number
};

}  // namespace beachdb
