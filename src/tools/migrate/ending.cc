#include "tools/migrate/ending.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "text/numbers.h"
#include "tools/cli/progress.h"

namespace beachdb::tools {
namespace {

Status StartTtls(FollowTarget& target, FollowPosition position, FollowReport& report) {
  position.phase = FollowPosition::Phase::kFinishing;
  RETURN_IF_ERROR(target.Apply("", position));
  RETURN_IF_ERROR(report.Event("finishing", "starting the TTLs"));
  Progress progress(report.console(), "starting the TTLs", "steps");
  std::uint64_t steps = 0;
  return target.ReleaseTtls([&] { progress.Show(++steps, 0, 0); });
}

Result<WriteFinding> FindAllWrites(FollowTarget& beachd, const Ending& ending) {
  ASSIGN_OR_RETURN(
      WriteFinding marked,
      FindWritesSinceMarks(ending.sources, ending.evidence, beachd)
          .WithContext(fmt::format("cannot check whether {} has been written in the meantime: ",
                                   ending.source_name)));
  if (!ending.find_other_writes) return marked;
  ASSIGN_OR_RETURN(WriteFinding other, ending.find_other_writes());
  return other.kind > marked.kind ? other : marked;
}

// Returns the addresses in lines such as "raft_member0:id=1f,voter=1,state=live,address=db1:6379",
// apart from that of the node itself.
std::vector<std::string> OtherMembersOf(std::string_view info) {
  constexpr std::string_view kAddress = ",address=";
  const std::string own = fmt::format("id={},", InfoField(info, "raft_node"));
  std::vector<std::string> addresses;
  for (int i = 0;; ++i) {
    const std::string_view line = InfoField(info, fmt::format("raft_member{}", i));
    const std::size_t at = line.find(kAddress);
    if (at == std::string_view::npos) return addresses;
    if (!line.starts_with(own)) addresses.emplace_back(line.substr(at + kAddress.size()));
  }
}

Result<WriteMark> MarkMember(const RedisSource& member, std::string_view cluster) {
  // The writers are stopped while the copy waits for a node that hangs.
  constexpr std::uint64_t kSilenceMs = 5000;
  ASSIGN_OR_RETURN(RedisConnection connection, RedisConnection::Connect(member, kSilenceMs));
  ASSIGN_OR_RETURN(WriteMark mark, WriteMark::Take(connection));
  if (InfoField(mark.info, "raft_cluster") == cluster) return mark;
  return Error(Code::kInvalidArgument, connection.name() + " is not in the cluster");
}

std::string SkippedText(const FollowPosition& position, std::string_view source_name) {
  return fmt::format("--skip-unsupported has skipped {} of {}", Counted(position.skipped, "item"),
                     source_name);
}

std::string WrittenText(const WriteFinding& writes, const Ending& ending) {
  return fmt::format("{} in the meantime; stop its writers and {}", writes.why, ending.retry);
}

Outcome ReportOutdated(std::string_view why, FollowReport& report) {
  RETURN_IF_ERROR(report.Event("outdated", fmt::format("do not switch: {}", why)));
  return kExitNotFound;
}

Outcome ReportFinished(const FollowPosition& position, const WriteFinding& writes,
                       const Ending& ending, FollowReport& report) {
  std::vector<std::string> doubts;
  if (position.skipped > 0) doubts.push_back(SkippedText(position, ending.source_name));
  doubts.insert(doubts.end(), ending.gaps.begin(), ending.gaps.end());
  if (writes.kind == WriteFinding::Kind::kUnknown)
    doubts.push_back(writes.why + ", so it may have been written in the meantime");
  if (doubts.empty()) {
    RETURN_IF_ERROR(report.Event("finished", fmt::format("safe to switch: {}", ending.success)));
    return kExitDone;
  }
  const std::string_view advice =
      position.skipped > 0 ? "`beach compare` lists the keys that differ"
                           : "run `beach compare`, and switch if it finds no differences";
  RETURN_IF_ERROR(
      report.Event("finished_with_doubts",
                   fmt::format("finished, but {}; {}", fmt::join(doubts, ", and "), advice)));
  const bool is_unexpected = position.skipped > 0 && ending.if_unsupported != IfUnsupported::kSkip;
  return is_unexpected ? kExitNotFound : kExitDone;
}

}  // namespace

Result<std::vector<MarkedSource>> MarkSources(RedisNodes& nodes, std::vector<std::string>& gaps) {
  std::vector<MarkedSource> sources;
  for (RedisNode& node : nodes.all) {
    ASSIGN_OR_RETURN(WriteMark mark, WriteMark::Take(node.connection));
    sources.push_back({node.source, std::move(mark)});
  }
  const std::string info = sources.front().mark.info;
  for (std::string& address : OtherMembersOf(info)) {
    RedisSource member = sources.front().source.At(std::move(address));
    Result<WriteMark> mark = MarkMember(member, InfoField(info, "raft_cluster"));
    if (mark.ok()) {
      sources.push_back({std::move(member), *std::move(mark)});
    } else {
      gaps.push_back(fmt::format("the node {} could not be asked for its writes ({})",
                                 member.address, mark.error().message()));
    }
  }
  return sources;
}

// Each server gets a new connection, because it may have closed an idle one.
Result<WriteFinding> FindWritesSinceMarks(std::span<const MarkedSource> sources,
                                          WriteEvidence evidence, FollowTarget& beachd) {
  WriteFinding worst;
  for (const auto& [source, mark] : sources) {
    ASSIGN_OR_RETURN(RedisConnection redis, RedisConnection::Connect(source));
    ASSIGN_OR_RETURN(const WriteMark now, WriteMark::Take(redis));
    ASSIGN_OR_RETURN(const WriteFinding finding, FindWrites(mark, now, evidence, beachd));
    if (finding.kind > worst.kind) worst = {finding.kind, redis.name() + " " + finding.why};
  }
  return worst;
}

Outcome FinishMigration(FollowTarget& target, FollowPosition position, const Ending& ending,
                        FollowReport& report) {
  RETURN_IF_ERROR(StartTtls(target, position, report));
  const Result<WriteFinding> writes = FindAllWrites(target, ending);
  if (!writes.ok()) {
    return Error(writes.error().code(),
                 writes.error().message() + "; `beach follow --detach` accepts the copy as it is");
  }
  if (writes->kind == WriteFinding::Kind::kWritten) {
    // Keys may now expire that Redis has kept, so only a snapshot can bring the copy up to date.
    position.phase = FollowPosition::Phase::kCopying;
    RETURN_IF_ERROR(target.Apply("", position));
    return ReportOutdated(
        WrittenText(*writes, ending) + ", or accept the copy as it is with `beach follow --detach`",
        report);
  }
  RETURN_IF_ERROR(target.End());
  return ReportFinished(position, *writes, ending, report);
}

Outcome FinishUnguardedCopy(FollowTarget& beachd, std::uint64_t skipped, const Ending& ending,
                            const std::function<Status()>& end, FollowReport& report) {
  ASSIGN_OR_RETURN(const WriteFinding writes, FindAllWrites(beachd, ending));
  if (writes.kind == WriteFinding::Kind::kWritten)
    return ReportOutdated(WrittenText(writes, ending), report);
  RETURN_IF_ERROR(end());
  return ReportFinished({.skipped = skipped}, writes, ending, report);
}

Outcome RefuseSwitch(FollowTarget& beachd, const Ending& ending, std::string_view obstacle,
                     FollowReport& report) {
  ASSIGN_OR_RETURN(const WriteFinding writes, FindAllWrites(beachd, ending));
  const bool is_written = writes.kind == WriteFinding::Kind::kWritten;
  return ReportOutdated(is_written ? WrittenText(writes, ending) : obstacle, report);
}

Status DetachMigration(FollowTarget& target, const FollowPosition& position, FollowReport& report) {
  if (position.phase == FollowPosition::Phase::kCopying)
    Say("beach", "note: the copy was incomplete, so BeachDB may have only some keys of Redis");
  if (position.skipped > 0) Say("beach", "note: " + SkippedText(position, "Redis"));
  RETURN_IF_ERROR(StartTtls(target, position, report));
  RETURN_IF_ERROR(target.End());
  return report.Event("detached",
                      "BeachDB no longer follows Redis, and may lack its latest writes; `beach "
                      "compare` checks that");
}

}  // namespace beachdb::tools
