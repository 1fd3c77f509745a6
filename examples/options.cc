// Shows how to set options, how to receive log messages, and which error an invalid option causes.
// The example leaves its database in ./harbour.
#include <atomic>
#include <cstdio>
#include <string_view>

#include "beachdb/db.h"

namespace {

using beachdb::Code;
using beachdb::Db;
using beachdb::Error;
using beachdb::LogLevel;
using beachdb::Status;

Status Refused() {
  const auto db = Db::Open("harbour", {.memory_budget = 1000});
  if (db.ok()) return Error(Code::kConflict, "a thousand bytes were enough");
  std::printf("refused: %s\n", db.error().message().c_str());
  return beachdb::OkStatus();
}

Status SetUp() {
  std::atomic<int> lines = 0;
  // Name only the options that differ from the defaults. beachdb/options.h lists them all.
  auto db =
      Db::Open("harbour", {
                              // The total for memtables, indexes, filters and the block cache.
                              .memory_budget = 64u << 20,
                              .filter_bits_per_key = 12,
                              // The deepest level holds 90% of the data, so compress it harder.
                              .bottom_compression = beachdb::Compression::kZstd,
                              // May be called from any thread. By default, warnings go to stderr.
                              .log = [&](LogLevel, std::string_view) { ++lines; },
                          });
  if (!db.ok()) return db.error();
  if (auto put = db->Put("pier", "3"); !put.ok()) return put;
  if (db->GetStats().memory_budget != 64u << 20) return Error(Code::kConflict, "not what was set");
  if (auto closed = db->Close(); !closed.ok()) return closed;
  std::printf("the log had %d lines\n", lines.load());

  // Set create_if_missing to false to get an error instead of a new, empty database.
  const auto absent = Db::Open("nowhere", {.create_if_missing = false});
  if (absent.ok()) return Error(Code::kConflict, "a database was made");
  std::printf("absent: %s\n", absent.error().message().c_str());
  return beachdb::OkStatus();
}

}  // namespace

int main() {
  Status status = Refused();
  if (status.ok()) status = SetUp();
  if (!status.ok()) std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return status.ok() ? 0 : 1;
}
