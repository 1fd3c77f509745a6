#include "server/connection.h"

#include <algorithm>
#include <utility>

#include "protocol/frame.h"
#include "service/evaluator.h"

namespace beachdb::server {
namespace {

using protocol::Dialect;
using service::Budget;
using service::kForEver;
using service::kMillisecond;
using service::kSecond;
using service::Parcel;
using service::Route;

constexpr int kParcelsInATurn = 4;
constexpr std::size_t kTripsMax = 128;  // of unordered requests
constexpr std::uint64_t kLinger = kSecond;
// While the server stops, a client gets refusals in place of a closed connection: until it has been
// silent for so long, or for so long at most. Then its replies have so long to leave.
constexpr std::uint64_t kStopSilence = 100 * kMillisecond;
constexpr std::uint64_t kStopRefusing = kSecond;
constexpr std::uint64_t kStopSending = 5 * kSecond;

// Forgets the first `used` bytes, at a cost that their number pays for.
void Consume(std::string& buffer, std::size_t& used) {
  if (2 * used < buffer.size()) return;
  buffer.erase(0, std::exchange(used, 0));
  if (buffer.capacity() > 4 * std::max(buffer.size(), Parcel::kBytesMax)) buffer.shrink_to_fit();
}

std::uint64_t Later(std::uint64_t now, std::uint64_t nanos) {
  return now + std::min(nanos, kForEver - now);
}

}  // namespace

Connection::Connection(service::Service& service, ReactorTurn& turn, std::uint64_t id,
                       std::unique_ptr<net::Stream> stream)
    : service_(service),
      turn_(turn),
      stream_(std::move(stream)),
      session_(service, id, stream_->peer()),
      charge_(service.memory),
      shaking_hands_(stream_->shaking_hands()),
      born_(turn.now),
      received_at_(turn.now),
      sent_at_(turn.now) {
  service_.clients.Update(id, [&, local = stream_->local()](service::ClientCard& card) {
    card.local_address = local;
    card.descriptor = stream_->descriptor();
  });
}

Connection::~Connection() {
  for (const Trip& trip : trips_) trip.parcel->Abandon();
}

// ---- in -----------------------------------------------------------------------------------------

void Connection::Receive() {
  if (!interest_.read || gone()) return;
  const bool scarce = Window() < turn_.bytes.size();
  const Result<std::size_t> got = stream_->Read(
      std::span(turn_.bytes).first(scarce ? net::Stream::kReadMin : turn_.bytes.size()));
  if (!got.ok()) {
    finished_ = true;
    if (got.error().code() == Code::kShutDown) return;
    if (shaking_hands_) service_.metrics.protocol_errors.Add();
    service_.logger.Log(LogLevel::kDebug,
                        service_.clients.CardOf(id()).address + ": " + got.error().message());
    return Drop();
  }
  if (shaking_hands_ && !stream_->shaking_hands()) {
    shaking_hands_ = false;
    session_.Certify(stream_->certified_name());
  }
  if (*got == 0 || phase_ != Phase::kOpen) return;
  if (!std::exchange(has_spoken_, true) && turn_.bytes[0] == protocol::kFrameMagic[0])
    session_.dialect = Dialect::kNative;
  in_.append(turn_.bytes.data(), *got);
  hungry_ = false;
  session_.activity().received_at = received_at_ = turn_.now;
  service_.metrics.bytes_received.Add(*got);
}

Result<std::size_t> Connection::Parse() {
  const std::string_view rest = std::string_view(in_).substr(parsed_);
  const std::size_t bytes_max =
      session_.logged_in() ? std::size_t{service_.settings.max_request_size} : Budget::kSmall;
  Result<std::size_t> size = session_.dialect == Dialect::kNative
                                 ? protocol::ParseRequestFrame(rest, bytes_max, turn_.request)
                                 : parser_.Parse(rest, bytes_max, turn_.request);
  if (size.ok() && *size == 0 && rest.size() > Budget::kSmall && service_.memory.left() == 0)
    return service_.memory.Refusal();
  return size;
}

bool Connection::Gather() {
  if (parcel_ != nullptr && !parcel_->commands().empty()) parcel_->Clear();
  if (hungry_) return false;
  if (parcel_ == nullptr) parcel_ = std::make_shared<Parcel>(id(), service_.memory);
  while (!parcel_->closed && !hungry_) {
    const Result<std::size_t> size = Parse();
    if (!size.ok()) {
      parser_ = {};
      if (!parcel_->done()) break;  // what stands before it is answered first
      service_.metrics.protocol_errors.Add();
      protocol::Reply reply(out_, session_.dialect);
      reply.Begin();
      reply.Failure(size.error()).End(0);
      session_.over = true;
      return false;
    }
    if (*size > 0 && !turn_.request.args.empty() && !session_.Admit(turn_.request, *parcel_)) break;
    parsed_ += *size;
    hungry_ = *size == 0 || unparsed() == 0;
  }
  Consume(in_, parsed_);
  parcel_->Account();
  return !parcel_->done();
}

// ---- through ------------------------------------------------------------------------------------

bool Connection::is_away() const {
  return !trips_.empty() && (!trips_.back().parcel->unordered || trips_.size() >= kTripsMax);
}

// It narrows as memory gets scarce, so that clients which do not read leave some to the others.
std::size_t Connection::Window() {
  if (!session_.logged_in()) return Budget::kSmall;
  return std::clamp<std::size_t>(service_.memory.left() / 16, Budget::kSmall,
                                 service_.settings.connection_window);
}

Connection::Wants Connection::Serve() {
  if (const Status trusted = stream_->CheckPeer(); !trusted.ok() && !gone()) {
    service_.logger.Info("dropping " + stream_->peer() +
                         ", which tls-client-ca no longer admits: " + trusted.error().message());
    Drop();
  }
  for (int parcels = 0; phase_ == Phase::kOpen && !is_away(); ++parcels) {
    const bool full = unsent() > Budget::kSmall && unsent() >= Window();
    if (full && !paused_) service_.metrics.paused.Add();
    paused_ = full;
    if (full) break;
    if (parcels == kParcelsInATurn) return Wants::kAnotherTurn;
    if (session_.over || ((parcel_ == nullptr || parcel_->done()) && !Gather())) {
      if (session_.over || finished_) phase_ = Phase::kClosing;
      break;
    }
    if (!Dispatch()) return Wants::kBarrier;
    Account();
  }
  return Wants::kNothing;
}

bool Connection::Dispatch() {
  Parcel& parcel = *parcel_;
  const auto refuse = [&](const Error& why) {
    RefuseFrom(parcel, std::exchange(parcel.next, parcel.commands().size()), why, why);
    barrier_.reset();
    return true;
  };
  if (turn_.stopping_since) return refuse(service::Refused("the server is stopping"));
  if (parcel.route == Route::kWalk || (parcel.route == Route::kRead && parcel.lookups() > 0)) {
    if (!turn_.barrier && !barrier_) turn_.barrier = service_.log.AskBarrier();
    if (!barrier_) barrier_ = {*turn_.barrier, Later(turn_.now, parcel.patience)};
    if (!service_.log.HasPassed(barrier_->number)) {
      return turn_.now >= barrier_->deadline && refuse(service::Refused("the deadline has passed"));
    }
    barrier_.reset();
  }
  parcel.timing = {.sent = turn_.now, .slowest = parcel.next};
  if (parcel.route == Route::kRead || parcel.route == Route::kSession) {
    parcel.timing.taken = parcel.timing.run = service_.clock.MonotonicNanos();
    if (service::Evaluator(service_, {.session = &session_}, service_.log.NowMs())
            .RunSome(parcel, out_)) {
      session_.NoteAnswered(parcel, parcel.timing.run);
      ++turn_.answered;
      return true;
    }
    service_.metrics.reads_from_device.Add();
    parcel.timing.slowest_nanos = 0;
  }
  SendAway();
  return true;
}

void Connection::SendAway() {
  parcel_->Send();
  trips_.push_back({parcel_, parcel_->next, Later(turn_.now, parcel_->patience)});
  turn_.outgoing.push_back(std::move(parcel_));
}

void Connection::TakeBack(const service::ParcelRef& parcel) {
  if (std::erase_if(trips_, [&](const Trip& trip) { return trip.parcel == parcel; }) == 0) return;
  if (out_.empty() && parcel->replies.size() > Parcel::kBytesMax) {
    out_.swap(parcel->replies);
  } else {
    out_ += parcel->replies;
  }
  parcel->replies.clear();
  session_.NoteAnswered(*parcel, std::max(turn_.now, parcel->timing.run));
  if (parcel->route == Route::kPassword) parcel->route = Route::kSession;
  if (!parcel->unordered) parcel_ = parcel;
}

void Connection::RefuseFrom(const Parcel& parcel, std::size_t from, const Error& why,
                            const Error& unknown) {
  for (std::size_t i = from; i < parcel.commands().size(); i = parcel.After(i)) {
    const service::Verb* verb = parcel.commands()[i].verb;
    const bool acts = verb != nullptr && (verb->writes() || verb->route == Route::kChore);
    if (acts && &unknown != &why) service_.metrics.writes_unknown.Add();
    parcel.Refuse(i, acts ? unknown : why, out_);
  }
}

// ---- out ----------------------------------------------------------------------------------------

// Publishers cannot be paused for one who does not listen.
void Connection::Hear(const service::Subscription& subscription, const service::Message& message) {
  if (unsent() > Window()) Send();
  if (phase_ != Phase::kOpen) return;
  if (unsent() > Window()) {
    service_.metrics.dropped_stalled.Add();
    return Drop();
  }
  session_.Hear(subscription, message, out_);
  Account();
}

void Connection::Send() {
  if (unsent() == 0 || gone()) return;
  const Result<std::size_t> taken = stream_->Write(std::string_view(out_).substr(sent_));
  if (!taken.ok()) return Drop();
  if (*taken > 0 || !interest_.write) sent_at_ = turn_.now;
  service_.metrics.bytes_sent.Add(*taken);
  sent_ += *taken;
  Consume(out_, sent_);
}

bool Connection::Flush(net::Poller& poller) {
  Send();
  if (phase_ == Phase::kClosing) {
    Consume(in_, parsed_ = in_.size());
    if (unsent() == 0 && trips_.empty()) {
      stream_->EndWriting();
      phase_ = Phase::kLingering;
      sent_at_ = turn_.now;
    }
  }
  if (phase_ == Phase::kLingering && finished_) Drop();
  if (gone()) return false;
  Account();
  // Many clients send all of a pipeline before they read: who has replies waiting may go on longer.
  const bool has_room =
      hungry_ || unparsed() < (unsent() > 0 ? Window() : std::min(Window(), Parcel::kBytesMax));
  const net::Interest interest{.read = !finished_ && has_room,
                               .write = unsent() > 0 || stream_->handshake_wants_to_write()};
  if (interest != std::exchange(interest_, interest) &&
      !poller.Watch(stream_->descriptor(), id(), interest).ok())
    Drop();
  return paused_ && phase_ == Phase::kOpen && unsent() < Window();
}

void Connection::Account() {
  charge_.Set(sizeof *this + in_.capacity() + out_.capacity() + parser_.memory_usage());
  session_.activity().NoteBuffers(unparsed(), in_.capacity(), unsent(), charge_.bytes());
}

// ---- time ---------------------------------------------------------------------------------------

std::uint64_t Connection::due() const {
  std::uint64_t due =
      barrier_ && !paused_ && phase_ == Phase::kOpen ? barrier_->deadline : kForEver;
  for (const Trip& trip : trips_) due = std::min(due, trip.deadline);
  return due;
}

bool Connection::AnswerLateTrips() {
  const auto answer_if_late = [this](const Trip& trip) {
    if (trip.deadline > turn_.now) return false;
    const Error refused = service::Refused("the deadline has passed");
    const Error unknown = service::Unknown("its deadline has passed while it was under way");
    RefuseFrom(*trip.parcel, trip.from, refused, trip.parcel->Abandon() ? refused : unknown);
    service_.metrics.deadlines_passed.Add(trip.parcel->commands().size() - trip.from);
    return true;
  };
  return std::erase_if(trips_, answer_if_late) > 0;
}

bool Connection::DropIfStalled() {
  const std::uint64_t timeout = service_.settings.stall_timeout;
  const char* why = nullptr;
  if (interest_.write && turn_.now - sent_at_ > timeout) why = "has read no reply";
  if (hungry_ && unparsed() > 0 && trips_.empty() && unsent() == 0 &&
      turn_.now - received_at_ > timeout)
    why = "has not ended its request";
  if (turn_.now - born_ > timeout && (shaking_hands_ || !session_.logged_in()))
    why = "has not logged in";
  if (why == nullptr) return false;
  service_.metrics.dropped_stalled.Add();
  service_.logger.Info("dropping " + service_.clients.CardOf(id()).address + ", which " + why +
                       " within stall-timeout");
  Drop();
  return true;
}

bool Connection::Sweep() {
  if (AnswerLateTrips() || DropIfStalled()) return true;
  session_.CloseUnusedScans(turn_.now);
  if (!trips_.empty()) return false;
  const std::uint64_t silence = turn_.now - std::max(received_at_, sent_at_);
  const bool at_rest = hungry_ && unsent() == 0 && (parcel_ == nullptr || parcel_->done());
  if (phase_ == Phase::kLingering && silence > kLinger) Drop();
  if (const std::uint64_t timeout = service_.settings.idle_timeout;
      timeout > 0 && silence > timeout && at_rest && session_.subscriptions().empty()) {
    service_.metrics.dropped_idle.Add();
    Drop();
  }
  if (turn_.stopping_since) {
    const std::uint64_t stopping = turn_.now - *turn_.stopping_since;
    if (phase_ == Phase::kOpen && stopping > kStopRefusing) phase_ = Phase::kClosing;
    if ((at_rest && std::min(silence, stopping) > kStopSilence) ||
        (interest_.write && stopping > kStopSending))
      Drop();
    return true;
  }
  if (at_rest && unparsed() == 0 && silence > kSecond) {
    parcel_.reset();
    parser_ = {};
    in_.shrink_to_fit();
    out_.shrink_to_fit();
    Account();
  }
  return gone();
}

}  // namespace beachdb::server
