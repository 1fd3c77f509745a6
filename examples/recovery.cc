// Shows crash recovery. A process writes some keys and is then killed. The next process that opens
// the database finds every acknowledged write. The example leaves its database in ./wreck.
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <string>

#include "beachdb/db.h"

namespace {

using beachdb::Code;
using beachdb::Db;
using beachdb::Error;
using beachdb::Status;

constexpr int kWrites = 100;

// Writes keys, and then kills its own process without closing or flushing the database. The writes
// are then stored only in the write-ahead log.
Status WriteAndDie() {
  auto db = Db::Open("wreck");
  if (!db.ok()) return db.error();
  for (int i = 0; i < kWrites; ++i) {
    // kSync, the default, survives a power failure. kBuffered survives only a crash of the process,
    // as in this example, but is faster because it does not wait for the disk.
    const beachdb::WriteOptions options = {.durability = beachdb::Durability::kBuffered};
    if (auto put = db->Put("plank " + std::to_string(i), "afloat", options); !put.ok()) return put;
  }
  kill(getpid(), SIGKILL);
  return beachdb::OkStatus();
}

Status CountPlanks() {
  auto db = Db::Open("wreck");  // recovers automatically by replaying the log
  if (!db.ok()) return db.error();
  int found = 0;
  {
    auto it = db->NewIterator({.prefix = "plank "});
    for (it.SeekToFirst(); it.Valid(); it.Next()) ++found;
    if (!it.status().ok()) return it.status();
  }
  std::printf("%d of %d writes were recovered\n", found, kWrites);
  if (found != kWrites) return Error(Code::kCorruption, "acknowledged writes are missing");
  return db->Close();
}

// Runs WriteAndDie in a child process, and waits until that process has been killed.
Status Crash() {
  const pid_t child = fork();
  if (child < 0) return Error(Code::kIoError, "fork failed");
  if (child == 0) {
    const Status status = WriteAndDie();
    std::fprintf(stderr, "%s\n", status.ToString().c_str());
    _exit(1);  // not reached unless a write failed
  }
  int ended = 0;
  waitpid(child, &ended, 0);
  if (!WIFSIGNALED(ended)) return Error(Code::kConflict, "the writer did not die as planned");
  std::printf("the writer was killed by signal %d\n", WTERMSIG(ended));
  return beachdb::OkStatus();
}

}  // namespace

int main() {
  Status status = Crash();
  if (status.ok()) status = CountPlanks();
  if (!status.ok()) std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return status.ok() ? 0 : 1;
}
