// Sends requests to S3 until they get an answer. It retries temporary failures with exponential
// backoff and jitter, and keeps the credentials up to date with their files.
//
// The class is thread-safe. The environment must outlive it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "base/random.h"
#include "beachdb/result.h"
#include "io/environment.h"
#include "objects/aws/aws_settings.h"
#include "objects/http/http_client.h"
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
  // The credentials are read again after this time, and whenever the store refuses them.
  static constexpr std::uint64_t kCredentialsNanosMax = 10'000'000'000;

  // Returns true if the reply answers the request, and false if the reply reports a failure.
  // Returns an error if the reply is damaged, which causes a retry.
  using ReplyHandler = std::function<Result<bool>(HttpReply&)>;

  // `credentials` are those that `variables` lead to at present.
  S3Requests(const HttpOptions& options, AwsVariables variables, AwsCredentials credentials,
             Environment& environment);

  // Returns OK when `handle` has accepted a reply, and otherwise the error of the last attempt.
  Status Send(const HttpRequest& request, const ReplyHandler& handle);

  void Cancel() { http_.Cancel(); }
  Status CheckRunning() const { return http_.CheckRunning(); }
  std::uint64_t attempts() const { return attempts_; }

 private:
  // Sends the request once. Returns nullopt if it has succeeded.
  std::optional<S3Failure> Attempt(const HttpRequest& request, const ReplyHandler& handle,
                                   const AwsCredentials& credentials);
  Status BackOff(int attempt, Retry retry) EXCLUDES(mu_);
  AwsCredentials RecentCredentials() EXCLUDES(mu_);
  Result<AwsCredentials> ReloadCredentials() EXCLUDES(mu_);

  const std::string region_;
  const AwsVariables variables_;
  FileSystem& fs_;
  Clock& clock_;
  HttpClient http_;
  std::atomic<std::uint64_t> attempts_ = 0;
  Mutex mu_;
  AwsCredentials credentials_ GUARDED_BY(mu_);
  std::uint64_t loaded_at_nanos_ GUARDED_BY(mu_);
  Random random_ GUARDED_BY(mu_);
};

}  // namespace beachdb::objects
