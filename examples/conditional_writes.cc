// Shows conditional writes: a counter that uses compare-and-set, a transfer that uses an optimistic
// transaction, and a lock with a TTL. The example leaves its database in ./accounts.
#include <cstdio>
#include <ctime>
#include <string>
#include <string_view>

#include "beachdb/db.h"

namespace {

using beachdb::BatchBuilder;
using beachdb::Code;
using beachdb::Db;
using beachdb::Error;
using beachdb::Snapshot;
using beachdb::Status;
using beachdb::WriteBatch;

bool IsConflict(const Status& status) {
  return !status.ok() && status.error().code() == Code::kConflict;
}

// Increments a counter with compare-and-set, so that no concurrent increment is lost.
Status Increment(Db& db, std::string_view key) {
  for (;;) {
    auto seen = db.Get(key);
    if (!seen.ok()) return seen.error();
    WriteBatch batch;
    const Status required =
        seen->has_value() ? batch.RequireEqual(key, **seen) : batch.RequireAbsent(key);
    if (!required.ok()) return required;
    const int next = seen->has_value() ? std::stoi(**seen) + 1 : 1;
    if (auto put = batch.Put(key, std::to_string(next)); !put.ok()) return put;
    const Status written = db.Write(batch);
    if (!IsConflict(written)) return written;  // on a conflict, read the new value and retry
  }
}

// Transfers `amount` in an optimistic transaction. It reads from a snapshot, and commits only if
// the keys that it read have not changed. `meanwhile` simulates other threads that run between the
// reads and the commit.
template <typename Meanwhile>
Status Transfer(Db& db, std::string_view from, std::string_view to, int amount,
                Meanwhile meanwhile) {
  const Snapshot snapshot = db.GetSnapshot();
  auto source = db.Get(from, {.snapshot = &snapshot});
  auto target = db.Get(to, {.snapshot = &snapshot});
  if (!source.ok()) return source.error();
  if (!target.ok()) return target.error();
  meanwhile();
  const int left = std::stoi(source->value_or("0")) - amount;
  const int right = std::stoi(target->value_or("0")) + amount;
  return BatchBuilder()
      .RequireUnchanged(from, snapshot)
      .RequireUnchanged(to, snapshot)
      .Put(from, std::to_string(left))
      .Put(to, std::to_string(right))
      .WriteTo(db);
}

// Tries to acquire a lock. The lock expires after `seconds`, so it is released even if its holder
// crashes.
Status TryLock(Db& db, std::string_view name, std::string_view holder, int seconds) {
  const auto now = static_cast<std::uint64_t>(std::time(nullptr));
  return BatchBuilder()
      .RequireAbsent(name)
      .PutExpiring(name, holder, now + static_cast<std::uint64_t>(seconds))
      .WriteTo(db);
}

Status Run() {
  auto db = Db::Open("accounts");
  if (!db.ok()) return db.error();
  for (int i = 0; i < 3; ++i) {
    if (auto done = Increment(*db, "visits"); !done.ok()) return done;
  }
  std::printf("visits: %s\n", db->Get("visits")->value_or("none").c_str());

  if (auto put = db->Put("anna", "100"); !put.ok()) return put;
  if (auto put = db->Put("bert", "0"); !put.ok()) return put;
  const Status disturbed =
      Transfer(*db, "anna", "bert", 30, [&] { static_cast<void>(db->Put("anna", "90")); });
  if (!IsConflict(disturbed)) return Error(Code::kInvalidArgument, "expected a conflict");
  std::printf("transfer: %s\n", disturbed.ToString().c_str());
  if (auto done = Transfer(*db, "anna", "bert", 30, [] {}); !done.ok()) return done;
  std::printf("anna %s, bert %s\n", db->Get("anna")->value_or("?").c_str(),
              db->Get("bert")->value_or("?").c_str());

  if (auto locked = TryLock(*db, "lock/till", "anna", 60); !locked.ok()) return locked;
  if (!IsConflict(TryLock(*db, "lock/till", "bert", 60))) {
    return Error(Code::kInvalidArgument, "the lock was given twice");
  }
  std::printf("lock/till: held by %s\n", db->Get("lock/till")->value_or("nobody").c_str());
  return db->Close();
}

}  // namespace

int main() {
  const Status status = Run();
  if (!status.ok()) std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return status.ok() ? 0 : 1;
}
