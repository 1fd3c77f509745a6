// Estimates how many bytes of each table are dead (deleted, overwritten or expired), and selects
// the tables that are worth rewriting.
//
// Entry counts are not enough for this, because one tombstone may hide ten bytes or a hundred
// megabytes. The survey samples each table at evenly spread byte offsets, so it picks an entry in
// proportion to its size, and checks whether the sampled entries are hidden or expired. It needs no
// stored metadata and therefore works on tables of every release. Samples are cached, and a later
// survey checks them only against newer data.
//
// Nothing is selected until a sixteenth of all table bytes is dead, so a small delete never causes
// a rewrite. The write activity (see Activity) decides which dead bytes count.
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

// Says how recently the database was written to. Small values, and values that were replaced by
// ones of similar size, count as dead only after ten seconds without writes (kResting). The level
// sizes already bound their space, and reclaiming it sooner would raise write amplification.
enum class Activity : std::uint8_t {
  kWriting,  // A table is rewritten if dead large values take half of it.
  kPaused,   // A table is rewritten if dead large values take a sixteenth of it.
  kResting,  // A table is rewritten if dead entries of any kind take a sixteenth of it.
};

// Describes a table that holds enough dead bytes to be rewritten.
struct SparseTable {
  int level = 0;
  FileRef file;
  double dead_share = 0;
  // The rewrite starts only if the database is at least this idle.
  Activity needs = Activity::kWriting;
};

struct SurveyResult {
  std::vector<SparseTable> sparse;  // The table with the largest dead share comes first.
  bool flush = false;  // If true, flushing the memtable would make more tables worth rewriting.
  // At this second, expiring values may change the result.
  std::uint64_t due = ExpiryClock::kNever;
  Status status;  // the first error; the table that caused it was skipped
};

class SpaceSurvey {
 public:
  SpaceSurvey(EngineContext& context, LsmTree& tree, TableCache& tables)
      : context_(context), tree_(tree), tables_(tables) {}

  // Surveys all tables. `horizon` is ExpiryClock::Horizon, and `now` is ExpiryClock::InUseNow.
  // Returns an empty result as soon as `stopped` returns true.
  SurveyResult Run(Activity activity, std::uint64_t horizon, std::uint64_t now,
                   const std::function<bool()>& stopped);

 private:
  struct Sample {
    std::string key;
    ValueShape entry;
    bool tombstone = false;
    std::uint64_t weight = 0;  // The sample represents this many bytes of the table.
    Seqno checked = 0;         // Tables have been searched for versions up to this seqno.
    bool hidden = false;
    // Until this second, a live value of similar size replaces the hidden entry. It is 0 if there
    // is no such value.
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
    DeadBytes durable;  // A rewrite could drop these bytes now.
    DeadBytes flushed;  // A rewrite could drop these bytes after a flush.
  };
  struct Round {
    Activity activity = Activity::kWriting;
    std::uint64_t horizon = 0;
    std::uint64_t now = 0;
    std::uint64_t table_bytes = 0;
    std::map<std::uint64_t, std::uint64_t> expiring;  // the bytes that expire in each second
  };

  Result<std::vector<Sample>> TakeSamples(const FileRef& file, std::uint64_t table_bytes);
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
