#include "service/dispatch/dispatch_and_wait.h"

#include <memory>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "protocol/reply.h"
#include "service/dispatch/dispatcher.h"
#include "service/errors.h"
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

}  // namespace

std::string DispatchAndWait(Service& service, Session& session, PipelineRef pipeline) {
  constexpr std::uint64_t kPollNanos = 250'000;
  const auto completed = std::make_shared<CompletedParts>();
  pipeline->on_complete = [weak = std::weak_ptr(completed)](PipelineRef part) {
    if (const auto receiver = weak.lock()) receiver->Add(std::move(part));
  };
  const protocol::Dialect dialect = pipeline->client.dialect;
  ReplyQueue replies;
  DispatchLoop loop;
  loop.is_reactor = false;
  Dispatcher dispatcher(service, session, loop, replies);
  const auto keep = [&pipeline](PipelineRef finished) {
    if (finished != nullptr && !finished->done()) pipeline = std::move(finished);
  };
  while (dispatcher.runs() > 0 || pipeline != nullptr) {
    // A server withdraws its view once its pools have stopped, and they complete no further part.
    if (service.stopping && loop.View(service) == nullptr) {
      protocol::Reply(replies.tail(), dialect).Failure(TryAgain("the server is stopping"));
      break;
    }
    loop.now = service.clock.MonotonicNanos();
    for (const PipelineRef& part : completed->Take()) keep(dispatcher.OnComplete(*part));
    if (dispatcher.Expire()) keep(dispatcher.Poll());
    if (pipeline != nullptr) keep(dispatcher.Begin(std::exchange(pipeline, nullptr)));
    for (PipelineRef& part : std::exchange(loop.outgoing, {})) service.host.Submit(std::move(part));
    loop.EndIteration();
    if (dispatcher.runs() > 0) service.clock.SleepNanos(kPollNanos);
  }
  return replies.TakeAll();
}

}  // namespace beachdb::service
