#include "daemon/connection.h"

#include <algorithm>
#include <utility>

#include "base/try.h"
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
      charge_(service.memory, session_.memory()),
      shaking_hands_(stream_->shaking_hands()),
      logged_out_since_(turn.now),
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
  std::size_t most = Window() < turn_.bytes.size() ? net::Stream::kReadMin : turn_.bytes.size();
  if (hungry_ && unparsed() > Budget::kSmall)
    most = std::clamp(in_.capacity() - in_.size(), net::Stream::kReadMin, most);
  const Result<std::size_t> got = stream_->Read(std::span(turn_.bytes).first(most));
  if (!got.ok()) {
    finished_ = true;
    if (got.error().code() == Code::kShutDown) return;
    if (shaking_hands_) service_.metrics.protocol_errors.Add();
    service_.logger.Log(LogLevel::kDebug,
                        service_.clients.CardOf(id()).address + ": " + got.error().message());
    return LosePeer();
  }
  if (shaking_hands_ && !stream_->shaking_hands()) {
    shaking_hands_ = false;
    session_.Certify(stream_->certified_name());
  }
  if (*got > 0) received_at_ = turn_.now;
  if (*got == 0 || phase_ != Phase::kOpen) return;
  receiving_.Moved(*got);
  if (!std::exchange(has_spoken_, true) && turn_.bytes[0] == protocol::kFrameMagic[0])
    session_.dialect = Dialect::kNative;
  in_.append(turn_.bytes.data(), *got);
  hungry_ = false;
  session_.activity().received_at = turn_.now;
  service_.metrics.bytes_received.Add(*got);
}

Result<std::size_t> Connection::Parse() {
  const std::string_view rest = std::string_view(in_).substr(parsed_);
  const std::size_t bytes_max =
      session_.logged_in() ? std::size_t{service_.settings.max_request_size} : Budget::kSmall;
  Result<std::size_t> size = session_.dialect == Dialect::kNative
                                 ? protocol::ParseRequestFrame(rest, bytes_max, turn_.request)
                                 : parser_.Parse(rest, bytes_max, turn_.request);
  if (!size.ok() && std::exchange(turn_.request.too_large, false)) {
    if (session_.logged_in()) {
      service_.metrics.too_large.Add();
      return size;
    }
    return service::Wrong(size.error().message() + " until the client has logged in");
  }
  if (size.ok() && *size == 0 && rest.size() > Budget::kSmall) RETURN_IF_ERROR(GrowInput());
  return size;
}

Status Connection::GrowInput() {
  if (in_.capacity() - in_.size() >= net::Stream::kReadMin) return OkStatus();
  const std::size_t capacity = unparsed() + std::max(unparsed() / 2, net::Stream::kReadMin);
  RETURN_IF_ERROR(charge_.Grow(capacity));
  std::string larger;
  larger.reserve(capacity);
  larger.append(in_, std::exchange(parsed_, 0));
  in_.swap(larger);
  return OkStatus();
}

void Connection::LosePeer() {
  if (shaking_hands_ || phase_ != Phase::kOpen) return Drop();
  peer_lost_ = true;
  std::exchange(out_, {});
  std::erase_if(trips_, [](const Trip& trip) {
    const bool only_reads =
        trip.parcel->route == Route::kRead || trip.parcel->route == Route::kWalk;
    if (only_reads) trip.parcel->Abandon();
    return only_reads;
  });
}

