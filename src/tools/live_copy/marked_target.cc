#include "tools/live_copy/marked_target.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "rdb/payload.h"

namespace beachdb::tools {
namespace {

Error MarkerTakenOver() { return {Code::kBusy, std::string(kTakenOver)}; }

// The copy avoids SET, so that TargetWatch can count it as the write of another client.
Client::Words RestoreMarker(std::string_view payload) {
  return {"RESTORE", kCopyMarker, "0", payload, "REPLACE"};
}

// Returns the first error among the answers to commands on keys, with the name of its key.
Status CheckKeyAnswers(std::int64_t database, std::span<const Client::Words> commands,
                       std::span<const Answer> answers) {
  for (std::size_t i = 0; i < std::min(commands.size(), answers.size()); ++i) {
    if (!answers[i].status.ok())
      return answers[i].status.error().WithContext(AboutKey(database, commands[i][1]));
  }
  return OkStatus();
}

}  // namespace

Result<bool> MarkedTarget::HasData() {
  ASSIGN_OR_RETURN(const bool has_keys, HasKeysOtherThan(nodes_, kCopyMarker));
  ASSIGN_OR_RETURN(const bool lacks_libraries, HasLibraries({}));
  return has_keys || !lacks_libraries;
}

Result<bool> MarkedTarget::HasLibraries(const Libraries& libraries) {
  for (RedisNode& node : nodes_.all) {
    const Result<Libraries> listed = ListLibraries(node.connection);
    if (!listed.ok() && listed.error().code() != Code::kInvalidArgument) return listed.error();
    // A server that refuses the command FUNCTION cannot have received any libraries.
    if ((listed.ok() ? *listed : Libraries()) != libraries) return false;
  }
  return true;
}

Result<RedisConnection*> MarkedTarget::SelectMarker() {
  RedisConnection& node = nodes_.all[nodes_.IndexOf(kCopyMarker)].connection;
  RETURN_IF_ERROR(node.Select(0));
  return &node;
}

Result<FollowPosition> MarkedTarget::ReadPosition() {
  ASSIGN_OR_RETURN(RedisConnection* const node, SelectMarker());
  ASSIGN_OR_RETURN(Answer marker, node->Ask({"GET", kCopyMarker}));
  if (marker.bytes) marker.bytes->erase(0, marker.bytes->find(' ') + 1);
  return DecodeFollowPosition(marker);
}

Status MarkedTarget::Claim() {
  ASSIGN_OR_RETURN(position, ReadPosition());
  return SetMarker();
}

std::string MarkedTarget::PayloadOfMarker() const {
  return rdb::EncodeStringPayload(name_ + ' ' + EncodeFollowPosition(position));
}

Status MarkedTarget::SetMarker() {
  ASSIGN_OR_RETURN(RedisConnection* const node, SelectMarker());
  RETURN_IF_ERROR(node->Ask(RestoreMarker(PayloadOfMarker())));
  return OkStatus();
}

Status MarkedTarget::Check(const Answer& marker) const {
  RETURN_IF_ERROR(marker.status);
  if (marker.bytes) return marker.bytes->starts_with(name_ + ' ') ? OkStatus() : MarkerTakenOver();
  return Error(Code::kBusy,
               fmt::format("the key '{}' is gone, so the target has lost its data, or {}",
                           kCopyMarker, kTakenOver));
}

Status MarkedTarget::CheckClaim() {
  ASSIGN_OR_RETURN(RedisConnection* const node, SelectMarker());
  ASSIGN_OR_RETURN(const Answer marker, node->Ask({"GET", kCopyMarker}));
  return Check(marker);
}

Status MarkedTarget::WatchClaim() {
  ASSIGN_OR_RETURN(RedisConnection* const node, SelectMarker());
  const Client::Words requests[] = {{"WATCH", kCopyMarker}, {"GET", kCopyMarker}};
  ASSIGN_OR_RETURN(const std::vector<Answer> answers, node->Pipeline(requests));
  RETURN_IF_ERROR(answers[0].status);
  return Check(answers[1]);
}

Status MarkedTarget::RunIfOwner(std::int64_t database, std::span<const Client::Words> commands) {
  RedisConnection& node = nodes_.all[nodes_.IndexOf(kCopyMarker)].connection;
  std::vector<Client::Words> requests = {{"MULTI"}};
  requests.insert(requests.end(), commands.begin(), commands.end());
  requests.push_back({"EXEC"});
  // A watch also fails without a takeover, as when a shard of BeachDB moves.
  for (;;) {
    RETURN_IF_ERROR(WatchClaim());
    RETURN_IF_ERROR(node.Select(database));
    ASSIGN_OR_RETURN(const std::vector<Answer> answers, node.Pipeline(requests));
    RETURN_IF_ERROR(answers.front().status);
    RETURN_IF_ERROR(CheckKeyAnswers(database, commands, std::span(answers).subspan(1)));
    RETURN_IF_ERROR(answers.back().status);
    if (!answers.back().items.empty())
      return CheckKeyAnswers(database, commands, answers.back().items);
  }
}

Status MarkedTarget::RunOnKeys(std::int64_t database, std::span<const Client::Words> commands) {
  if (commands.empty()) return OkStatus();
  if (nodes_.by_slot.empty() && !IsBeachd(nodes_.all.front().info))
    return RunIfOwner(database, commands);
  RETURN_IF_ERROR(CheckClaim());
  std::vector<std::vector<Client::Words>> by_node(nodes_.all.size());
  for (const Client::Words& words : commands) by_node[nodes_.IndexOf(words[1])].push_back(words);
  for (std::size_t i = 0; i < by_node.size(); ++i) {
    RedisConnection& node = nodes_.all[i].connection;
    RETURN_IF_ERROR(node.Select(database));
    ASSIGN_OR_RETURN(const std::vector<Answer> answers, node.Pipeline(by_node[i]));
    RETURN_IF_ERROR(CheckKeyAnswers(database, by_node[i], answers));
  }
  return OkStatus();
}

Status MarkedTarget::StorePosition() {
  const std::string payload = PayloadOfMarker();
  const Client::Words restore = RestoreMarker(payload);
  return RunIfOwner(0, {&restore, 1});
}

Status MarkedTarget::Run(const Client::Words& command) {
  RETURN_IF_ERROR(CheckClaim());
  for (RedisNode& node : nodes_.all) RETURN_IF_ERROR(node.connection.Ask(command));
  return OkStatus();
}

Status MarkedTarget::Clear() {
  RETURN_IF_ERROR(Run({"FLUSHALL", "ASYNC"}));
  return SetMarker();
}

Outcome MarkedTarget::Finish(const Ending& ending) {
  return FinishUnguardedCopy(
      context_.beachd, position.skipped, ending, [this] { return Release(); }, context_.report);
}

Status MarkedTarget::Detach() {
  RETURN_IF_ERROR(Release());
  return context_.report.Event(
      "detached",
      "the copy has ended, and may lack the latest writes; `beach compare` checks that");
}

Status MarkedTarget::Release() {
  const Client::Words remove = {"UNLINK", kCopyMarker};
  return RunIfOwner(0, {&remove, 1});
}

}  // namespace beachdb::tools
