#include "service/routing/run_routed.h"

#include <memory>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "protocol/reply.h"
#include "service/errors.h"
#include "service/routing/router.h"
#include "service/service.h"

namespace beachdb::service {
namespace {

// Receives the completed parts on any thread. An abandoned part may arrive after the caller has
// returned, so a part refers to this object only weakly.
class CompletedParts {
 public:
  void Add(PipelineRef pipeline) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    pipelines_.push_back(std::move(pipeline));
  }
  std::vector<PipelineRef> Take() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return std::exchange(pipelines_, {});
  }

 private:
  Mutex mu_;
  std::vector<PipelineRef> pipelines_ GUARDED_BY(mu_);
};

struct WaitingCaller final : RouterClient {
  void SendReplies(std::string& more) override { replies += std::exchange(more, {}); }
  bool has_left() const override { return false; }
  void CloseWhenAnswered() override {}

  std::string replies;
};

}  // namespace

std::string RunRouted(Service& service, Session& session, PipelineRef pipeline) {
  constexpr std::uint64_t kPollNanos = 250'000;
  const auto completed = std::make_shared<CompletedParts>();
  pipeline->on_complete = [weak = std::weak_ptr(completed)](PipelineRef part) {
    if (const auto receiver = weak.lock()) receiver->Add(std::move(part));
  };
  const protocol::Dialect dialect = pipeline->dialect;
  WaitingCaller caller;
  RoutingLoop loop;
  loop.is_reactor = false;
  Router router(service, session, loop, caller);
  while (router.runs() > 0 || (pipeline != nullptr && !pipeline->done())) {
    // A server withdraws its view once its pools have stopped, and they complete no further part.
    if (service.stopping && loop.View(service) == nullptr) {
      protocol::Reply(caller.replies, dialect).Failure(TryAgain("the server is stopping"));
      break;
    }
    loop.now = service.clock.MonotonicNanos();
    for (const PipelineRef& part : completed->Take()) router.OnComplete(*part);
    if (pipeline != nullptr) router.Begin(std::move(pipeline));
    pipeline = router.Advance();
    for (PipelineRef& part : std::exchange(loop.outgoing, {})) service.host.Submit(std::move(part));
    loop.EndIteration();
    if (router.runs() > 0) service.clock.SleepNanos(kPollNanos);
  }
  return std::move(caller.replies);
}

}  // namespace beachdb::service
