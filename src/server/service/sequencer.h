// Turns the write commands of all connections into batches: no locks on keys, and no retry.
//
//   Begin     takes parcels, reads the clock once, evaluates them in order against the database and
//             the turns under way, and proposes what they have written as one batch
//   Finish    a verdict has come: applies the batch, with one sync, and lets the replies go
//   Redo      the turn is lost, and so are all later ones: their commands are evaluated again
//
// What a turn may write, and what a loss makes of it:
//
//   kAll        the disk is full              kDeletions
//               it was replaced               kAll, once; then kNothing
//               its outcome is unknown        kNothing; who wrote in it hears UNKNOWN
//   kDeletions  any loss                      kNothing
//   kNothing    any loss                      every command is refused
//
// Invariants:
//   1. Nobody else writes to the database, so what a turn reads holds until it is applied.
//   2. No reply leaves before its turn is committed and applied, of a command that wrote nothing
//      neither: it may rest on what another has written.
//   3. A command whose writes may have happened is never evaluated again.
//   4. A durable write that changes nothing still makes the writes before it durable, because its
//      reply depends on them.
//
// Thread safety: none; one thread calls Step.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <vector>

#include "service/evaluator.h"
#include "service/fair_queue.h"
#include "service/parcel.h"
#include "service/turn.h"

namespace beachdb::service {

class Sequencer {
 public:
  static constexpr std::size_t kTurnCommandsMax = 4096;
  // A turn takes short commands up to this much work, and then long ones: at least one.
  static constexpr std::uint64_t kTurnWorkMax = 2 * kSliceWork;

  explicit Sequencer(Service& service) : service_(service) {}

  // Begins a turn with parcels from the front of `waiting`, and finishes the oldest, as far as the
  // commit log lets it. An answered parcel may have commands left. False: there was nothing to do.
  bool Step(FairQueue& waiting, std::vector<ParcelRef>& answered);

 private:
  enum class MayWrite : std::uint8_t { kAll, kDeletions, kNothing };
  // The commands [from, to) of a parcel.
  struct Share {
    ParcelRef parcel;
    std::size_t from = 0;
    std::size_t to = 0;
    bool publishes = false;
  };
  enum class Effect : std::uint8_t { kNone, kWrote, kUnknown };
  struct Flight {
    explicit Flight(Service& service) : turn(service.watches, service.memory) {}
    Turn turn;
    std::vector<Share> shares;
    std::vector<ParcelRef> skipped;  // planned, but without a share
    std::vector<Effect> effects;     // of each command of the shares
    WriteBatch batch;
    bool sync = false;
    bool puts = false;
    MayWrite may_write = MayWrite::kAll;
    Status loss;  // the latest
  };

  void Begin(FairQueue& waiting);
  void RunShare(Evaluator& evaluator, Flight& flight, ParcelRef taken, std::size_t planned,
                FairQueue& waiting);
  // Returns nullopt if the command is too long for now, and has been undone.
  std::optional<Effect> RunNext(Evaluator& evaluator, Flight& flight, Parcel& parcel,
                                std::size_t planned);
  void Propose(Flight& flight);
  void Finish(TurnVerdict verdict, std::vector<ParcelRef>& answered);
  TurnVerdict Apply(const Flight& flight, std::uint64_t index);
  // False: it is given up, and its replies say so.
  bool Redo(Flight& flight, const TurnVerdict& verdict);
  // Sends the turn's messages on their way, together with the parcels of their publishers.
  void Publish(Flight& flight);
  static void HandBack(Flight& flight, std::vector<ParcelRef>& answered);

  Service& service_;
  bool unsynced_ = false;      // The database may hold writes that are not durable yet.
  std::list<Flight> flights_;  // without a verdict, the oldest first
};

}  // namespace beachdb::service
