// Sends requests to S3 until they get an answer. It retries temporary failures with exponential
// backoff and jitter, and renews credentials that the store refuses.
//
// The class is thread-safe. The environment must outlive it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>

#include "base/mutex.h"
#include "base/random.h"
#include "beachdb/result.h"
#include "io/environment.h"
#include "objects/aws/aws_settings.h"
#include "objects/aws/credential_cache.h"
#include "objects/http/http_client.h"
#include "objects/s3/s3_address.h"
#include "objects/s3/s3_failure.h"

namespace beachdb::objects {

class S3Requests {
 public:
  static constexpr int kAttemptsMax = 6;
  // The first retry waits between half of this time and all of it. Each later wait is twice as
  // long, and a wait after SlowDown is four times as long.
  static constexpr std::uint64_t kFirstBackoffNanos = 100'000'000;
  // A request that has already taken this long is not retried.
  static constexpr std::uint64_t kRetryNanosMax = 60'000'000'000;

  // Returns true if the reply answers the request, and false if the reply reports a failure.
  // Returns an error if the reply is damaged, which causes a retry.
  using ReplyHandler = std::function<Result<bool>(HttpReply&)>;

  // `settings` are those that `variables` lead to at present.
  S3Requests(BucketUrl bucket, const AwsVariables& variables, const AwsSettings& settings,
             const HttpTimeouts& timeouts, Environment& environment);

  // Returns OK when `handle` has accepted a reply, and otherwise the error of the last attempt.
  Status Send(const HttpRequest& request, const ReplyHandler& handle);

  void Cancel();
  Status CheckRunning() const { return http_.CheckRunning(); }
  std::uint64_t attempts() const { return attempts_; }

 private:
  // Sends the request once. Returns nullopt if it has succeeded.
  std::optional<S3Failure> Attempt(const HttpRequest& request, const ReplyHandler& handle,
                                   const AwsCredentials& credentials);
  Status BackOff(int attempt, Retry retry) EXCLUDES(mu_);

  const BucketUrl bucket_;
  Clock& clock_;
  CredentialCache credentials_;
  HttpClient http_;
  std::atomic<std::uint64_t> attempts_ = 0;
  Mutex mu_;
  Random random_ GUARDED_BY(mu_);
};

}  // namespace beachdb::objects
