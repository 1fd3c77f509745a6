// A database on a simulated disk that holds a queue. Its background work runs only on request or
// when a call waits for it, so every run of a test does the same work.
#pragma once

#include <string>
#include <string_view>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::history_cost {

inline constexpr std::string_view kQueue = "queue/";

inline std::string Item(int number) { return fmt::format("{}{:07}", kQueue, number); }

// Returns the first key of the queue, or an empty string. `handle` is a Db or a Transaction.
template <typename Handle>
std::string Head(Handle& handle) {
  Iterator it = handle.NewIterator({.prefix = kQueue});
  it.SeekToFirst();
  return std::string(it.Valid() ? it.key() : "");
}

template <typename Handle>
std::string Tail(Handle& handle) {
  Iterator it = handle.NewIterator({.prefix = kQueue});
  it.SeekToLast();
  return std::string(it.Valid() ? it.key() : "");
}

struct QueueDb {
  void Push() { ASSERT_TRUE(db.Put(Item(pushed++), "1").ok()); }
  void PushAndPop() {
    Push();
    ASSERT_TRUE(db.Delete(Head(db)).ok());
  }

  SimDisk disk;
  SimWorld world{disk, 1, SimWorld::Threads::kInline};
  const Options options{.log = [](LogLevel, std::string_view) {}, .environment = &world};
  Db db = Db::Open("/db", options).value();
  int pushed = 0;
};

}  // namespace beachdb::history_cost
