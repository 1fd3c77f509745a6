#include "daemon/connection.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/try.h"
#include "daemon/rdb_sender.h"
#include "protocol/frame.h"
#include "service/errors.h"
#include "service/notify/client_tracking.h"
#include "service/notify/lost_shards.h"
#include "service/notify/monitors.h"
#include "service/time_units.h"

namespace beachdb::server {
namespace {

using protocol::Dialect;
using service::Budget;
using service::kMillisecond;
using service::kSecond;
using service::Pipeline;
using service::Route;

constexpr int kPipelinesPerIteration = 4;
constexpr std::size_t kUnorderedRunsMax = 128;
constexpr std::uint64_t kLinger = kSecond;
// TCP does not tell a close from a half-close, after which the client still reads its replies. But
// a half-close follows the last request at once, whereas a client with a timeout waits first.
constexpr std::uint64_t kHalfCloseDelayMax = 50 * kMillisecond;
// The timeouts below control how a connection closes during shutdown. A new request closes a RESP
// connection. A native one gets TRYAGAIN until kStopRefusing has passed. Both close when the client
// has been silent for kStopSilence. Replies that are still unsent after kStopSending are discarded.
constexpr std::uint64_t kStopSilence = 100 * kMillisecond;
constexpr std::uint64_t kStopRefusing = kSecond;
constexpr std::uint64_t kStopSending = 5 * kSecond;

// Erases the `used` bytes at the front of the buffer, but only once they make up half of it.
// Erasing moves the remaining bytes, and waiting keeps the amortized cost of that constant per
// byte.
void Consume(std::string& buffer, std::size_t& used) {
  if (2 * used < buffer.size()) return;
  buffer.erase(0, std::exchange(used, 0));
  if (buffer.capacity() > 4 * std::max(buffer.size(), Pipeline::kBytesMax)) buffer.shrink_to_fit();
}

}  // namespace

Connection::Connection(service::Service& service, LoopState& loop, std::uint64_t id,
                       std::unique_ptr<net::Stream> stream, Port port)
    : service_(service),
      loop_(loop),
      stream_(std::move(stream)),
      session_(service, id, stream_->peer()),
      charge_(service.memory, session_.memory()),
      shaking_hands_(stream_->shaking_hands()),
      logged_out_since_(loop.now),
      received_at_(loop.now),
      sent_at_(loop.now) {
  session_.on_cluster_port = port == Port::kRedisCluster;
  service_.clients.Update(id, [&, local = stream_->local()](service::ClientInfo& info) {
    info.local_address = local;
    info.descriptor = stream_->descriptor();
  });
}

Connection::~Connection() {
  if (rdb_) rdb_->Cancel();
  SetPausedUntil(0);
}

// ---- receiving requests -------------------------------------------------------------------------

void Connection::Receive() {
  if (!interest_.read || gone()) return;
  std::size_t most = Window() < loop_.bytes.size() ? net::Stream::kReadMin : loop_.bytes.size();
  if (needs_input_ && unparsed() > Budget::kSmall)
    most = std::clamp(in_.capacity() - in_.size(), net::Stream::kReadMin, most);
  // The bytes behind unparsed ones may have waited in the socket since before the replies.
  if (receipts_ && unparsed() == 0) receipts_->BeforeRead();
  const Result<std::size_t> got = stream_->Read(std::span(loop_.bytes).first(most));
  if (!got.ok()) {
    input_ended_ = true;
    dispatcher_.OnClientLeft();
    if (got.error().code() == Code::kShutDown) {
      if (receipts_ && phase_ == Phase::kOpen && !peer_lost_)
        receipts_->OnCleanClose(ClientState());
      unsent_pops_.OnCleanClose();
      if (loop_.now - std::max(received_at_, reading_since_) > kHalfCloseDelayMax)
        dispatcher_.OnClientGaveUp();
      return;
    }
    if (shaking_hands_) service_.metrics.protocol_errors.Add();
    service_.logger.Log(LogLevel::kDebug,
                        service_.clients.InfoOf(id()).address + ": " + got.error().message());
    return LosePeer();
  }
  if (shaking_hands_ && !stream_->shaking_hands()) {
    shaking_hands_ = false;
    session_.SetCertifiedName(stream_->certified_name());
  }
  if (*got > 0 && unparsed() == 0 && is_idle()) {
    dispatcher_.NoteSilence(loop_.now - std::max(received_at_, sent_at_));
    is_pipelined_ = false;
  }
  if (*got > 0) received_at_ = loop_.now;
  if (*got == 0 || phase_ != Phase::kOpen) return;
  receiving_.Moved(*got);
  if (receipts_) receipts_->OnRead(*got);
  if (!std::exchange(protocol_detected_, true) && loop_.bytes[0] == protocol::kFrameMagic[0])
    session_.dialect = Dialect::kNative;
  in_.append(loop_.bytes.data(), *got);
  needs_input_ = false;
  session_.activity().NoteReceived(*got, loop_.now);
  service_.metrics.bytes_received.Add(*got);
  service_.metrics.info.Add(service::InfoCounters::Name::kReads);
}

Result<std::size_t> Connection::Parse() {
  const std::string_view rest = std::string_view(in_).substr(parsed_);
  const std::size_t bytes_max =
      session_.logged_in() ? std::size_t{service_.settings.max_request_size} : Budget::kSmall;
  Result<std::size_t> size = session_.dialect == Dialect::kNative
                                 ? protocol::ParseRequestFrame(rest, bytes_max, loop_.request)
                                 : parser_.Parse(rest, bytes_max, loop_.request);
  if (!size.ok() && std::exchange(loop_.request.too_large, false)) {
    service_.metrics.info.Add(service::InfoCounters::Name::kClosedForInput);
    if (session_.logged_in()) {
      service_.metrics.too_large.Add();
      return size;
    }
    return service::InvalidArgument(size.error().message() + " until the client has logged in");
  }
  if (size.ok() && *size == 0 && rest.size() > Budget::kSmall) RETURN_IF_ERROR(GrowInput());
  return size;
}

Status Connection::GrowInput() {
  if (in_.capacity() - in_.size() >= net::Stream::kReadMin) return OkStatus();
  std::size_t capacity = unparsed() + std::max(unparsed() / 2, net::Stream::kReadMin);
  // The old and the new buffer are both charged. If the end of a large argument is near, grow
  // exactly to it, because overshooting it could exceed the connection's share of the memory.
  const std::size_t end = parser_.known_size();
  if (end > unparsed() + unparsed() / 4 && end <= 2 * unparsed())
    capacity = end + net::Stream::kReadMin;
  RETURN_IF_ERROR(charge_.Grow(capacity, unparsed() + capacity));
  std::string larger;
  larger.reserve(capacity);
  larger.append(in_, std::exchange(parsed_, 0));
  in_.swap(larger);
  return OkStatus();
}

void Connection::LosePeer() {
  if (shaking_hands_ || phase_ != Phase::kOpen) return Drop();
  peer_lost_ = true;
  dispatcher_.OnPeerLost();
  if (receipts_) receipts_->Forget();
  std::exchange(out_, {});
}

bool Connection::FillPipeline() {
  if (pipeline_ != nullptr && !pipeline_->commands().empty()) pipeline_->Clear();
  if (needs_input_) return false;
  if (pipeline_ == nullptr)
    pipeline_ = std::make_shared<Pipeline>(id(), service_.memory, session_.memory());
  while (!pipeline_->closed && !needs_input_) {
    const Result<std::size_t> size = Parse();
    if (!size.ok()) {
      parser_ = {};
      if (!pipeline_->done()) break;  // Answer the requests before the malformed one first.
      service_.metrics.protocol_errors.Add();
      protocol::Reply reply(out_.tail(), session_.dialect);
      reply.Begin();
      reply.Failure(size.error()).End(0);
      session_.closing = true;
      return false;
    }
    if (*size > 0 && !loop_.request.args.empty()) {
      holds_pop_ = (loop_.holds_pops || has_receipts()) && NoteRequestOfWorker();
      if (holds_pop_) CloseIfHeldPopIsDue();
      if (holds_pop_ || !session_.Admit(loop_.request, *pipeline_)) break;
      ++requests_of_input_;
      is_pipelined_ = true;
    }
    parsed_ += *size;
    needs_input_ = *size == 0 || unparsed() == 0;
  }
  if (needs_input_ && requests_of_input_ > 0) {
    using enum service::InfoCounters::Name;
    service_.metrics.info.Add(kPipelines);
    service_.metrics.info.Add(kPipelinedRequests, std::exchange(requests_of_input_, 0));
  }
  Consume(in_, parsed_);
  if (loop_.request.args.capacity() > Pipeline::kCommandsMax) loop_.request = {};
  return !pipeline_->done();
}

// ---- running commands ---------------------------------------------------------------------------

// Returns how many bytes of unsent replies the connection may hold. This limit shrinks as the
// server's memory budget for clients (client-memory) fills up, so that clients that do not read
// their replies cannot use all of it.
std::size_t Connection::Window() {
  if (!session_.logged_in()) return Budget::kSmall;
  return std::clamp<std::size_t>((service_.memory.left() + session_.memory()->used) / 4,
                                 Budget::kSmall, service_.settings.connection_window);
}

Connection::Wants Connection::Serve(ReadBatch* batch) {
  const Wants wants = ServeRequests(batch);
  return wants == Wants::kNothing && !gone() && dispatcher_.polls() ? Wants::kBarrier : wants;
}

Connection::Wants Connection::ServeRequests(ReadBatch* batch) {
  if (const Status trusted = stream_->CheckPeer(); !trusted.ok() && !gone()) {
    service_.logger.Info("dropping " + stream_->peer() +
                         ", which tls-client-ca no longer admits: " + trusted.error().message());
    Drop();
  }
  if (const auto [change, until] = session_.awaited_change;
      change != 0 && (change <= service_.channels.confirmed_change || until <= loop_.now))
    EndWaitForOtherNodes();
  if (gone()) return Wants::kNothing;
  if (session_.monitors() && phase_ == Phase::kOpen && !rdb_) SendMonitorLines();
  // The invalidations for earlier writes precede the reply to a read that has awaited those writes.
  // Other invalidations wait for a run, so each step that can finish one is followed by them too.
  const auto invalidate = [this] { return !tracks() || SendInvalidations(); };
  if (!invalidate() || (dispatcher_.polls() && !(ContinueRuns() && invalidate())))
    return Wants::kAnotherIteration;
  if (rdb_) {
    if (phase_ == Phase::kOpen) ContinueRdb();
    return Wants::kNothing;
  }
  return BeginRuns(batch) && invalidate() ? Wants::kNothing : Wants::kAnotherIteration;
}

bool Connection::ContinueRuns() {
  ForgetMessageGaps();
  for (int finished = 0; finished < kPipelinesPerIteration; ++finished) {
    const std::size_t runs = dispatcher_.runs();
    AfterRun(dispatcher_.Poll());
    if (dispatcher_.runs() == runs || !dispatcher_.polls()) return true;
  }
  return false;
}

bool Connection::BeginRuns(ReadBatch* batch) {
  for (int pipelines = 0; phase_ == Phase::kOpen && !rdb_; ++pipelines) {
    if (dispatcher_.has_ordered_run() || dispatcher_.runs() >= kUnorderedRunsMax) break;
    if (awaits_other_nodes()) break;
    const bool full = unsent() > 0 && backlog() > Budget::kSmall && backlog() >= Window();
    if (full && !paused_) service_.metrics.paused.Add();
    paused_ = full;
    if (full) break;
    if (pipelines == kPipelinesPerIteration) return false;
    if (session_.closing || ((pipeline_ == nullptr || pipeline_->done()) && !FillPipeline())) {
      if (session_.closing || input_ended_ || dispatcher_.closes_when_answered()) {
        phase_ = Phase::kClosing;
        session_.activity().closed = 1;
      }
      break;
    }
    // A read that has requested its barrier is running, so a stop or a pause lets it finish.
    if (!pipeline_->evaluation.barrier) {
      if (loop_.stopping_since && !dispatcher_.holds_replies_of(*pipeline_) &&
          session_.CloseInsteadOfFailing(*pipeline_, pipeline_->next))
        continue;
      if ((paused_until_ != 0 || service_.pause.IsActive(loop_.now)) && IsPausedByAdmin()) break;
    }
    if (peer_lost_ && (pipeline_->route == Route::kRead || pipeline_->route == Route::kScan)) {
      pipeline_->next = pipeline_->commands().size();
      continue;
    }
    if (batch != nullptr && dispatcher_.MayReadAtOnce(*pipeline_) && batch->Add(*this, *pipeline_))
      break;
    if (pipeline_->route == Route::kSession) ForgetMessageGaps();
    AfterRun(dispatcher_.Begin(std::move(pipeline_)));
  }
  return true;
}

bool Connection::RunRead(service::Evaluator& evaluator, std::size_t planned, std::uint64_t& now) {
  dispatcher_.ReadAtOnce(evaluator, *pipeline_, planned, now);
  now = pipeline_->timing.run;
  if (pipeline_->done() && needs_input_ && !input_ended_ && !session_.closing &&
      unsent() <= Budget::kSmall) {
    pipeline_->Clear();
    return true;
  }
  pipeline_->Account();
  Account();
  return false;
}

void Connection::OnComplete(const service::PipelineRef& pipeline) {
  replies_due_ = 0;
  unsent_pops_.AddOpaqueElements(*pipeline, unsent());
  AfterRun(dispatcher_.OnComplete(*pipeline));
}

void Connection::AfterRun(service::PipelineRef finished) {
  // An unordered pipeline has one command. It must not replace a pipeline with commands to run.
  if (finished != nullptr && (pipeline_ == nullptr || !finished->client.unordered))
    pipeline_ = std::move(finished);
  if (service::ReceiptNews* const news = dispatcher_.receipt_news()) TakeReceiptNews(*news);
  if (std::exchange(session_.sync.is_requested, false)) StartRdb();
  Account();
}

// The deadline of a request starts when it is dispatched, so the pause does not count against it.
bool Connection::IsPausedByAdmin() {
  const std::uint64_t until = loop_.stopping_since ? 0 : service_.pause.EndFor(*pipeline_);
  SetPausedUntil(until > loop_.now ? until : 0);
  if (paused_until_ == 0) return false;
  // Clients that give up during a long pause must not use up max-connections.
  if (input_ended_ || peer_lost_) Drop();
  return true;
}

void Connection::SetPausedUntil(std::uint64_t until) {
  const bool was_paused = std::exchange(paused_until_, until) != 0;
  if (was_paused == (until != 0)) return;
  session_.activity().paused = was_paused ? 0 : 1;
  if (was_paused) return service_.blocked_clients.Subtract();
  service_.blocked_clients.Add();
}

// ---- workers of job queues ----------------------------------------------------------------------

bool Connection::NoteRequestOfWorker() {
  const service::CommandSpec* const spec = session_.WouldRun(loop_.request);
  if (spec == nullptr) return false;
  const service::Arguments args = loop_.request.args;
  const bool asks_for_job =
      receipts_ && receipts_->OnRequest(*spec, args, session_.database(), unparsed());
  const std::size_t key = spec->KeysOf(args).Front();
  const bool pops =
      spec->has(service::kPops) ||
      (spec->has(service::kScripting) && loop_.now >= loop_.holds_scripts_at && key != 0 &&
       service_.jobs.IsQueue(service::StoredKey(session_.database(), args[key])));
  // A stop must not hold another request of a worker, which may need it to start its job.
  bool holds = loop_.holds_pops && (asks_for_job || (pops && !has_receipts()));
  // The hold ends with a close, after which a client sends the writes of its pipeline again.
  if (is_pipelined_ && !dispatcher_.may_repeat_writes()) holds = false;
  // A client that never lets its requests confirm must not fill the memory with tickets.
  if (has_receipts() && !input_ended_ && (pops || spec->has(service::kScripting)))
    holds = holds || receipts_->memory_usage() > Window();
  if (holds && !holds_pop_)
    held_pop_ends_at_ = service::EndOfWait(loop_.now, spec->WaitMs(args).value_or(0));
  return holds;
}

// The pop has not looked at its keys, so it must not get the null reply of an empty list.
void Connection::CloseIfHeldPopIsDue() {
  if (loop_.holds_pops && loop_.now >= held_pop_ends_at_ && pipeline_->done() && !has_receipts() &&
      protocol::IsResp(session_.dialect))
    session_.closing = true;
}

void Connection::TakeReceiptNews(service::ReceiptNews& news) {
  if (std::exchange(news.may_drop_jobs, false) && receipts_) receipts_->Forget();
  for (const ReceiptTicket& ticket : news.unwanted)
    loop_.confirmer.Add(ticket, Confirmer::Evidence::kReceived);
  news.unwanted.clear();
  if (peer_lost_) news.replied.clear();
  for (ReceiptTicket& ticket : news.replied) {
    if (!ticket.is_of_job()) {
      unsent_pops_.AddMessage(std::move(ticket), unsent());
    } else if (!input_ended_) {  // After a close, nothing can show that the client has got a job.
      if (!receipts_)
        receipts_ = std::make_unique<OpenReceipts>(service_.jobs, loop_, loop_.confirmer, *stream_);
      receipts_->Add(std::move(ticket), unsent());
    }
  }
  news.replied.clear();
}

OpenReceipts::Client Connection::ClientState() const {
  // After a stall, the loop needs some time to read what its clients have done meanwhile.
  constexpr std::uint32_t kCatchUpSeconds = 2;
  const bool waits = paused_until_ != 0 || loop_.stall.IsWithin(kCatchUpSeconds, loop_.now) ||
                     service::Later(dispatcher_.busy_since(), kSecond) <= loop_.now;
  return waits ? OpenReceipts::Client::kKeptWaiting : OpenReceipts::Client::kServed;
}

// ---- sending replies ----------------------------------------------------------------------------

void Connection::EndWaitForOtherNodes() {
  session_.awaited_change = {};
  Send();
}

void Connection::Send() {
  if (peer_lost_) std::exchange(out_, {});
  if (awaits_other_nodes()) return;
  // Limit the bytes sent per event loop iteration, so that a client that reads a large reply
  // quickly cannot starve other connections.
  for (std::size_t total = 0; unsent() > 0 && !gone() && total < service::kSliceWork;) {
    const std::string_view bytes = out_.front();
    const Result<std::size_t> taken = stream_->Write(bytes);
    if (!taken.ok()) return LosePeer();
    if (*taken > 0 || !interest_.write) sent_at_ = loop_.now;
    session_.activity().NoteSent(*taken);
    service_.metrics.bytes_sent.Add(*taken);
    service_.metrics.info.Add(service::InfoCounters::Name::kWrites);
    sending_.Moved(*taken);
    if (receipts_) receipts_->OnWritten(*taken);
    unsent_pops_.OnWritten(*taken);
    out_.Remove(*taken);
    if (*taken < bytes.size()) return;
    total += *taken;
  }
}

// A client that has sent reads and then a write waits for all their replies. Sending them together
// saves a system call, and a wake-up of the client. The wait is short, because unrelated callers
// may share the connection. Later writes must not extend it.
bool Connection::HoldsRepliesForWrite() const {
  return unsent() > 0 && loop_.now < replies_due_ && dispatcher_.runs_plain_write() &&
         !interest_.write && unsent() <= Budget::kSmall && phase_ == Phase::kOpen && !peer_lost_ &&
         session_.subscriptions().empty() && !tracks();
}

bool Connection::Flush(net::Poller& poller) {
  constexpr std::uint64_t kHoldMax = 5 * service::kMillisecond;
  const bool had_peer = !peer_lost_;
  const bool holds_replies = HoldsRepliesForWrite();
  replies_due_ = holds_replies ? std::min(replies_due_, loop_.now + kHoldMax) : service::kForever;
  if (!holds_replies) Send();
  if (phase_ == Phase::kClosing) {
    Consume(in_, parsed_ = in_.size());
    const bool awaits_reset =
        (receipts_ && receipts_->awaits_reset()) || (unsent_pops_.awaits_reset() && !peer_lost_);
    if (unsent() == 0 && !has_pending() && !awaits_reset) {
      receipts_.reset();
      if (!session_.awaits_final_save) stream_->EndWriting();
      phase_ = session_.awaits_final_save ? Phase::kGone : Phase::kLingering;
      sent_at_ = lingering_since_ = loop_.now;
    }
  }
  if (phase_ == Phase::kLingering && (input_ended_ || peer_lost_)) Drop();
  if (gone()) return false;
  Account();
  receiving_.Update(loop_.now, needs_input_ && !has_pending() && unsent() == 0 ? unparsed() : 0);
  sending_.Update(loop_.now, unsent());
  if (!shaking_hands_ && session_.logged_in()) logged_out_since_.reset();
  // Keep reading more input than usual while replies are waiting to be sent. Many clients send all
  // their pipelined requests before they read any reply. If the server stopped reading, it and such
  // a client would wait for each other forever.
  // A blocked client needs the same, because its close can be seen only after all of its requests.
  const bool is_blocked = session_.activity().waits != 0;
  const bool wants_input =
      needs_input_ ||
      unparsed() <
          (unsent() > 0 || is_blocked ? Window() : std::min(Window(), Pipeline::kBytesMax));
  // The client may be gone without the server noticing, so it must not take an element.
  if (is_blocked && !wants_input) EndWaits(service::WaitEnd::kInputFull);
  const net::Interest interest{.read = !input_ended_ && wants_input,
                               .write = (unsent() > 0 && !awaits_other_nodes() && !holds_replies) ||
                                        stream_->handshake_wants_to_write()};
  if (interest.read && !interest_.read) reading_since_ = loop_.now;
  if (interest != std::exchange(interest_, interest) &&
      !poller.Watch(stream_->descriptor(), id(), interest).ok())
    Drop();
  const bool needs_space = paused_ || (invalidations_need_space_ && tracks());
  return phase_ == Phase::kOpen &&
         ((needs_space && (unsent() == 0 || backlog() < Window())) ||
          (rdb_needs_space_ && HasSpaceForRdb()) || (had_peer && peer_lost_));
}

void Connection::Account() {
  charge_.Set(sizeof *this + in_.capacity() + out_.memory_usage() + parser_.memory_usage() +
              (receipts_ ? receipts_->memory_usage() : 0) + unsent_pops_.memory_usage());
  session_.activity().NoteBuffers(unparsed(), in_.capacity(), unsent(), charge_.bytes());
}

// ---- timeouts -----------------------------------------------------------------------------------

std::uint64_t Connection::due() const {
  std::uint64_t due = std::min(dispatcher_.due(), replies_due_);
  if (tracks()) due = std::min(due, invalidations_due_);
  if (awaits_other_nodes()) due = std::min(due, session_.awaited_change.until);
  if (paused_until_ != 0 && !paused_ && phase_ == Phase::kOpen) due = std::min(due, paused_until_);
  return due;
}

bool Connection::DelaysStop() const {
  if (phase_ != Phase::kOpen || !(receipts_ || session_.may_have_unfinished_work())) return false;
  if (has_pending() || unsent() > 0) return true;
  return !holds_pop_ && loop_.now - std::max(received_at_, sent_at_) < kSecond;
}

bool Connection::DropIfStalled() {
  const std::uint64_t timeout = service_.settings.stall_timeout;
  const char* why = nullptr;
  if (interest_.write && loop_.now - sent_at_ > timeout) why = "has read no reply";
  const bool scarce = service_.memory.left() < service_.settings.client_memory / 4;
  if (scarce && sending_.stalled_nanos(loop_.now) > timeout)
    why = "has read too few of its replies";
  if (receiving_.stalled_nanos(loop_.now) > timeout) why = "has not finished sending its request";
  if (!shaking_hands_ && session_.logged_in()) {
    logged_out_since_.reset();
  } else if (!logged_out_since_) {
    logged_out_since_ = loop_.now;
  } else if (loop_.now - *logged_out_since_ > timeout) {
    why = "has not logged in";
  }
  if (why == nullptr) return false;
  service_.metrics.dropped_stalled.Add();
  service_.logger.Info("dropping " + service_.clients.InfoOf(id()).address + ", which " + why +
                       " within stall-timeout");
  Drop();
  return true;
}

bool Connection::Sweep() {
  // A stop would close a connection with a blocked pop, and so return the jobs that the pop has not
  // confirmed, which are those of a script or of another queue.
  if (loop_.holds_pops && has_receipts()) EndWaits(service::WaitEnd::kTimeout);
  const bool must_poll = dispatcher_.Expire();
  if (DropIfStalled()) return true;
  const bool has_ended_messages = (interest_.write || unsent_pops_.awaits_reset()) && !peer_lost_ &&
                                  unsent_pops_.Sweep(loop_.now, *stream_);
  const bool has_ended_receipts = receipts_ && receipts_->Sweep(ClientState());
  session_.CloseUnusedScans(loop_.now);
  if (tracks() && SweepTracking()) return true;
  // A closed connection is the only way to tell a Redis client that it has missed messages.
  if (service_.cluster != nullptr && phase_ == Phase::kOpen && !loop_.stopping_since &&
      MissesMessages())
    Drop();
  if (phase_ == Phase::kOpen && session_.is_revoked()) {
    session_.subscriptions().empty() ? EndWaits(service::WaitEnd::kTimeout) : Drop();
    return true;
  }
  if (paused_until_ != 0 && phase_ == Phase::kOpen && !IsPausedByAdmin()) return true;
  if (has_pending()) return must_poll || gone();
  const std::uint64_t silence = loop_.now - std::max(received_at_, sent_at_);
  const bool idle = is_idle();
  if (phase_ == Phase::kLingering &&
      (silence > kLinger ||
       loop_.now - lingering_since_ >
           (loop_.stopping_since ? kLinger : std::uint64_t{service_.settings.stall_timeout})))
    Drop();
  if (const std::uint64_t timeout = service_.settings.idle_timeout;
      timeout > 0 && silence > timeout && idle && session_.subscriptions().empty() &&
      !session_.monitors() && !has_receipts()) {
    service_.metrics.dropped_idle.Add();
    Drop();
  }
  if (loop_.stopping_since) {
    const std::uint64_t stopping = loop_.now - *loop_.stopping_since;
    if (phase_ == Phase::kOpen && stopping > kStopRefusing) phase_ = Phase::kClosing;
    if ((idle && std::min(silence, stopping) > kStopSilence) ||
        (interest_.write && stopping > kStopSending))
      Drop();
    return true;
  }
  if (idle && unparsed() == 0 && silence > kSecond) {
    pipeline_.reset();
    // Free the idle parser's buffers. Assigning `{}` instead would keep their capacity.
    std::exchange(parser_, {});
    in_.shrink_to_fit();
    out_.ReleaseSpareMemory();
    Account();
  }
  return gone() || has_ended_receipts || has_ended_messages || holds_pop_;
}

// ---- messages, invalidations and the lines of MONITOR -------------------------------------------

// A slow subscriber must not block publishers, so it is disconnected when its unsent messages
// exceed the limit that Window returns.
bool Connection::AcceptsPush() {
  if (rdb_) return false;  // A message would become part of the file.
  if (unsent() > Window()) {
    // The commands behind a subscription must run, although its deadline is now gone.
    if (awaits_other_nodes()) service_.host.WakeConnection(id());
    EndWaitForOtherNodes();
  }
  if (phase_ == Phase::kOpen && unsent() > Window()) DropSlowSubscriber();
  return phase_ == Phase::kOpen;
}

void Connection::DropSlowSubscriber() {
  service_.metrics.info.Add(service::InfoCounters::Name::kClosedForOutput);
  service_.metrics.dropped_stalled.Add();
  service_.logger.Info("dropping " + stream_->peer() +
                       ", a subscriber whose unread messages exceed connection-window or its "
                       "share of client-memory");
  std::exchange(out_, {});
  Account();
  Drop();
}

void Connection::DeliverMessage(const service::Subscription& subscription,
                                const std::shared_ptr<const service::Message>& message) {
  using enum service::Subscription::Kind;
  // A message after a gap would tell the client that it has missed nothing.
  if (message_gaps_ != service_.message_gaps && !session_.subscriptions().empty()) return Drop();
  if (!service_.users.are_current()) return Drop();  // The user may have lost the channel.
  if (!session_.Wants(subscription, *message) || !AcceptsPush()) return;
  protocol::Reply reply(out_.tail(), session_.dialect);
  subscription.kind == kPattern
      ? reply.Push(4).Bytes("pmessage").Bytes(subscription.name)
      : reply.Push(3).Bytes(subscription.kind == kShardChannel ? "smessage" : "message");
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

void Connection::DeliverInvalidations(const std::vector<std::string>& encoded) {
  if (session_.logged_in() && AcceptsPush()) WriteInvalidations(encoded);
}

void Connection::WriteInvalidations(const std::vector<std::string>& encoded) {
  const bool has_pushes = session_.dialect == protocol::Dialect::kResp3;
  if (!has_pushes && session_.subscriptions().empty()) return;
  for (const std::string& keys : encoded) {
    protocol::Reply reply(out_.tail(), session_.dialect);
    has_pushes ? reply.Push(2).Bytes("invalidate")
               : reply.Push(3).Bytes("message").Bytes(service::kInvalidationChannel);
    keys.empty() ? reply.Null() : reply.Raw(keys);
  }
  Account();
}

bool Connection::SendInvalidations() {
  // The client's own write should be answered before its invalidation, but a blocked or slow
  // command must not delay invalidations for longer than this.
  constexpr std::uint64_t kReplyWait = 20 * service::kMillisecond;
  service::ClientTracking& tracking = *session_.tracking;
  const std::uint64_t due = std::exchange(invalidations_due_, service::kForever);
  invalidations_need_space_ = false;
  if (!tracking.tracker()->has_pending()) return true;
  if (dispatcher_.reads_tracked_keys()) return true;
  if (dispatcher_.awaits_workers() && loop_.now < due) {
    invalidations_due_ = std::min(due, loop_.now + kReplyWait);
    return true;
  }
  // The queue of a client that reads slowly is bounded, so the invalidations can stay in it.
  const service::TrackingOptions& options = tracking.options();
  invalidations_need_space_ = options.redirect == 0 && unsent() >= Window();
  if (invalidations_need_space_) return true;
  if (loop_.invalidation_work >= service::kSliceWork) {
    if (has_pending()) invalidations_due_ = loop_.now;
    return false;
  }
  std::vector<std::string> encoded = tracking.Take(session_.user(), loop_.invalidation_work);
  if (encoded.empty()) return true;
  if (options.redirect == 0) {
    WriteInvalidations(encoded);
  } else if (!options.redirect_is_broken()) {
    service_.host.RedirectInvalidations(options.redirect, std::move(encoded));
  } else if (session_.dialect == protocol::Dialect::kResp3 && AcceptsPush()) {
    protocol::Reply(out_.tail(), session_.dialect)
        .Push(2)
        .Bytes("tracking-redir-broken")
        .Integer(static_cast<std::int64_t>(options.redirect));
  }
  return true;
}

bool Connection::SweepTracking() {
  // The client's next read of a lost key gets an error that sends it to another node.
  if (service::CachesLostKeys(service_, *session_.tracking)) session_.tracking->InvalidateAll();
  return invalidations_due_ <= loop_.now;
}

void Connection::ForgetMessageGaps() {
  if (session_.subscriptions().empty()) message_gaps_ = service_.message_gaps;
}

bool Connection::MissesMessages() const {
  return !session_.subscriptions().empty() && (message_gaps_ != service_.message_gaps ||
                                               service::AwaitsLostMessages(service_, session_));
}

void Connection::SendMonitorLines() {
  // A reload of the users, or AUTH, may have taken the right to monitor away.
  if (const service::User* const user = session_.user();
      user == nullptr || !(user->rules ? user->rules->AllowsCommand("monitor") : user->admin))
    return session_.SetMonitoring(false);
  std::optional<std::string> lines = service_.monitors->Take(id());
  if (!lines) return DropSlowSubscriber();
  if (!lines->empty() && AcceptsPush()) out_.Take(*lines);
}

// ---- answering SYNC -----------------------------------------------------------------------------

void Connection::StartRdb() {
  Result<std::shared_ptr<RdbTransfer>> transfer = loop_.rdb_sender->Start(
      id(), session_.login(),
      session_.sync.is_for_valkey ? rdb::Product::kValkey : rdb::Product::kRedis);
  if (!transfer.ok()) {
    protocol::Reply(out_.tail(), session_.dialect).Failure(transfer.error());
    return;
  }
  rdb_ = *std::move(transfer);
  service_.logger.Info("sending an RDB snapshot to " + stream_->peer());
}

bool Connection::HasSpaceForRdb() {
  return unsent() < std::min(Window(), RdbTransfer::kPieceBytesMax);
}

void Connection::ContinueRdb() {
  const auto abort = [&](const std::string& why) {
    service_.logger.Warning("the RDB snapshot for " + stream_->peer() + " is incomplete: " + why);
    Drop();
  };
  if (peer_lost_) return abort("the client has closed the connection");
  if (loop_.stopping_since) return abort("the server is stopping");
  // A reload of the users may have taken the right away.
  if (const service::User* const user = session_.user();
      user == nullptr || !user->May(service::Right::kRead, "") || !user->CheckRule("sync").ok()) {
    return abort("the user may no longer read all keys");
  }
  rdb_needs_space_ = !HasSpaceForRdb();
  if (rdb_needs_space_) return;
  RdbTransfer::Piece piece = rdb_->Take();
  out_.Take(piece.bytes);
  if (!piece.result) return;
  if (!piece.result->ok()) return abort(piece.result->error().message());
  phase_ = Phase::kClosing;
  session_.activity().closed = 1;
}

}  // namespace beachdb::server
