#include "commands/command_runner.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/try.h"
#include "protocol/answer.h"
#include "service/dispatch/dispatcher.h"
#include "service/errors.h"
#include "service/evaluator.h"
#include "service/time_units.h"

namespace beachdb::service {

CommandRunner::CommandRunner(Service& service, Session& session, std::uint64_t deadline)
    : service_(service), session_(session), deadline_(deadline), replies_charge_(service.memory) {
  session_.dialect = protocol::Dialect::kUnframed;
}

Result<Answer> CommandRunner::Run(std::vector<std::string_view> args) {
  const auto pipeline = std::make_shared<Pipeline>(session_.id(), service_.memory);
  session_.Admit({std::move(args)}, *pipeline);  // An empty pipeline accepts any request.
  return RunAdmitted(pipeline);
}

Result<Answer> CommandRunner::RunAdmitted(const PipelineRef& admitted) {
  Pipeline& pipeline = *admitted;
  if (pipeline.route != Route::kRead && pipeline.route != Route::kScan)
    return Error(Code::kNotSupported, "only reads and scans can run without a connection");
  pipeline.timing.sent = pipeline.timing.taken = pipeline.timing.run =
      service_.clock.MonotonicNanos();
  while (!pipeline.done()) {
    RETURN_IF_ERROR(CheckDeadline(service_, deadline_));
    if (service_.is_sharded()) {
      pipeline.client.timeout =
          deadline_ - std::min(deadline_ - 1, service_.clock.MonotonicNanos());
      // The root may have begun the command before its seal.
      pipeline.replies.clear();
      return Decode(DispatchAndWait(service_, session_, admitted));
    }
    if (HasReachedAwaitedTime(pipeline)) {
      Evaluator(*pipeline.shard, {}).RunSome(pipeline, pipeline.replies);
    } else {
      RETURN_IF_ERROR(pipeline.shard->log.Available());
      service_.clock.SleepNanos(kMillisecond);
    }
  }
  pipeline.Account();
  session_.NoteAnswered(pipeline, pipeline.timing.run);
  return Decode(pipeline.replies);
}

Result<Answer> CommandRunner::Decode(std::string_view reply) {
  RETURN_IF_ERROR(replies_charge_.Grow(reply.size()));
  ASSIGN_OR_RETURN(Answer answer, protocol::DecodeAnswer(reply));
  RETURN_IF_ERROR(answer.status);
  return answer;
}

Status CheckDeadline(const Service& service, std::uint64_t deadline) {
  return service.clock.MonotonicNanos() > deadline ? TryAgain("the deadline has passed")
                                                   : OkStatus();
}

}  // namespace beachdb::service
