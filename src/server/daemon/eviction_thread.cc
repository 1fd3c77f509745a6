#include "daemon/eviction_thread.h"

#include <functional>
#include <utility>

#include "base/try.h"
#include "eviction/evictor.h"
#include "protocol/reply_size.h"
#include "reports/spared_data.h"
#include "service/service.h"
#include "service/time_units.h"

namespace beachdb::server {

EvictionThread::EvictionThread(service::Shard& shard, net::Network& network, net::TaskPool* pool,
                               CommandSender::Submit submit)
    : shard_(shard),
      submit_(std::move(submit)),
      evictor_(std::make_unique<eviction::Evictor>(
          shard, std::bind_front(&EvictionThread::SendTicket, this))),
      thread_(network, pool) {}

// A held pipeline would keep the shard alive.
EvictionThread::~EvictionThread() {
  shard_.cache->SetEvictor(nullptr);
  shard_.cache->ReleaseWriters();
}

Status EvictionThread::Start() {
  RETURN_IF_ERROR(thread_.Start("beachd-evict"));
  shard_.cache->SetEvictor([this] { Wake(); });
  Tick();
  return OkStatus();
}

void EvictionThread::Tick() {
  if (shard_.cache->is_on()) Wake();
}

void EvictionThread::Wake() {
  if (!is_woken_.exchange(true)) thread_.Post([this] { Step(); });
}

void EvictionThread::Step() {
  constexpr std::uint64_t kRetryPause = 100 * service::kMillisecond;
  constexpr std::uint64_t kErrorInterval = 600 * service::kSecond;
  is_woken_ = false;
  service::BoundedCache& cache = *shard_.cache;
  const std::uint64_t now = shard_.service.clock.MonotonicNanos();
  if (!shard_.layout) WarnOfSparedData(now);
  if (now < retry_at_ && cache.is_on()) return;
  const Result<bool> has_more = evictor_->Step();
  if (has_more.ok()) {
    cache.SetFailure(OkStatus());
    if (*has_more) Wake();
    return;
  }
  const Status failure =
      Status(has_more.error())
          .WithContext("eviction has failed and is retried, so writes to the cache may wait: ");
  cache.SetFailure(failure);
  retry_at_ = now + kRetryPause;
  cache.ReleaseWriters();  // The sequencer drops those whose deadline has passed.
  if (now < next_error_at_) return;
  next_error_at_ = now + kErrorInterval;
  shard_.service.logger.Warning(failure.error().message());
}

void EvictionThread::SendTicket(std::string ticket) {
  // The pipeline keeps the shard alive.
  const auto on_end = [&cache = *shard_.cache](std::string_view reply) {
    if (reply == kOkReply) return cache.EndOffer(OkStatus());
    cache.EndOffer(
        Error(Code::kBusy, reply.empty() ? "the deletion has not run"
                                         : std::string(ErrorIn(reply, protocol::Dialect::kResp2))));
  };
  submit_(PipelineOf({{"beach.sweep", "evict", std::move(ticket)}}, shard_, on_end));
}

// The pause after a warning keeps a size near the limit from flooding the log.
void EvictionThread::WarnOfSparedData(std::uint64_t now) {
  constexpr std::uint64_t kPauseAfterWarning = 600 * service::kSecond;
  if (now < next_report_at_) return;
  const std::optional<service::SparedDataReport> report = service::ReportSparedData(shard_.service);
  const auto is_problem = report ? std::optional(report->is_problem) : std::nullopt;
  const bool is_news = std::exchange(logged_problem_, is_problem) != is_problem && report;
  next_report_at_ = now + (is_news ? kPauseAfterWarning : service::kSecond);
  if (is_news) shard_.service.logger.Warning(report->text);
}

}  // namespace beachdb::server
