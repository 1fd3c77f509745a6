// Runs the commands of parcels against a database: on a reactor, in a pool, or in a turn.
//
// Keys are looked up ahead, kAhead at a time and across commands and parcels, so that their misses
// of the caches overlap; and no further ahead, so that few values are pinned.
//
// Thread safety: none. Lifetime: short; it pins values, and the parcels outlive it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/db.h"
#include "service/parcel.h"
#include "service/service.h"
#include "service/turn.h"

namespace beachdb::service {

class Session;

struct Value {
  std::string_view bytes;
  std::uint64_t ends_ms = 0;  // 0: never
};
using Found = std::optional<Value>;

class Evaluator {
 public:
  static constexpr std::size_t kAhead = 16;  // as many as the engine has in flight

  // What a command may use depends on the thread that runs it. A pool has neither.
  struct Place {
    Session* session = nullptr;  // its reactor, which must not wait for the device
    Turn* turn = nullptr;        // the sequencer
  };

  Evaluator(Service& service, Place place, std::uint64_t now_ms)
      : service_(service), db_(service.db.Current()), place_(place), now_ms_(now_ms) {}
  ~Evaluator() { service_.metrics.Add(key_reads_); }

  // Notes the keys of a parcel that is going to be run. Returns what Run wants to know of it.
  std::size_t Plan(const Parcel& parcel);
  // Runs the parcel's next command, and appends its reply. False, on a reactor alone: it needs the
  // device, and nothing has happened.
  bool Run(Parcel& parcel, std::size_t planned, std::string& out);
  // Run, until the parcel is done or its replies are enough for one trip. False: as Run.
  // REQUIRES: it is planned alone, or all that is planned has kAhead keys at most.
  bool RunSome(Parcel& parcel, std::size_t planned, std::string& out);
  bool RunSome(Parcel& parcel, std::string& out) { return RunSome(parcel, Plan(parcel), out); }
  std::size_t bytes_read() const { return bytes_read_; }  // of values

 private:
  friend class Call;
  static constexpr std::size_t kUnplanned = SIZE_MAX;

  Result<Found> Read(std::string_view key, std::size_t planned);
  void NoteTime(Parcel& parcel);

  Service& service_;
  const std::shared_ptr<Db> db_;
  const Place place_;
  const std::uint64_t now_ms_;
  std::vector<std::string_view> plan_;
  std::optional<Snapshot> snapshot_;  // for a command whose keys take several lookups
  // The latest two lookups, the newer one first, and where it begins in the plan.
  std::array<std::vector<KeyLookup>, 2> held_;
  std::size_t held_from_ = kUnplanned;
  std::size_t bytes_read_ = 0;
  KeyReads key_reads_;  // published at the end, to spare each command an atomic addition
  bool needs_device_ = false;
};

}  // namespace beachdb::service
