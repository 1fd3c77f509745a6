#include "service/sequencer.h"

#include <algorithm>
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

bool Sequencer::Step(std::deque<ParcelRef>& waiting, std::vector<ParcelRef>& answered) {
  const bool begins = !waiting.empty() && flights_.size() < service_.log.depth();
  if (begins) Begin(waiting);
  std::optional<TurnVerdict> verdict = flights_.empty() ? std::nullopt : service_.log.TakeVerdict();
  if (!verdict) return begins;
  Finish(*std::move(verdict), answered);
  if (flights_.empty()) service_.log.Rest();
  return true;
}

void Sequencer::Begin(std::deque<ParcelRef>& waiting) {
  Turn* const below = flights_.empty() ? nullptr : &flights_.back().turn;
  Flight& flight = flights_.emplace_back(watches_);
  flight.turn.below = below;
  flight.loss = service_.health.halted();
  if (!flight.loss.ok()) flight.may_write = MayWrite::kNothing;

  Evaluator evaluator(service_, {.turn = &flight.turn}, service_.log.BeginTurn());
  std::vector<std::size_t> planned;
  for (std::size_t commands = 0; planned.size() < waiting.size() && commands < kTurnCommandsMax;) {
    commands += waiting[planned.size()]->commands().size();
    planned.push_back(evaluator.Plan(*waiting[planned.size()]));
  }
  std::size_t replies = 0;  // bytes
  const auto has_room = [&] {
    return std::max({flight.turn.bytes(), replies, evaluator.bytes_read()}) < kTurnBytesMax;
  };
  for (std::size_t i = 0; i < planned.size() && has_room(); ++i, waiting.pop_front()) {
    Parcel& parcel = *waiting.front();
    if (!parcel.Take()) continue;
    parcel.timing.taken = parcel.timing.run = service_.clock.MonotonicNanos();
    const std::size_t from = parcel.next;
    while (!parcel.done() && has_room() && parcel.replies.size() < Parcel::kBytesMax) {
      flight.effects.push_back(RunNext(evaluator, flight, parcel, planned[i]));
    }
    replies += parcel.replies.size();
    flight.shares.push_back({std::move(waiting.front()), from, parcel.next});
  }
  Propose(flight);
}

Sequencer::Effect Sequencer::RunNext(Evaluator& evaluator, Flight& flight, Parcel& parcel,
                                     std::size_t planned) {
  const std::size_t index = parcel.next;
  const std::size_t replied = parcel.replies.size();
  const Turn::Mark mark = flight.turn.mark();
  evaluator.Run(parcel, planned, parcel.replies);

  bool stores = false;
  bool puts = false;
  bool syncs = !parcel.commands()[index].buffered;
  for (const Change& change : std::span(flight.turn.changes()).subspan(mark.changes)) {
    stores = stores || change.what != Change::What::kPublish;
    puts = puts || change.what == Change::What::kPut;
    syncs = syncs || change.what == Change::What::kSync;
  }
  if (!stores) return Effect::kNone;
  if (flight.may_write == MayWrite::kAll || (flight.may_write == MayWrite::kDeletions && !puts)) {
    flight.sync = flight.sync || syncs;
    flight.puts = flight.puts || puts;
    return Effect::kWrote;
  }
  flight.turn.Rewind(mark);
  parcel.selected.reset();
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
  if (write.result.ok() && flight.sync && flight.batch.empty()) write.result = db->SyncWal();
  // That deletions get through says nothing about the disk.
  if (flight.puts || !write.result.ok()) service_.health.NoteWrite(write.result);
  if (write.result.ok()) return {};
  CHECK(flights_.size() == 1);  // a replica cannot take back what its log has committed
  if (write.result.error().code() == Code::kNoSpace)
    return {.end = TurnEnd::kReplaced, .why = write.result};
  // An append that has failed is got over, a sync is not: the next call tells which it was.
  if (const Status probe = db->SyncWal(); !probe.ok() && probe.error().code() == Code::kShutDown) {
    service_.health.Halt(probe.error());
  }
  return {.end = TurnEnd::kUnknown, .why = write.result};
}

void Sequencer::Finish(TurnVerdict verdict, std::vector<ParcelRef>& answered) {
  if (verdict.end == TurnEnd::kCommitted) verdict = Apply(flights_.front(), verdict.index);
  if (verdict.end == TurnEnd::kCommitted) {
    for (const Change& change : flights_.front().turn.changes()) {
      if (change.what == Change::What::kPublish) service_.Publish(change.key, change.value);
      if (change.what == Change::What::kSync) service_.last_save = service_.log.NowMs() / 1000;
    }
    service_.metrics.NoteCommitted(flights_.front().batch.count(), flights_.front().sync);
    service_.metrics.turns.Add();
    HandBack(flights_.front(), answered);
    flights_.pop_front();
    if (!flights_.empty()) flights_.front().turn.below = nullptr;
    return;
  }
  for (Flight& flight : flights_) flight.turn.Rewind({});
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
    parcel.selected.reset();
    for (parcel.next = share.from; parcel.next < share.to; ++effect) {
      if (*effect == Effect::kWrote && verdict.end == TurnEnd::kUnknown) {
        *effect = Effect::kUnknown;
        service_.metrics.writes_unknown.Add();
      }
      if (*effect != Effect::kUnknown && !gives_up) {
        *effect = RunNext(evaluator, flight, parcel, planned);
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

void Sequencer::HandBack(Flight& flight, std::vector<ParcelRef>& answered) {
  for (Share& share : flight.shares) {
    share.parcel->Account();
    answered.push_back(std::move(share.parcel));
  }
}

}  // namespace beachdb::service