bool Connection::Gather() {
  if (parcel_ != nullptr && !parcel_->commands().empty()) parcel_->Clear();
  if (hungry_) return false;
  if (parcel_ == nullptr)
    parcel_ = std::make_shared<Parcel>(id(), service_.memory, session_.memory());
  while (!parcel_->closed && !hungry_) {
    const Result<std::size_t> size = Parse();
    if (!size.ok()) {
      parser_ = {};
      if (!parcel_->done()) break;  // what stands before it is answered first
      service_.metrics.protocol_errors.Add();
      protocol::Reply reply(out_.tail(), session_.dialect);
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
  if (turn_.request.args.capacity() > Parcel::kCommandsMax) turn_.request = {};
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
  return std::clamp<std::size_t>((service_.memory.left() + session_.memory()->used) / 4,
                                 Budget::kSmall, service_.settings.connection_window);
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
  if (peer_lost_ && (parcel.route == Route::kRead || parcel.route == Route::kWalk)) {
    parcel.next = parcel.commands().size();
    return true;
  }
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
  if ((parcel.route == Route::kRead && parcel.work_class == service::WorkClass::kShort) ||
      parcel.route == Route::kSession) {
    parcel.timing.taken = parcel.timing.run = service_.clock.MonotonicNanos();
    const bool ran = service::Evaluator(service_, {.session = &session_}, service_.log.NowMs())
                         .RunSome(parcel, out_.tail());
    parcel.Account();
    if (ran) {
      session_.NoteAnswered(parcel, parcel.timing.run);
      ++turn_.answered;
      return true;
    }
    if (parcel.work_class == service::WorkClass::kShort) service_.metrics.reads_from_device.Add();
    parcel.timing.slowest_nanos = 0;
  }
  SendAway();
  return true;
}

void Connection::SendAway() {
  parcel_->Send();
  trips_.push_back({parcel_, parcel_->next, turn_.now, Later(turn_.now, parcel_->patience)});
  turn_.outgoing.push_back(std::move(parcel_));
}

void Connection::TakeBack(const service::ParcelRef& parcel) {
  if (std::erase_if(trips_, [&](const Trip& trip) { return trip.parcel == parcel; }) == 0) return;
  out_.Take(parcel->replies);
  Account();
  parcel->Account();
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
    parcel.Refuse(i, acts ? unknown : why, out_.tail());
  }
}

// ---- out ----------------------------------------------------------------------------------------

// Publishers cannot be paused for one who does not listen.
void Connection::Hear(const service::Subscription& subscription,
                      const std::shared_ptr<const service::Message>& message) {
  if (unsent() > Window()) Send();
  if (phase_ != Phase::kOpen || !session_.Wants(subscription, *message)) return;
  if (unsent() > Window()) {
    service_.metrics.dropped_stalled.Add();
    service_.logger.Info("dropping " + stream_->peer() +
                         ", a subscriber whose unread messages exceed connection-window or its "
                         "share of client-memory");
    std::exchange(out_, {});
    Account();
    return Drop();
  }
  protocol::Reply reply(out_.tail(), session_.dialect);
  subscription.is_pattern ? reply.Push(4).Bytes("pmessage").Bytes(subscription.name)
                          : reply.Push(3).Bytes("message");
  reply.Bytes(message->channel);
  if (message->text.size() <= service::Message::kCopiedBytesMax) {
    reply.Bytes(message->text);
  } else {
    reply.Raw("$" + std::to_string(message->text.size()) + "\r\n");
    out_.Share({message, &message->text});
    out_.tail() += "\r\n";
  }
  Account();
}

void Connection::Send() {
  if (peer_lost_) std::exchange(out_, {});
  // A client that reads quickly gets a fair share of this iteration, and no more.
  for (std::size_t total = 0; unsent() > 0 && !gone() && total < service::kSliceWork;) {
    const std::string_view bytes = out_.front();
    const Result<std::size_t> taken = stream_->Write(bytes);
    if (!taken.ok()) return LosePeer();
    if (*taken > 0 || !interest_.write) sent_at_ = turn_.now;
    service_.metrics.bytes_sent.Add(*taken);
    sending_.Moved(*taken);
    out_.Remove(*taken);
    if (*taken < bytes.size()) return;
    total += *taken;
  }
}

bool Connection::Flush(net::Poller& poller) {
  const bool had_peer = !peer_lost_;
  Send();
  if (phase_ == Phase::kClosing) {
    Consume(in_, parsed_ = in_.size());
    if (unsent() == 0 && trips_.empty()) {
      stream_->EndWriting();
      phase_ = Phase::kLingering;
      sent_at_ = lingering_since_ = turn_.now;
    }
  }
  if (phase_ == Phase::kLingering && (finished_ || peer_lost_)) Drop();
  if (gone()) return false;
  Account();
  receiving_.Update(turn_.now, hungry_ && trips_.empty() && unsent() == 0 ? unparsed() : 0);
  sending_.Update(turn_.now, unsent());
  if (!shaking_hands_ && session_.logged_in()) logged_out_since_.reset();
  // Many clients send all of a pipeline before they read: who has replies waiting may go on longer.
  const bool has_room =
      hungry_ || unparsed() < (unsent() > 0 ? Window() : std::min(Window(), Parcel::kBytesMax));
  const net::Interest interest{.read = !finished_ && has_room,
                               .write = unsent() > 0 || stream_->handshake_wants_to_write()};
  if (interest != std::exchange(interest_, interest) &&
      !poller.Watch(stream_->descriptor(), id(), interest).ok())
    Drop();
  return phase_ == Phase::kOpen && ((paused_ && unsent() < Window()) || (had_peer && peer_lost_));
}

void Connection::Account() {
  charge_.Set(sizeof *this + in_.capacity() + out_.memory_usage() + parser_.memory_usage());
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
    session_.NoteLate(*trip.parcel, trip.from, trip.sent, turn_.now);
    service_.metrics.deadlines_passed.Add(trip.parcel->commands().size() - trip.from);
    return true;
  };
  return std::erase_if(trips_, answer_if_late) > 0;
}

bool Connection::DropIfStalled() {
  const std::uint64_t timeout = service_.settings.stall_timeout;
  const char* why = nullptr;
  if (interest_.write && turn_.now - sent_at_ > timeout) why = "has read no reply";
  const bool scarce = service_.memory.left() < service_.settings.client_memory / 4;
  if (scarce && sending_.stalled_nanos(turn_.now) > timeout)
    why = "has read too few of its replies";
  if (receiving_.stalled_nanos(turn_.now) > timeout) why = "has not ended its request";
  if (!shaking_hands_ && session_.logged_in()) {
    logged_out_since_.reset();
  } else if (!logged_out_since_) {
    logged_out_since_ = turn_.now;
  } else if (turn_.now - *logged_out_since_ > timeout) {
    why = "has not logged in";
  }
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
  if (phase_ == Phase::kLingering &&
      (silence > kLinger ||
       turn_.now - lingering_since_ >
           (turn_.stopping_since ? kLinger : std::uint64_t{service_.settings.stall_timeout})))
    Drop();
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
    std::exchange(parser_, {});  // An assignment would keep the capacity of its strings.
    in_.shrink_to_fit();
    out_.ReleaseSpareMemory();
    Account();
  }
  return gone();
}

}  // namespace beachdb::server
