// Declares the functions that the workload table in workloads.cc refers to, grouped by source file.
// They prepare a workload, run it, or verify the database afterwards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "beachdb/result.h"
#include "bench/engine/workloads/workloads.h"

namespace beachdb::bench {

using Rows = Result<std::vector<Row>>;

// workloads_write.cc
Rows FillSeq(const Bench& bench);
Rows FillBatch(const Bench& bench);
Rows FillSeqBatch(const Bench& bench);
Rows FillThrice(const Bench& bench);  // writes every key three times, in random batches
Rows FillRandom(const Bench& bench);  // divides the keys among the threads
Rows FillSync(const Bench& bench);    // like FillRandom, but stops at the deadline
Rows SyncMany(const Bench& bench);
Rows SyncBatch(const Bench& bench);
Rows Overwrite(const Bench& bench);
Rows Compact(const Bench& bench);
Rows DeleteSeq(const Bench& bench);
Rows DeleteRanges(const Bench& bench);  // deletes every other range, then scans the rest

// workloads_read.cc
Rows ReadRandom(const Bench& bench);
Rows ReadMissing(const Bench& bench);
Rows ReadHot(const Bench& bench);
Rows MultiGet16(const Bench& bench);
Rows SeekAnd10(const Bench& bench);
Rows SeekAnd10Back(const Bench& bench);
Rows SeekAnd100(const Bench& bench);
Rows Scan(const Bench& bench);
Rows ScanReverse(const Bench& bench);
Rows ScanTombstones(const Bench& bench);
Rows ReadWhileWriting(const Bench& bench);

// workloads_ycsb.cc
Rows YcsbA(const Bench& bench);
Rows YcsbB(const Bench& bench);
Rows YcsbC(const Bench& bench);
Rows YcsbD(const Bench& bench);
Rows YcsbE(const Bench& bench);
Rows YcsbF(const Bench& bench);
Rows YcsbInSequence(const Bench& bench);  // runs LoadAndOverwrite, and then A, B, C, F, D and E
// The first checks that the keys added by YCSB D or E exist, and the second deletes them again.
Status HoldsTheAdded(const Bench& bench, const std::vector<Row>& rows);
Status DeleteTheAdded(const Bench& bench, const std::vector<Row>& rows);

// workloads_recovery.cc
Status LeaveALog(const Site& site);
Rows Recovery(const Bench& bench);
Rows Reopen(const Bench& bench);
Status HoldsTheLog(const Bench& bench, const std::vector<Row>& rows);

// workloads_cold.cc
void TakeAThird(Settings& settings);
Status LeaveABurst(const Site& site);
Status LeaveABurstAtRest(const Site& site);
Status LeaveARandomLoad(const Site& site);
Status LeaveASortedLoad(const Site& site);
// Runs short scans from random keys, in a store that holds only the last of every `step` keys.
Rows SeekAmong(const Bench& bench, std::uint64_t seeks, std::uint64_t step);
Rows FirstSeeks(const Bench& bench);
Rows LaterSeeks(const Bench& bench);  // measures after two seconds of seeks, or less with --quick
Rows SeeksAmongDeleted(const Bench& bench);
void SizeTheMixed(Settings& settings);
Rows MixedSizes(const Bench& bench);
void SizeTheQueue(Settings& settings);
Status LeaveAQueue(const Site& site);
Rows TurnTheQueue(const Bench& bench);

// workloads_large.cc
void SizeLargeValues(Settings& settings, std::size_t value_bytes);
Rows LargeValues(const Bench& bench);
void SizeMixedValues(Settings& settings);
Rows MixedValues(const Bench& bench);

// workloads_burst.cc
// Loads all keys, waits for background work, and then overwrites half as many random keys. Returns
// the rows "its load" and "its writes".
Rows LoadAndOverwrite(const Bench& bench);
Rows SeeksAfterWrites(const Bench& bench);
Rows SeeksAfterAPause(const Bench& bench);
Rows LaterSeeksAfterWrites(const Bench& bench);
void SizeTheQueues(Settings& settings);
Rows OneQueue(const Bench& bench);
Rows PriorityQueue(const Bench& bench);
Rows ManyQueues(const Bench& bench);

// workloads_huge.cc
Status LoadOnce(const Site& site);
Status LoadOnceAndFillPageCache(const Site& site);
Rows OpenAndRead(const Bench& bench);

// workloads_features.cc
void SizeFewAccounts(Settings& settings);
Rows Transfers(const Bench& bench);
Rows LiveReader(const Bench& bench);
Rows SeveralKeyspaces(const Bench& bench);
void SizeTheUpdates(Settings& settings);
Rows AddToCounters(const Bench& bench);
Rows AppendToValues(const Bench& bench);

// workloads_check.cc
Status HoldsAllKeys(const Bench& bench, const std::vector<Row>& rows);
Status HoldsTheAcknowledged(const Bench& bench, const std::vector<Row>& rows);
Status HoldsTheThinned(const Bench& bench, const std::vector<Row>& rows);
// Checks that the keys have the values that Overwrite wrote last.
Status HoldsTheNewest(const Bench& bench, const std::vector<Row>& rows);
// Checks a sample of the keys. The key with index i must have a value with the stamp newest[i].
Status CheckStamps(const Bench& bench, const std::vector<std::uint64_t>& newest);

// Overwrites use stamps from this value on, so that they differ from the stamps of the initial
// fill.
inline constexpr std::uint64_t kOverwriteStamp = std::uint64_t{1} << 32;
inline constexpr std::uint64_t kShortWalk = 10;  // records that a seek reads
inline constexpr double kZipfTheta = 0.99;

}  // namespace beachdb::bench
