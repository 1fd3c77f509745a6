#include "service/jobs/job_options.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "service/errors.h"
#include "service/jobs/libraries.h"
#include "service/settings.h"

namespace beachdb::service {
namespace {

std::string PatternOfExactly(std::string_view key) {
  std::string pattern;
  for (const char c : key) {
    if (c == '*' || c == '?' || c == '[' || c == '\\') pattern += '\\';
    pattern += c;
  }
  return pattern;
}

}  // namespace

Result<JobQueues> JobQueues::Parse(std::string_view text) {
  constexpr std::size_t kTextBytesMax = 4096;  // Each pop is matched against all entries.
  if (text.size() > kTextBytesMax)
    return InvalidArgument("the list is too long: the limit is 4 KiB; use wildcards");
  JobQueues queues;
  queues.text_ = text;
  if (queues.is_off()) return queues;
  while (!text.empty()) {
    std::string_view entry = text.substr(0, text.find(','));
    text.remove_prefix(std::min(text.size(), entry.size() + 1));
    while (entry.starts_with(' ')) entry.remove_prefix(1);
    while (entry.ends_with(' ')) entry.remove_suffix(1);
    RETURN_IF_ERROR(queues.AddEntry(entry));
  }
  return queues;
}

Status JobQueues::AddEntry(std::string_view entry) {
  const std::size_t before = patterns_.size();
  if (entry == "off") return InvalidArgument("off must be the only entry");
  for (const std::string_view pattern : UsualKeysOf(entry)) patterns_.emplace_back(pattern);
  if (entry == "celery") entry = "celery:celery";
  const std::string_view name = entry.substr(entry.find(':') + 1);
  if (entry.starts_with("key:") && !name.empty()) {
    patterns_.push_back(PatternOfExactly(name));
  } else if (entry.find_first_of("*?[") != std::string_view::npos) {
    patterns_.emplace_back(entry);
  } else if (entry.starts_with("celery:") && !name.empty()) {
    patterns_.push_back(PatternOfExactly(name));
    patterns_.push_back(PatternOfExactly(name) + "\x06\x16*");  // the lists of the priorities
  }
  if (patterns_.size() > before) return OkStatus();
  return InvalidArgument(fmt::format(
      "expected off, celery, celery:QUEUE, sidekiq, huey, rq, resque, key:NAME or a pattern "
      "with a wildcard, found '{}'",
      EscapeBytes(entry)));
}

bool JobQueues::Matches(std::string_view client_key) const {
  return std::ranges::any_of(patterns_, [client_key](const std::string& pattern) {
    return protocol::GlobMatches(pattern, client_key);
  });
}

JobOptions JobOptions::Of(const Settings& settings) {
  Result<JobQueues> queues = JobQueues::Parse(settings.job_queues);
  CHECK(queues.ok());
  return {*std::move(queues),
          static_cast<std::uint32_t>((settings.job_queues_hold + kSecond - 1) / kSecond),
          settings.job_queues_trust_close != 0};
}

std::shared_ptr<const JobOptions> SharedJobOptions::Get() const {
  MutexLock lock(mu_);
  return options_;
}

void SharedJobOptions::Set(JobOptions options) {
  MutexLock lock(mu_);
  is_on_ = !options.queues.is_off();
  selects_keys_ = !options.queues.patterns().empty();
  options_ = std::make_shared<const JobOptions>(std::move(options));
}

}  // namespace beachdb::service
