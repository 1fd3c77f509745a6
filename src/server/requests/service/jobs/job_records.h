// Ends the receipt of a job in the batch in which its library records it (see libraries.h).
//
// The leader keeps a map from the identities of jobs to their open receipts. A receipt that the map
// lacks is left to the rules of its connection. Each use of an entry checks the receipt, so an
// entry may outlive it.
//
// Thread safety: none. Only the shard's sequencer uses this class.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "beachdb/result.h"
#include "service/jobs/libraries.h"
#include "service/keyspace.h"

namespace beachdb::service {

class Call;

class JobRecords {
 public:
  // The map holds this many receipts, and forgets the oldest first.
  static constexpr std::size_t kReceiptsMax = 65'536;

  // Notes a receipt that the call writes for one job. REQUIRES: the job has an identity.
  void Add(const Call& call, std::uint64_t number, std::string_view queue,
           const ElementTraits& job);
  // Returns whether the worker that pops this job will record it.
  bool IsExpected(std::string_view queue, const ElementTraits& job) const;
  // If the call, which has succeeded, is the record of a job with an open receipt, deletes that.
  Status EndReceipt(Call& call);

  // These two functions note that a receipt has ended without a record.
  void NoteConfirmed(std::uint64_t number);
  void NoteReturned(std::uint64_t number) { Remove(number); }
  // Empties the map, because another leader has written receipts. The next record rebuilds it.
  void Invalidate();

 private:
  struct Job {
    std::uint64_t identity;  // It includes the database.
    std::uint64_t queue;     // a hash of the engine key
    bool shows_setting;      // true if its record, or the lack of one, shows whether records are on
  };

  void Insert(std::uint64_t number, std::string_view queue, const ElementTraits& job);
  std::optional<Job> Remove(std::uint64_t number);
  Status Load(const Call& call);
  // Returns the only open receipt with this identity. If equal jobs have several, it is unknown
  // which one the record names, and the result is nullopt.
  Result<std::optional<std::uint64_t>> FindOnlyReceipt(Call& call, std::uint64_t identity);
  void SetMissesLeft(std::uint64_t queue, int misses);

  std::map<std::uint64_t, Job> jobs_;                              // by the receipt's number
  std::set<std::pair<std::uint64_t, std::uint64_t>> by_identity_;  // with the receipt's number
  std::bitset<kDatabases> loaded_;
  // The number of jobs that a queue's workers must confirm without a record, until no record is
  // expected of them. It is 1 for a queue without an entry.
  std::unordered_map<std::uint64_t, int> misses_left_;
};

}  // namespace beachdb::service
