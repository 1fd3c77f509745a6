#include "daemon/reactor.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "base/try.h"
#include "net/pool_wakes.h"
#include "service/notify/tracking.h"
#include "service/time_units.h"

namespace beachdb::server {
namespace {

constexpr std::uint64_t kFirstListenerTag = std::uint64_t{1} << 63;
constexpr int kAcceptsPerIteration = 64;
// A TLS handshake takes about a millisecond of CPU time. This limit keeps a burst of reconnecting
// clients from stalling the established connections.
constexpr int kHandshakesPerIteration = 4;
constexpr std::uint64_t kSweepIntervalMin = 20 * service::kMillisecond;

}  // namespace

// ---- from other threads -------------------------------------------------------------------------

void Reactor::Post(std::function<void()> task) {
  {
    MutexLock lock(mu_);
    inbox_.tasks.push_back(std::move(task));
    if (!std::exchange(asleep_, false)) return;
  }
  poller_->Wake();
}

void Reactor::WakeObservers(std::function<void()> serve) {
  {
    MutexLock lock(mu_);
    observer_task_.swap(serve);
    if (!std::exchange(asleep_, false)) return;
  }
  poller_->Wake();
}

void Reactor::OnComplete(std::vector<service::PipelineRef>& pipelines) {
  {
    MutexLock lock(mu_);
    std::move(pipelines.begin(), pipelines.end(), std::back_inserter(inbox_.pipelines));
    pipelines.clear();
    if (!std::exchange(asleep_, false)) return;
  }
  poller_->Wake();
}

void Reactor::Adopt(std::uint64_t id, std::unique_ptr<net::Stream> stream, Port port) {
  Post(
      [this, id, port, shared = std::make_shared<std::unique_ptr<net::Stream>>(std::move(stream))] {
        connections_.try_emplace(id, service_, loop_, id, std::move(*shared), port);
        Schedule(id);
      });
}

void Reactor::WithConnection(std::uint64_t connection, std::function<void(Connection&)> act) {
  Post([this, connection, act = std::move(act)] {
    if (Connection* found = Schedule(connection)) act(*found);
  });
}

void Reactor::Deliver(std::shared_ptr<service::Broadcast> broadcast) {
  Post([this, broadcast = std::move(broadcast)] { broadcasts_.push_back(broadcast); });
}

void Reactor::Wake() {
  Post([] {});
}

void Reactor::SweepSoon() {
  Post([this] { sweep_at_ = loop_.now; });
}

void Reactor::MarkUnfinishedWrites(service::Pause::Token token) {
  Post([this, token = std::move(token)] {
    for (auto& [id, connection] : connections_) connection.MarkUnfinishedWrites(token);
  });
}

void Reactor::HoldPops() {
  Post([this] {
    loop_.holds_pops = true;
    loop_.holds_scripts_at = loop_.now + service::kSecond;
    sweep_at_ = loop_.now;
  });
}

void Reactor::Stop(AfterClients after, std::function<void()> then) {
  Post([this, after, then = std::move(then)] {
    outlives_clients_ = after == AfterClients::kKeepRunning;
    listeners_.clear();
    loop_.holds_pops = false;
    loop_.stopping_since = sweep_at_ = loop_.now;
    then();
  });
}

// ---- the event loop -----------------------------------------------------------------------------

void Reactor::Run() {
  // The receipts of the last replies would otherwise return after the restart.
  const auto still_confirms = [this] {
    constexpr std::uint64_t kConfirmingNanosMax = 2 * service::kSecond;
    return !loop_.confirmer.idle() && loop_.now < *loop_.stopping_since + kConfirmingNanosMax;
  };
  // During shutdown, keep running until the connections of all reactors are closed, not only those
  // of this one. A client on another reactor may still publish a message, and its reply waits until
  // every reactor has handled that message.
  while (!loop_.stopping_since || !connections_.empty() || service_.metrics.connections > 0 ||
         outlives_clients_ || still_confirms()) {
    const std::span<const net::Poller::Ready> ready = Wait();
    loop_.now = service_.clock.MonotonicNanos();
    if (sweep_at_ != 0 && loop_.now > sweep_at_ + service::kSecond) loop_.stall.Note(loop_.now);
    loop_.invalidation_work = 0;
    for (const std::uint64_t id : for_next_iteration_) Schedule(id);
    Receive(ready);
    if (service_.tracking->NanosUntilDue() == 0) service_.tracking->Maintain();
    ServeObservers();
    ProcessInbox();
    DeliverSlice();
    CheckDeadlines();
    if (loop_.now >= sweep_at_) Sweep();
    Serve();
    Flush();
    if (timer_) timer_at_ = timer_(loop_.now);
  }
}

std::span<const net::Poller::Ready> Reactor::Wait() {
  const bool is_idle = !has_work_ && broadcasts_.empty();
  if (gathering_.pause() > 0 && is_idle) service_.clock.SleepNanos(gathering_.pause());
  const std::uint64_t due =
      std::min({sweep_at_, timer_at_, loop_.confirmer.due(), reads_.due(),
                deadlines_.empty() ? service::kForever : deadlines_.top().first});
  const std::uint64_t nanos = std::min(
      {gathering_.timeout(), due - std::min(due, loop_.now), service_.tracking->NanosUntilDue()});
  const auto ready = poller_->Wait(FallAsleep(is_idle && nanos > 0) ? nanos : 0);
  MutexLock lock(mu_);
  asleep_ = false;
  return ready;
}

bool Reactor::FallAsleep(bool wants_to) {
  MutexLock lock(mu_);
  asleep_ = wants_to && inbox_.pipelines.empty() && inbox_.tasks.empty() && !observer_task_;
  return asleep_;
}

Connection* Reactor::Schedule(std::uint64_t id) {
  const auto found = connections_.find(id);
  if (found == connections_.end()) return nullptr;
  if (!std::exchange(found->second.scheduled, true)) scheduled_.push_back(&found->second);
  return &found->second;
}

void Reactor::Receive(std::span<const net::Poller::Ready> ready) {
  int handshakes = 0;
  for (const auto [tag, readable] : ready) {
    if (tag >= kFirstListenerTag) {
      if (!listeners_.empty()) Accept(*listeners_[tag - kFirstListenerTag]);
    } else if (Connection* connection = Schedule(tag);
               connection != nullptr && (readable || connection->shaking_hands())) {
      if (!connection->shaking_hands() || ++handshakes <= kHandshakesPerIteration)
        connection->Receive();
    }
  }
}

void Reactor::ServeObservers() {
  std::function<void()> task;
  {
    MutexLock lock(mu_);
    task.swap(observer_task_);
  }
  if (task) task();
}

void Reactor::ProcessInbox() {
  {
    MutexLock lock(mu_);
    std::swap(taken_inbox_, inbox_);
  }
  for (std::size_t i = 0; i < taken_inbox_.pipelines.size(); ++i) {
    if (i + 1 < taken_inbox_.pipelines.size()) taken_inbox_.pipelines[i + 1]->Prefetch();
    const service::PipelineRef& pipeline = taken_inbox_.pipelines[i];
    if (Connection* connection = Schedule(pipeline->connection);
        connection != nullptr && !pipeline->abandoned()) {
      connection->OnComplete(pipeline);
    } else {
      // No client gets these replies, so the temporary object puts their elements back.
      UnsentPops(service_.jobs, loop_.confirmer).AddOpaqueElements(*pipeline, 0);
    }
  }
  for (const std::function<void()>& task : taken_inbox_.tasks) task();
  taken_inbox_.pipelines.clear();
  taken_inbox_.tasks.clear();
}

void Reactor::DeliverSlice() {
  for (std::uint64_t work = 0; !broadcasts_.empty(); broadcasts_.pop_front(), next_delivery_ = 0) {
    service::Broadcast& broadcast = *broadcasts_.front();
    for (; next_delivery_ < broadcast.deliveries.size(); ++next_delivery_, next_subscriber_ = 0) {
      const auto& [message, audience] = broadcast.deliveries[next_delivery_];
      for (; next_subscriber_ < audience->connections.size(); ++next_subscriber_) {
        if (work >= service::kSliceWork) return;
        work += service::kDeliveryWork + message->channel.size() +
                std::min(message->text.size(), service::Message::kCopiedBytesMax);
        if (Connection* subscriber = Schedule(audience->connections[next_subscriber_]))
          subscriber->DeliverMessage(audience->subscription, message);
      }
    }
    if (--broadcast.reactors_left > 0) continue;
    service_.broadcasts_pending.Subtract();
    if (!broadcast.publishers.empty()) complete_(broadcast.publishers);
  }
}

void Reactor::Sweep() {
  // The status of a cluster reports the difference with its own remedy.
  if (service_.cluster == nullptr) {
    service::Shard& shard = service_.shard();
    shard.health.NoteClockLead(shard.log.ClockLeadMs());
    service_.host.WakeSequencer(shard);  // An idle server must record a jump of its clock too.
  }
  const std::uint64_t timeout =
      std::min<std::uint64_t>(service_.settings.stall_timeout, service_.settings.scan_timeout);
  const bool is_stopping = loop_.holds_pops || loop_.stopping_since;
  sweep_at_ =
      loop_.now + std::clamp(is_stopping ? 0 : timeout / 4, kSweepIntervalMin, service::kSecond);
  service_.metrics.rates.Add(service_.metrics.SampleAt(loop_.now));
  service_.metrics.timeout_checks.Add(connections_.size());
  for (auto& [id, connection] : connections_) {
    if (connection.Sweep()) Schedule(id);
    AwaitDeadline(connection);
  }
  loop_.confirmer.Sweep();
  if (loop_.holds_pops) stop_delay_ = StopDelay();
  if (accepts_paused_) accepts_paused_ = !WatchListeners({.read = true}).ok();
}

void Reactor::AwaitDeadline(Connection& connection) {
  const std::uint64_t due = connection.due();
  if (due >= std::min(sweep_at_, connection.checked_at)) return;
  connection.checked_at = due;
  deadlines_.emplace(due, connection.id());
}

void Reactor::CheckDeadlines() {
  for (; !deadlines_.empty() && deadlines_.top().first <= loop_.now; deadlines_.pop()) {
    const auto [due, id] = deadlines_.top();
    Connection* const connection = Schedule(id);  // Flush then awaits its next deadline.
    if (connection == nullptr || connection->checked_at != due) continue;
    connection->checked_at = service::kForever;
    service_.metrics.timeout_checks.Add();
    connection->Sweep();
  }
}

std::uint64_t Reactor::StopDelay() const {
  const auto has_receipts = [](const auto& entry) { return entry.second.ReceiptsDelayStop(); };
  // The last scripts get a second to run, and their confirmations get one to commit.
  if (!loop_.confirmer.idle() || std::ranges::any_of(connections_, has_receipts))
    return (OpenReceipts::kStopHoldSeconds + 2) * service::kSecond;
  const auto delays_stop = [](const auto& entry) { return entry.second.DelaysStop(); };
  return std::ranges::any_of(connections_, delays_stop) ? service::kSecond : 0;
}

void Reactor::Serve() {
  const net::PoolWakes together;
  for_next_iteration_.clear();
  has_work_ = false;
  const auto serve = [this](Connection& connection, ReadBatch* batch) {
    const Connection::Wants wants = connection.Serve(batch);
    if (wants != Connection::Wants::kNothing) for_next_iteration_.push_back(connection.id());
    has_work_ = has_work_ || wants == Connection::Wants::kAnotherIteration;
  };
  ReadBatch* const batch = reads_.Open() ? &reads_ : nullptr;
  while (const std::optional<std::uint64_t> waiter = reads_.TakeWaiter()) Schedule(*waiter);
  for (Connection* connection : scheduled_) serve(*connection, batch);
  for (Connection* connection : reads_.Run()) serve(*connection, nullptr);
  // A cluster batches the writes that arrive while earlier ones are replicated.
  if (service_.cluster == nullptr) gathering_.HoldOrRelease(loop_, scheduled_.size());
  if (!loop_.confirmer.idle() && !gathering_.holds_writes()) loop_.confirmer.Send();
  if (!loop_.outgoing.empty()) submit_(loop_.outgoing);
  loop_.EndIteration();
  ServeObservers();
}

void Reactor::Flush() {
  for (Connection* connection : scheduled_) {
    connection->scheduled = false;
    if (connection->Flush(*poller_)) {
      for_next_iteration_.push_back(connection->id());
      has_work_ = true;
    }
    AwaitDeadline(*connection);
    if (!connection->gone()) continue;
    if (std::unique_ptr<net::Stream> stream = connection->TakeStreamOfShutdown();
        stream != nullptr && poller_->Watch(stream->descriptor(), connection->id(), {}).ok())
      streams_of_shutdown_.push_back(std::move(stream));
    service_.metrics.connections.Subtract();
    connections_.erase(connection->id());
  }
  scheduled_.clear();
}

// ---- listeners ----------------------------------------------------------------------------------

Status Reactor::Listen(std::vector<std::unique_ptr<net::Listener>> listeners,
                       AcceptHandler on_accept) {
  listeners_ = std::move(listeners);
  on_accept_ = std::move(on_accept);
  return WatchListeners({.read = true});
}

Status Reactor::WatchListeners(net::Interest interest) {
  for (std::size_t i = 0; i < listeners_.size(); ++i) {
    RETURN_IF_ERROR(poller_->Watch(listeners_[i]->descriptor(), kFirstListenerTag + i, interest));
  }
  return OkStatus();
}

void Reactor::Accept(net::Listener& listener) {
  for (int i = 0; i < kAcceptsPerIteration; ++i) {
    Result<std::unique_ptr<net::Stream>> stream = listener.Accept();
    if (!stream.ok()) {
      // After an accept error, stop polling the listening sockets until the next periodic check
      // (Sweep). The connection that could not be accepted keeps its socket ready, so this thread
      // would otherwise spin.
      service_.logger.Warning(stream.error().message() +
                              "; accepting new connections is paused briefly");
      accepts_paused_ = WatchListeners({}).ok();
    }
    if (!stream.ok() || *stream == nullptr) return;
    on_accept_(listener, *std::move(stream));
  }
}

}  // namespace beachdb::server
