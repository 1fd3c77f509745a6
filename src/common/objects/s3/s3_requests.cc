#include "objects/s3/s3_requests.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"

namespace beachdb::objects {

S3Requests::S3Requests(const HttpOptions& options, AwsVariables variables,
                       AwsCredentials credentials, Environment& environment)
    : region_(options.region),
      variables_(std::move(variables)),
      fs_(environment.file_system()),
      clock_(environment.clock()),
      http_(options),
      credentials_(std::move(credentials)),
      loaded_at_nanos_(clock_.MonotonicNanos()),
      random_(environment.Seed()) {}

Status S3Requests::Send(const HttpRequest& request, const ReplyHandler& handle) {
  const std::uint64_t started = clock_.MonotonicNanos();
  for (int attempt = 1;; ++attempt) {
    RETURN_IF_ERROR(CheckRunning());
    const AwsCredentials credentials = RecentCredentials();
    const std::optional<S3Failure> failure = Attempt(request, handle, credentials);
    if (!failure) return OkStatus();
    const Error& error = failure->error;
    if (failure->retry == Retry::kNever) return error;
    if (failure->retry == Retry::kWithNewCredentials) {
      const Result<AwsCredentials> reloaded = ReloadCredentials();
      if (!reloaded.ok()) {
        return Error(error.code(), fmt::format("{}; reading the credentials again has failed: {}",
                                               error.message(), reloaded.error().message()));
      }
      if (*reloaded == credentials) return error;
    }
    if (attempt == kAttemptsMax || clock_.MonotonicNanos() - started >= kRetryNanosMax) {
      if (attempt == 1) return error;
      return Error(error.code(), fmt::format("{} (after {} attempts)", error.message(), attempt));
    }
    RETURN_IF_ERROR(BackOff(attempt, failure->retry));
  }
}

std::optional<S3Failure> S3Requests::Attempt(const HttpRequest& request, const ReplyHandler& handle,
                                             const AwsCredentials& credentials) {
  ++attempts_;
  Result<HttpReply> reply = http_.Send(request, credentials);
  const Result<bool> answered = reply.ok() ? handle(*reply) : Result<bool>(reply.error());
  if (!answered.ok()) {
    const bool temporary = answered.error().code() == Code::kIoError;
    return S3Failure{.error = answered.error(), .retry = temporary ? Retry::kSoon : Retry::kNever};
  }
  if (*answered) return std::nullopt;
  return ExplainReply(*reply, region_, credentials);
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

AwsCredentials S3Requests::RecentCredentials() {
  {
    MutexLock lock(mu_);
    if (clock_.MonotonicNanos() - loaded_at_nanos_ < kCredentialsNanosMax) return credentials_;
  }
  // A file that is being replaced can be missing or incomplete for a moment. The old credentials
  // then stay in use, and Send reports the error if the store refuses them.
  static_cast<void>(ReloadCredentials());
  MutexLock lock(mu_);
  return credentials_;
}

Result<AwsCredentials> S3Requests::ReloadCredentials() {
  MutexLock lock(mu_);
  loaded_at_nanos_ = clock_.MonotonicNanos();
  ASSIGN_OR_RETURN(const AwsSettings settings, LoadAwsSettings(variables_, fs_));
  credentials_ = settings.credentials;
  return credentials_;
}

}  // namespace beachdb::objects
