// A Reader reads either the latest state of a database or one snapshot. It is thread-safe under the
// rules in connection.h. All methods require the GIL, and raise Python exceptions.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include <nanobind/nanobind.h>

#include "beachdb/db.h"
#include "bytes.h"
#include "connection.h"
#include "scan.h"

namespace beachdb::python {

class Reader : public Dependent {
 public:
  explicit Reader(std::shared_ptr<Connection> connection) : Dependent(std::move(connection)) {}

  // Returns a reader of a new snapshot of the database.
  std::unique_ptr<Reader> NewSnapshot() const;

  // Raises ClosedError if the snapshot or the database is closed.
  void CheckOpen() const;

  // Returns the value of `key` as bytes, or None if the key does not exist.
  nanobind::object Get(const Space& space, nanobind::handle key) const;

  // Returns a list with the result of Get for each key. All keys are read from the same state.
  nanobind::list GetMany(const Space& space, const nanobind::tuple& keys) const;

  // Returns the expiry time of `key`, which is 0 if it has no TTL, or an empty optional if the key
  // does not exist. This method does not read a large value.
  std::optional<std::uint64_t> ExpiresAtMs(std::string_view key) const;

  // Starts a scan of the records within `bounds`, in the state that this reader sees now.
  std::unique_ptr<Scan> NewScan(ScanOptions bounds, const ScanPlan& plan) const;

  // Returns the snapshot for a read that keeps the GIL, or nullptr for the latest state. Raises
  // ClosedError if the snapshot or the database is closed.
  const Snapshot* snapshot() const;

  // Calls `function(Db&, const Snapshot*)` without the GIL, and returns its result.
  template <typename Function>
  auto Call(Function function) const {
    const Snapshot* view = snapshot();
    // Another thread may close the snapshot during the call.
    const std::shared_ptr<const Snapshot> kept = snapshot_;
    return connection()->Call([&](Db& db) { return function(db, view); });
  }

  void Release() override {
    released_ = true;
    snapshot_.reset();
  }

 private:
  // Looks up one key with `kMethod`, which is Db::LookupBounded or Db::LookupKeys. The caller must
  // destroy the pinned value before it runs Python code.
  template <auto kMethod>
  void Lookup(KeyLookup& lookup) const;

  std::shared_ptr<const Snapshot> snapshot_;
  bool released_ = false;
};

}  // namespace beachdb::python
