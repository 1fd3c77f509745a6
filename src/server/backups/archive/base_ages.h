// Measures the ages of a log's bases with the monotonic clock, which no change of the system clock
// affects. An age counts only the time for which some server has run since it saw the base, so it
// is never too high. The writer stores the ages in the archive, and the next writer counts on from
// there. "Ages" in docs/internals/formats/archive.md specifies the object:
//
//   beachdb-archive-ages 1
//   timeline 9f86d081884c7d65
//   log 0
//   base <number> <position> <age in milliseconds>
//   end <CRC-32C of the lines above>
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "archive/catalog.h"
#include "archive/survey.h"
#include "archive/writer_state.h"
#include "beachdb/result.h"

namespace beachdb::archive {

struct BaseAge {
  std::uint64_t number = 0;
  std::uint64_t position = 0;  // The numbers start again if somebody empties the archive.
  std::uint64_t age_ms = 0;
};

struct AgeList {
  LogId log;
  std::vector<BaseAge> ages;
};

std::string EncodeAgeList(const AgeList& list);
// Returns kCorruption if the text is damaged, and kNotSupported if it has a newer version.
Result<AgeList> DecodeAgeList(std::string_view text);

// The contents of all age lists of a log. A base may occur several times.
struct StoredAges {
  // Returns the highest age of a base, or 0.
  std::uint64_t AgeMsOf(std::uint64_t number, std::uint64_t position) const;

  std::vector<BaseAge> ages;         // sorted by number
  std::vector<std::string> objects;  // the names of the lists, including the damaged ones
};

// Reads the age lists of a log. A damaged list counts as empty, which only delays the pruning.
Result<StoredAges> ReadStoredAges(const LogCatalog& catalog);

// Holds the ages that one server knows. It is not thread-safe.
class BaseAges {
 public:
  BaseAges(const WriterContext& context, LogId log);

  // Starts to measure a base that exists, unless it is known already.
  void Add(std::uint64_t number, std::uint64_t position);
  // Adds the bases of a survey, and forgets all others.
  void Replace(std::span<const BaseSummary> bases);
  // Returns the number of the newest base that is at least `keep_ms` old, or 0.
  std::uint64_t NewestOldBase(std::uint64_t keep_ms) const;

  // Reads and stores the ages if that is due. Only a writer sends requests, and only until the
  // archive shows that its bases are old enough. A failure is logged, and tried again after a
  // pause that doubles.
  void Step(const LogFacts& facts);

 private:
  struct Entry {
    std::uint64_t position = 0;
    std::uint64_t age_ms = 0;  // at the monotonic time `at_nanos`
    std::uint64_t at_nanos = 0;
    std::uint64_t stored_ms = 0;  // the age that the archive is known to have
  };

  std::uint64_t KeepMs() const { return context_.options.schedule().keep_nanos / 1'000'000; }
  std::uint64_t AgeMsOf(const Entry& entry) const;
  // Returns whether a deletion depends on an age that the archive does not show yet.
  bool NeedsStoring() const;
  // Returns the monotonic time of the next Exchange, if the head is at `position`.
  // REQUIRES: a base is known.
  std::uint64_t DueNanos(std::uint64_t position) const;
  // Adopts the higher ages in the archive, and then replaces its lists by a new one.
  Status Exchange();

  const WriterContext& context_;
  const LogCatalog catalog_;
  std::map<std::uint64_t, Entry> bases_;  // by number
  // When this server first read the ages as the writer. It is unset while another one writes.
  std::optional<std::uint64_t> loaded_nanos_;
  std::uint64_t due_nanos_ = 0;
  // The next Exchange waits until this time while the head stays where it was at the latest one.
  std::uint64_t idle_due_nanos_ = 0;
  std::uint64_t exchanged_position_ = 0;
  GrowingPause backoff_;
  bool has_failed_ = false;
};

}  // namespace beachdb::archive
