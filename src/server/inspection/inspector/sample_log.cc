#include "inspector/sample_log.h"

#include <utility>
#include <vector>

#include "base/json_object.h"
#include "inspector/views.h"
#include "service/service.h"

namespace beachdb::inspector {

void SampleLog::Record(service::Service& running) {
  const std::uint64_t now = running.clock.MonotonicNanos();
  if (now < due_at_) return;
  due_at_ = now + kIntervalNanos;
  std::string sample = SampleJson(running);
  MutexLock lock(mu_);
  if (samples_.size() == kSamplesMax) samples_.pop_front();
  samples_.push_back(std::move(sample));
}

std::string SampleLog::Json() const {
  MutexLock lock(mu_);
  return JsonArray(std::vector<std::string>(samples_.begin(), samples_.end()));
}

Reply SamplesView(const Call& call) {
  const Subject& subject = call.subject();
  if (subject.service == nullptr) return server::HttpError(404, "only a server keeps samples");
  return JsonReply(
      JsonObject().Raw("samples", subject.samples != nullptr ? subject.samples->Json() : "[]"));
}

}  // namespace beachdb::inspector
