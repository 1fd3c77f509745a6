#include "objects/s3/s3_requests.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "objects/s3/s3_signature.h"

namespace beachdb::objects {
namespace {

S3Failure FailureOf(const Error& error) {
  return {.error = error, .retry = error.code() == Code::kIoError ? Retry::kSoon : Retry::kNever};
}

}  // namespace

S3Requests::S3Requests(BucketUrl bucket, const AwsVariables& variables, const AwsSettings& settings,
                       const HttpTimeouts& timeouts, Environment& environment)
    : bucket_(std::move(bucket)),
      clock_(environment.clock()),
      credentials_(variables, settings, environment),
      http_({.ca_bundle = settings.ca_bundle,
             .unreachable_remedy = "check that the store runs, and that AWS_ENDPOINT_URL names it",
             .timeouts = timeouts}),
      random_(environment.Seed()) {}

void S3Requests::Cancel() {
  http_.Cancel();
  credentials_.Cancel();
}

Status S3Requests::Send(const HttpRequest& request, const ReplyHandler& handle) {
  const std::uint64_t started = clock_.MonotonicNanos();
  bool has_renewed = false;
  for (int attempt = 1;; ++attempt) {
    RETURN_IF_ERROR(CheckRunning());
    const Result<AwsCredentials> used = credentials_.Recent();
    std::optional<S3Failure> failure =
        used.ok() ? Attempt(request, handle, *used) : FailureOf(used.error());
    if (!failure) return OkStatus();
    if (failure->retry == Retry::kWithNewCredentials) {
      // STS issues other keys each time, but they have the same permissions.
      if (has_renewed) return failure->error;
      const Result<AwsCredentials> renewed = credentials_.Renew();
      has_renewed = renewed.ok();
      if (has_renewed && *renewed == *used) return failure->error;
      if (!has_renewed) {
        failure = FailureOf(renewed.error().WithContext(failure->error.message() +
                                                        "; renewing the credentials has failed: "));
      }
    }
    const Error& error = failure->error;
    if (failure->retry == Retry::kNever) return error;
    if (attempt == kAttemptsMax || clock_.MonotonicNanos() - started >= kRetryNanosMax) {
      if (attempt == 1) return error;
      return Error(error.code(), fmt::format("{} (after {} attempts)", error.message(), attempt));
    }
    RETURN_IF_ERROR(BackOff(attempt, failure->retry));
  }
}

std::optional<S3Failure> S3Requests::Attempt(const HttpRequest& request, const ReplyHandler& handle,
                                             const AwsCredentials& credentials) {
  Result<HttpRequest> sent = SignRequest(request, bucket_.dialect, bucket_.region, credentials,
                                         clock_.WallMicros() / 1'000'000);
  if (!sent.ok()) return FailureOf(sent.error());
  // A proxy would look for a loopback address on its own machine.
  sent->use_proxy = !bucket_.is_loopback;
  ++attempts_;
  Result<HttpReply> reply = http_.Send(*sent);
  const Result<bool> answered = reply.ok() ? handle(*reply) : Result<bool>(reply.error());
  if (!answered.ok()) return FailureOf(answered.error());
  if (*answered) return std::nullopt;
  return ExplainReply(request, *reply, bucket_, credentials);
}

Status S3Requests::BackOff(int attempt, Retry retry) {
  constexpr std::uint64_t kStepNanos = 50'000'000;  // A cancellation is noticed between steps.
  std::uint64_t nanos = kFirstBackoffNanos << (attempt - 1);
  if (retry == Retry::kSlowly) nanos *= 4;
  {
    MutexLock lock(mu_);
    nanos -= random_.Uniform(nanos / 2);
  }
  while (nanos > 0) {
    RETURN_IF_ERROR(CheckRunning());
    const std::uint64_t step = std::min(nanos, kStepNanos);
    clock_.SleepNanos(step);
    nanos -= step;
  }
  return OkStatus();
}

}  // namespace beachdb::objects
