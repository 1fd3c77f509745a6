#include "service/sequencer.h"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "base/check.h"

namespace beachdb::service {
namespace {

// Whatever has caused it, it says that the command was not applied.
Error RefusalFor(const Error& cause) {
  const bool lasting = cause.code() == Code::kNoSpace || cause.code() == Code::kShutDown;
  return lasting ? cause : Refused(cause.ToString());
}

}  // namespace

bool Sequencer::Step(FairQueue& waiting, std::vector<ParcelRef>& answered) {
  const bool begins = !waiting.empty() && flights_.size() < service_.log.depth();
  if (begins) Begin(waiting);
  std::optional<TurnVerdict> verdict = flights_.empty() ? std::nullopt : service_.log.TakeVerdict();
  if (!verdict) return begins;
  Finish(*std::move(verdict), answered);
  if (flights_.empty()) service_.log.Rest();
  return true;
}

void Sequencer::Begin(FairQueue& waiting) {
  Turn* const below = flights_.empty() ? nullptr : &flights_.back().turn;
  Flight& flight = flights_.emplace_back(service_);
  flight.turn.below = below;
  flight.loss = service_.health.halted();
  if (!flight.loss.ok()) flight.may_write = MayWrite::kNothing;

  Evaluator evaluator(service_, {.turn = &flight.turn}, service_.log.BeginTurn());
  const std::uint64_t began = service_.clock.MonotonicNanos();
  const auto has_room = [&] {
    return evaluator.work() < kTurnWorkMax &&
           (flight.shares.empty() ||
            flight.shares.back().parcel->timing.run - began < 5 * kSliceNanos);
  };
  std::deque<ParcelRef>& short_work = waiting.short_work();
  std::vector<std::size_t> planned;
  for (std::size_t commands = 0;
       planned.size() < short_work.size() && commands < kTurnCommandsMax;) {
    commands += short_work[planned.size()]->commands().size();
    planned.push_back(evaluator.Plan(*short_work[planned.size()]));
  }
  for (std::size_t i = 0; i < planned.size() && has_room(); ++i) {
    ParcelRef parcel = std::move(short_work.front());
    short_work.pop_front();
    RunShare(evaluator, flight, std::move(parcel), planned[i], waiting);
  }
  for (bool first = true; waiting.has_long() && (first || has_room()); first = false) {
    ParcelRef parcel = waiting.PopLong();
    const std::size_t its_plan = evaluator.Plan(*parcel);
    RunShare(evaluator, flight, std::move(parcel), its_plan, waiting);
  }
  Propose(flight);
}

void Sequencer::RunShare(Evaluator& evaluator, Flight& flight, ParcelRef taken, std::size_t planned,
                         FairQueue& waiting) {
  Parcel& parcel = *taken;
  // The evaluator's plan points into the parcel, even if none of its commands runs.
  if (!parcel.Take()) return flight.skipped.push_back(std::move(taken));
  parcel.timing.taken = parcel.timing.run = service_.clock.MonotonicNanos();
  evaluator.BeginSlice();
  const std::size_t from = parcel.next;
  const std::size_t changes = flight.turn.changes().size();
  do {
    const std::optional<Effect> effect = RunNext(evaluator, flight, parcel, planned);
    if (!effect) break;
    flight.effects.push_back(*effect);
  } while (!parcel.done() && !evaluator.IsSliceOver(parcel) &&
           parcel.replies.size() < Parcel::kBytesMax);
  if (parcel.next > from) {
    const auto own = std::span(flight.turn.changes()).subspan(changes);
    const bool publishes = std::any_of(own.begin(), own.end(), [](const Change& change) {
      return change.what == Change::What::kPublish;
    });
    return flight.shares.push_back({std::move(taken), from, parcel.next, publishes});
  }
  if (parcel.Requeue()) waiting.Push(taken);
  flight.skipped.push_back(std::move(taken));
}

std::optional<Sequencer::Effect> Sequencer::RunNext(Evaluator& evaluator, Flight& flight,
                                                    Parcel& parcel, std::size_t planned) {
  const std::size_t index = parcel.next;
  const std::size_t replied = parcel.replies.size();
  const Turn::Mark mark = flight.turn.mark();
  if (!evaluator.Run(parcel, planned, parcel.replies)) return std::nullopt;

  bool stores = false;
  bool puts = false;
  bool syncs = !parcel.commands()[index].buffered;
  for (const Change& change : std::span(flight.turn.changes()).subspan(mark.changes)) {
    stores = stores || change.what != Change::What::kPublish;
    puts = puts || change.what == Change::What::kPut;
    syncs = syncs || change.what == Change::What::kSync;
  }
  if (!stores) {
    const Verb* const verb = parcel.commands()[index].verb;
    if (verb == nullptr || !verb->writes() || !syncs) return Effect::kNone;
    if (flight.may_write != MayWrite::kNothing) flight.sync = true;
    if (flight.may_write != MayWrite::kNothing || !unsynced_) return Effect::kNone;
  } else if (flight.may_write == MayWrite::kAll ||
             (flight.may_write == MayWrite::kDeletions && !puts)) {
    flight.sync = flight.sync || syncs;
    flight.puts = flight.puts || puts;
    return Effect::kWrote;
  }
  flight.turn.Rewind(mark);
  parcel.replies.resize(replied);
  parcel.Refuse(index, RefusalFor(flight.loss.error()), parcel.replies);
  service_.metrics.writes_refused.Add();
  return Effect::kNone;
}

void Sequencer::Propose(Flight& flight) {
  const Status built = flight.turn.WriteTo(flight.batch);
  CHECK(built.ok());  // the limits of the server lie within those of a batch
  service_.log.Propose(flight.batch);
}

TurnVerdict Sequencer::Apply(const Flight& flight, std::uint64_t index) {
  const std::shared_ptr<Db> db = service_.db.Current();
  BatchWrite write{&flight.batch, {flight.sync ? Durability::kSync : Durability::kBuffered, index}};
  db->WriteMany({&write, 1});
  if (write.result.ok() && flight.sync && flight.batch.empty() && unsynced_)
    write.result = db->SyncWal();
  if (write.result.ok()) unsynced_ = !flight.sync && (unsynced_ || !flight.batch.empty());
  // That deletions get through says nothing about the disk.
  if (flight.puts || !write.result.ok()) service_.health.NoteWrite(write.result);
  if (write.result.ok()) return {};
  CHECK(flights_.size() == 1);  // a replica cannot take back what its log has committed
  if (const Code code = write.result.error().code(); code == Code::kNoSpace || code == Code::kBusy)
    return {.end = TurnEnd::kReplaced, .why = write.result};
  // An append that has failed is got over, a sync is not: the next call tells which it was.
  if (const Status probe = db->SyncWal(); !probe.ok() && probe.error().code() == Code::kShutDown) {
    service_.health.Halt(probe.error());
  }
  unsynced_ =
      true;  // The log may hold the batch, so not even a write that changes nothing is safe.
  return {.end = TurnEnd::kUnknown, .why = write.result};
}

void Sequencer::Finish(TurnVerdict verdict, std::vector<ParcelRef>& answered) {
  if (verdict.end == TurnEnd::kCommitted) verdict = Apply(flights_.front(), verdict.index);
  if (verdict.end == TurnEnd::kCommitted) {
    for (const Change& change : flights_.front().turn.changes()) {
      if (change.what == Change::What::kSync) service_.last_save = service_.log.NowMs() / 1000;
    }
    service_.metrics.NoteCommitted(flights_.front().batch.count(), flights_.front().sync);
    service_.metrics.turns.Add();
    flights_.front().turn.RunCommitHooks();
    Publish(flights_.front());
    HandBack(flights_.front(), answered);
    flights_.pop_front();
    if (!flights_.empty()) flights_.front().turn.below = nullptr;
    return;
  }
  for (auto flight = flights_.rbegin(); flight != flights_.rend(); ++flight)
    flight->turn.Rewind({});
  Turn* below = nullptr;
  flights_.remove_if([&](Flight& flight) {
    flight.turn.below = below;
    const bool goes_on = Redo(flight, verdict);
    if (goes_on) below = &flight.turn;
    if (!goes_on) HandBack(flight, answered);
    return !goes_on;
  });
}

bool Sequencer::Redo(Flight& flight, const TurnVerdict& verdict) {
  const bool gives_up = flight.may_write == MayWrite::kNothing;
  if (verdict.end == TurnEnd::kUnknown || !flight.loss.ok()) {
    flight.may_write = MayWrite::kNothing;
  } else if (verdict.why.error().code() == Code::kNoSpace) {
    flight.may_write = MayWrite::kDeletions;
  }
  flight.loss = verdict.why;
  flight.batch.Clear();
  flight.sync = flight.puts = false;

  Evaluator evaluator(service_, {.turn = &flight.turn}, service_.log.BeginTurn());
  auto effect = flight.effects.begin();
  for (const Share& share : flight.shares) {
    Parcel& parcel = *share.parcel;
    const std::size_t planned = evaluator.Plan(parcel);
    parcel.replies.clear();
    for (parcel.next = share.from; parcel.next < share.to; ++effect) {
      if (*effect == Effect::kWrote && verdict.end == TurnEnd::kUnknown) {
        *effect = Effect::kUnknown;
        service_.metrics.writes_unknown.Add();
      }
      if (*effect != Effect::kUnknown && !gives_up) {
        parcel.work_class = WorkClass::kLong;  // The command keeps its place in the turn.
        *effect = *RunNext(evaluator, flight, parcel, planned);
        continue;
      }
      const Error& why = verdict.why.error();
      parcel.Refuse(parcel.next,
                    *effect == Effect::kUnknown ? Unknown(why.ToString()) : RefusalFor(why),
                    parcel.replies);
      parcel.next = parcel.After(parcel.next);
    }
  }
  if (!gives_up) Propose(flight);
  return !gives_up;
}

void Sequencer::Publish(Flight& flight) {
  std::shared_ptr<Broadcast> broadcast;
  for (const Change& change : flight.turn.changes()) {
    if (change.what != Change::What::kPublish) continue;
    // The subscribers are found only now: one that has read the old values must get the message.
    std::uint64_t work = 0;
    Audiences audiences = service_.channels.AudiencesOf(change.key, work, UINT64_MAX);
    if (audiences.empty()) continue;
    if (broadcast == nullptr) broadcast = std::make_shared<Broadcast>(service_.memory);
    const auto message = std::make_shared<const Message>(service_.memory, change.key, change.value);
    for (auto& audience : audiences)
      broadcast->deliveries.push_back({message, std::move(audience)});
  }
  if (broadcast == nullptr) return;
  broadcast->charge.Set(broadcast->deliveries.capacity() * sizeof(Broadcast::Delivery));
  for (Share& share : flight.shares) {
    if (!share.publishes) continue;
    share.parcel->Account();
    broadcast->publishers.push_back(std::move(share.parcel));
  }
  service_.host.Deliver(broadcast);
}

void Sequencer::HandBack(Flight& flight, std::vector<ParcelRef>& answered) {
  for (Share& share : flight.shares) {
    if (share.parcel == nullptr) continue;
    share.parcel->Account();
    answered.push_back(std::move(share.parcel));
  }
}

}  // namespace beachdb::service
