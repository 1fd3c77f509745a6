// Keeps the credentials of a store up to date. It reads keys in files again at a fixed interval,
// and renews the keys of a role after half of their remaining life. It has no thread: the first
// caller after that time renews the keys, while other callers continue with the old ones.
//
// The class is thread-safe. The environment must outlive it.
#pragma once

#include <cstdint>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "io/environment.h"
#include "objects/aws/aws_settings.h"
#include "objects/http/http_client.h"

namespace beachdb::objects {

class CredentialCache {
 public:
  // The shorter time also applies to files, to keys without an expiry time, and after a failure.
  static constexpr std::uint64_t kRenewalNanosMin = 10'000'000'000;
  static constexpr std::uint64_t kRenewalNanosMax = 1'800'000'000'000;

  // `settings` are those that `variables` lead to at present.
  CredentialCache(AwsVariables variables, const AwsSettings& settings, Environment& environment);

  // Returns the keys, after a renewal if one is due. It fails only if there have never been any.
  Result<AwsCredentials> Recent() EXCLUDES(mu_);
  // Returns the keys that their source has now. After kIoError, a retry may help.
  Result<AwsCredentials> Renew() EXCLUDES(mu_);

  void Cancel() { http_.Cancel(); }

 private:
  const AwsVariables variables_;
  FileSystem& fs_;
  Clock& clock_;
  HttpClient http_;
  Mutex mu_;
  AwsCredentials credentials_ GUARDED_BY(mu_);  // empty until a role's first keys arrive
  std::uint64_t renew_at_nanos_ GUARDED_BY(mu_);
};

}  // namespace beachdb::objects
