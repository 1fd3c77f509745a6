#include "objects/aws/credential_cache.h"

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "objects/aws/role_keys.h"

namespace beachdb::objects {
namespace {

// Returns for how long `keys` are used without a renewal.
std::uint64_t RenewalNanos(const RoleKeys& keys, std::uint64_t now_micros) {
  constexpr std::uint64_t kNanosPerSecond = 1'000'000'000;
  const std::int64_t left_seconds =
      keys.expires_at_seconds.value_or(0) - static_cast<std::int64_t>(now_micros / 1'000'000);
  const auto seconds = std::clamp<std::int64_t>(
      left_seconds / 2, CredentialCache::kRenewalNanosMin / kNanosPerSecond,
      CredentialCache::kRenewalNanosMax / kNanosPerSecond);
  return static_cast<std::uint64_t>(seconds) * kNanosPerSecond;
}

}  // namespace

CredentialCache::CredentialCache(AwsVariables variables, const AwsSettings& settings,
                                 Environment& environment)
    : variables_(std::move(variables)),
      fs_(environment.file_system()),
      clock_(environment.clock()),
      http_({.ca_bundle = settings.ca_bundle,
             .unreachable_remedy = "check that this service runs and can be reached",
             .timeouts = {.connect_seconds = 5, .stall_seconds = 5}}),
      credentials_(settings.credentials),
      renew_at_nanos_(clock_.MonotonicNanos() + kRenewalNanosMin) {}

Result<AwsCredentials> CredentialCache::Recent() {
  {
    MutexLock lock(mu_);
    const std::uint64_t now = clock_.MonotonicNanos();
    if (!credentials_.access_key_id.empty() && now < renew_at_nanos_) return credentials_;
    renew_at_nanos_ = now + kRenewalNanosMin;
  }
  Result<AwsCredentials> renewed = Renew();
  MutexLock lock(mu_);
  if (renewed.ok() || credentials_.access_key_id.empty()) return renewed;
  // A file can be incomplete for a moment, and a service can be away. The old keys then stay in
  // use. Once the store refuses them, the caller calls Renew and reports its error.
  renew_at_nanos_ = clock_.MonotonicNanos() + kRenewalNanosMin;
  return credentials_;
}

Result<AwsCredentials> CredentialCache::Renew() {
  ASSIGN_OR_RETURN(const AwsSettings settings, LoadAwsSettings(variables_, fs_));
  RoleKeys keys{.credentials = settings.credentials};
  if (settings.role) {
    ASSIGN_OR_RETURN(keys, FetchRoleKeys(*settings.role, fs_, http_));
  }
  MutexLock lock(mu_);
  renew_at_nanos_ = clock_.MonotonicNanos() + RenewalNanos(keys, clock_.WallMicros());
  credentials_ = std::move(keys.credentials);
  return credentials_;
}

}  // namespace beachdb::objects
