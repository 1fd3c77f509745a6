#include "bench/engine/workloads/groups.h"

#include "bench/engine/workloads/workload_functions.h"

namespace beachdb::bench {
namespace {

// clang-format off

Group LargeGroup() {
  Settings defaults;
  defaults.large_bytes = 1u << 30;
  defaults.store.cache_bytes = 192u << 20;  // two write buffers bring this to 256 MiB
  return {"large", defaults, {"beachdb", "rocksdb", "rocksdb-blob", "leveldb", "lmdb"}, {
      {.name = "4k", .what = "fill, overwrite and get --large-bytes of incompressible 4 KiB values",
       .run = LargeValues, .resize = [](Settings& s) { SizeLargeValues(s, 4u << 10); }, .cold = true},
      {.name = "64k", .what = "the same with 64 KiB values",
       .run = LargeValues, .resize = [](Settings& s) { SizeLargeValues(s, 64u << 10); }, .cold = true},
      {.name = "1m", .what = "the same with 1 MiB values",
       .run = LargeValues, .resize = [](Settings& s) { SizeLargeValues(s, 1u << 20); }, .cold = true},
      {.name = "mixed", .what = "the operations of mixed sizes on 2 threads, for twice --seconds",
       .threads = 2, .run = MixedValues, .resize = SizeMixedValues, .cold = true},
  }};
}

Group BurstGroup() {
  Settings defaults;
  defaults.keys = 2'000'000;
  defaults.seconds = 1;
  defaults.store.cache_bytes = 1u << 30;
  return {"burst", defaults, {"beachdb", "rocksdb", "leveldb", "lmdb"}, {
      {.name = "first seeks", .what = "the first seeks (--keys / 50) directly after --keys / 2 overwrites",
       .run = SeeksAfterWrites, .cold = true},
      {.name = "paused seeks", .what = "the same after a pause of --seconds",
       .run = SeeksAfterAPause, .cold = true},
      {.name = "busy seeks", .what = "the third second of seeks after those overwrites, beside a busy process",
       .run = LaterSeeksAfterWrites, .busy_neighbour = true, .cold = true},
      {.name = "ycsb-e last", .what = "YCSB E directly after those overwrites and YCSB A, B, C, F and D",
       .threads = 2, .run = YcsbInSequence, .cold = true},
      {.name = "one queue", .what = "push, read the first with a new iterator, delete it; --keys / 20 are waiting",
       .run = OneQueue, .resize = SizeTheQueues, .cold = true},
      {.name = "priority queue", .what = "the same, but one push in ten lands before the head",
       .run = PriorityQueue, .resize = SizeTheQueues, .cold = true},
      {.name = "1000 queues", .what = "the same items in 1,000 queues, which are chosen at random",
       .run = ManyQueues, .resize = SizeTheQueues, .cold = true},
  }};
}

Group HugeGroup() {
  Settings defaults;
  defaults.keys = 200'000'000;
  defaults.value_bytes = kMinValueBytes;
  defaults.seconds = 5;
  defaults.store.cache_bytes = 128u << 20;
  defaults.store.only_reads = true;
  return {"huge", defaults, {"beachdb", "rocksdb-partitioned"}, {
      {.name = "direct", .what = "open a bulk-loaded database and get random keys, with direct reads",
       .run = OpenAndRead, .prepare = LoadOnce, .direct_reads = true, .cold = true, .shares_load = true},
      {.name = "page cache", .what = "the same through the page cache, after reading all files once",
       .run = OpenAndRead, .prepare = LoadOnceAndFillPageCache, .cold = true, .shares_load = true},
  }};
}

Group FeaturesGroup() {
  using enum Feature;
  Settings defaults;
  defaults.keys = 100'000;
  defaults.seconds = 0.5;
  return {"features", defaults, {"beachdb", "rocksdb"}, {
      {.name = "transfer-1", .what = "transactions that move an amount between two of --keys accounts, 1 thread",
       .run = Transfers, .cold = true, .feature = kTransactions},
      {.name = "transfer-4", .what = "the same with 4 threads",
       .threads = 4, .run = Transfers, .cold = true, .feature = kTransactions},
      {.name = "transfer-4 hot", .what = "the same with only 10 accounts",
       .threads = 4, .run = Transfers, .resize = SizeFewAccounts, .cold = true, .feature = kTransactions},
      {.name = "transfersync-1", .what = "transfer-1 with synced commits",
       .ack = Ack::kSynced, .run = Transfers, .cold = true, .feature = kTransactions},
      {.name = "transfersync-16", .what = "the same with 16 threads",
       .ack = Ack::kSynced, .threads = 16, .run = Transfers, .cold = true, .feature = kTransactions},
      {.name = "refresh", .what = "refresh a read-only handle and get a key, with no change and after 10 puts",
       .run = LiveReader, .cold = true, .feature = kLiveReader},
      {.name = "keyspaces", .what = "put and get --keys records in 16 keyspaces, then clear 8 of them",
       .run = SeveralKeyspaces, .cold = true, .feature = kKeyspaces},
      {.name = "add-1", .what = "--keys atomic adds to --keys / 100 counters, then one get of each; 1 thread",
       .run = AddToCounters, .resize = SizeTheUpdates, .cold = true, .feature = kAdd},
      {.name = "add-4", .what = "the same with 4 threads",
       .threads = 4, .run = AddToCounters, .resize = SizeTheUpdates, .cold = true, .feature = kAdd},
      {.name = "append", .what = "100 atomic appends of 24 bytes to each of --keys / 100 values, then one get of each",
       .run = AppendToValues, .resize = SizeTheUpdates, .cold = true, .feature = kAppend},
  }};
}

// clang-format on

}  // namespace

std::vector<Group> AllGroups() {
  return {LargeGroup(), BurstGroup(), HugeGroup(), FeaturesGroup()};
}

}  // namespace beachdb::bench
