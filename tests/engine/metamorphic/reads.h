// Executes the read steps of a history and compares each result with the model. It also owns the
// snapshots, iterators and pinned values that the history holds.
//
// The class is not thread-safe. The constructor's arguments must outlive it. Call Drop before
// closing the database.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "beachdb/db.h"
#include "tests/engine/metamorphic/comparison.h"
#include "tests/engine/metamorphic/operation.h"
#include "tests/engine/metamorphic/setup.h"
#include "tests/engine/model/model.h"

namespace beachdb::metamorphic {

class Reads {
 public:
  struct HeldSnapshot {
    Snapshot snapshot;
    std::uint64_t seqno;
  };

  Reads(std::optional<Db>& db, const Model& model, Comparison& is, Where world)
      : db_(db), model_(model), is_(is), world_(world) {}

  void BeginStep(std::size_t step) { step_ = step; }
  // Executes `op`, which must be a read, or must acquire or release a snapshot, iterator or pinned
  // value.
  void Do(const Operation& op);
  void Drop();

  // Returns the snapshot that `op` reads from. Returns nullptr if it reads the latest state or if
  // the snapshot's slot is empty.
  const HeldSnapshot* StateOf(const Operation& op) const;

  // Checks a forward scan of `state`, which is a snapshot slot or Operation::kNewest.
  void Scan(int state);
  void CompareState(int state);  // checks a scan in each direction
  // Checks all held snapshots, iterators and pinned values, and releases the pinned values.
  void CompareHeld();
  std::optional<int> OldestSnapshot() const;
  void ReleaseAllBut(int snapshot);

 private:
  struct HeldPin {
    PinnedValue pinned;
    std::string want;
  };

  std::uint64_t SeqnoOf(const HeldSnapshot* held) const;
  ReadOptions ReadOf(const HeldSnapshot* held) const;
  IteratorOptions BoundsOf(const Operation& op) const;
  Walk WalkOf(const Operation& op) const;

  void Hold(const Operation& op);
  void DoGet(const Operation& op);
  void DoMultiGet(const Operation& op);
  void DoPin(const Operation& op);
  void DoUnpin(const Operation& op);
  void DoScan(const Operation& op);
  void DoMove(const Operation& op);
  void DoExplain(const Operation& op);

  std::optional<Db>& db_;
  const Model& model_;
  Comparison& is_;
  const Where world_;
  std::size_t step_ = 0;
  std::array<std::unique_ptr<HeldSnapshot>, kSlots> snapshots_;
  std::array<std::unique_ptr<HeldPin>, kSlots> pins_;
  std::array<std::unique_ptr<Walk>, kSlots> iterators_;
};

}  // namespace beachdb::metamorphic
