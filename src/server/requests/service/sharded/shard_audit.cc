#include "service/sharded/shard_audit.h"

#include <algorithm>

#include "base/json_object.h"
#include "service/sharded/placement.h"
#include "service/time_units.h"

namespace beachdb::service {

bool ShardAudit::Kind::HoldsFor(const cluster::Layout& layout) const {
  for (int each = 0; each < cluster::Layout::kDatabases; ++each) {
    if ((databases >> each & 1) != 0 && !layout.IsHashed(each)) return if_any_whole;
  }
  return if_all_hashed;
}

ShardAudit::ShardAudit(const CommandTable& commands) : commands_(commands) {
  for (const CommandSpec& spec : commands.all()) examined_.push_back(MayBeRefused(spec));
}

ShardAudit::Kind ShardAudit::Note(Kind kind, std::uint64_t now, std::string_view client,
                                  const std::function<std::string()>& example) {
  MutexLock lock(mu_);
  if (findings_.size() >= kExactFindingsMax && !findings_.contains(kind))
    kind = {kind.command, kind.database, kind.reason};
  Finding& finding = findings_[kind];
  ++finding.count;
  finding.seen_at = now;
  // After some clients have been corrected, the example must name one that has not.
  if (now >= finding.next_example_at) {
    finding.next_example_at = now + kSecond;
    finding.example = example();
    finding.client = client;
  }
  return kind;
}

void ShardAudit::Open(const Kind& kind) {
  MutexLock lock(mu_);
  ++findings_[kind].open;
}

void ShardAudit::Close(const Kind& kind, std::uint64_t now) {
  MutexLock lock(mu_);
  Finding& finding = findings_[kind];
  --finding.open;
  finding.seen_at = now;
}

ShardAudit::Report ShardAudit::ReportFor(const cluster::Layout& layout, std::uint64_t now) const {
  std::map<Kind, Finding> sums;
  {
    MutexLock lock(mu_);
    for (const auto& [kind, finding] : findings_) {
      if (!kind.HoldsFor(layout)) continue;
      Finding& sum = sums[{kind.command, kind.database, kind.reason}];
      sum.count += finding.count;
      sum.open += finding.open;
      const std::uint64_t seen_at = finding.open > 0 ? now : std::min(finding.seen_at, now);
      if (seen_at < sum.seen_at) continue;
      sum.seen_at = seen_at;
      sum.example = finding.example;
      sum.client = finding.client;
    }
  }
  std::vector<std::string> refused, pipelines;
  for (const auto& [kind, sum] : sums) {
    const bool is_refused = kind.reason != Reason::kPipeline;
    JsonObject json;
    if (is_refused) json.Add("command", kind.command);
    json.Add("database", kind.database);
    if (is_refused)
      json.Add("reason", kind.reason == Reason::kCrossSlot ? "cross-slot" : "unsupported");
    json.Add("count", sum.count).Add("example", sum.example).Add("client", sum.client);
    json.Add("seconds_ago", (now - sum.seen_at) / kSecond);
    if (is_refused) json.Add("open", sum.open);
    (is_refused ? refused : pipelines).push_back(json.Text());
  }
  return {JsonArray(refused), JsonArray(pipelines)};
}

}  // namespace beachdb::service
