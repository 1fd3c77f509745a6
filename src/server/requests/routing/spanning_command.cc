#include "routing/spanning_command.h"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/coding.h"
#include "protocol/answer.h"
#include "service/errors.h"
#include "service/session/session.h"

namespace beachdb::service {
namespace {

bool HasUnknownOutcome(const Error& error) {
  return protocol::ErrorWord(error.message()) == "UNKNOWN";
}

}  // namespace

bool Covers(const Coverage& coverage, cluster::SlotRange slots) {
  return std::ranges::any_of(coverage,
                             [slots](cluster::SlotRange range) { return range.Overlaps(slots); });
}

const Command& CommandOf(const SpanningContext& context) {
  return context.pipeline.commands()[context.index];
}

Arguments ArgumentsOf(const SpanningContext& context) {
  return context.pipeline.ArgsOf(CommandOf(context));
}

Coverage CoverageOfDatabase(const SpanningContext& context) {
  const int database = CommandOf(context).database;
  const cluster::Slot home = cluster::HomeSlot(database);
  return {context.view.layout.IsHashed(database) ? cluster::SlotRange()
                                                 : cluster::SlotRange{home, home}};
}

Coverage CoverageOfListing(const SpanningContext& context) {
  return context.pipeline.client.on_cluster_port ? context.service.led_shards.Current()
                                                 : CoverageOfDatabase(context);
}

Result<Answer> AnswerOfShard(std::string_view bytes) {
  Result<Answer> answer = protocol::DecodeAnswer(bytes);
  if (!answer.ok() || answer->status.ok()) return answer;
  constexpr std::size_t kTagAndCodeSize = 2;
  bytes.remove_prefix(kTagAndCodeSize);
  std::string_view message;
  if (!GetLengthPrefixed(bytes, message)) return answer->status.error();
  return Error(answer->status.error().code(), std::string(message));
}

void WriteScalar(const Answer& answer, protocol::Reply& reply) {
  if (answer.bytes) {
    reply.Bytes(*answer.bytes);
  } else if (answer.integer) {
    reply.Integer(*answer.integer);
  } else {
    reply.Null();
  }
}

CombiningCommand::CombiningCommand(const SpanningContext& context)
    : service_(context.service),
      connection_memory_(context.session.memory()),
      // The only spanning CONFIG is the one that stores options (see service/stored_options.h).
      writes_(CommandOf(context).spec->writes() || CommandOf(context).spec->name == "config") {}

void CombiningCommand::OnReply(const ShardReply& reply) {
  Result<Answer> answer = AnswerOfShard(reply.bytes);
  const Status added = answer.ok() ? Add(reply, *std::move(answer)) : Status(answer.error());
  if (added.ok()) {
    has_success_ = true;
  } else if (Tolerates(added.error())) {
    tolerated_ = added.error();
  } else if (!failure_ || HasUnknownOutcome(added.error())) {
    failure_ = added.error();
  }
}

Result<bool> CombiningCommand::EndRound(protocol::Reply& reply) {
  if (!failure_) return tolerated_ && !has_success_ ? Result<bool>(*tolerated_) : Combine(reply);
  if (!writes_ || !has_success_ || HasUnknownOutcome(*failure_)) return *failure_;
  service_.metrics.writes_unknown.Add();
  return UnknownOutcome("some shards have applied their part, but another has replied: " +
                        failure_->message());
}

Error CombiningCommand::Malformed(const ShardReply& source) {
  return {Code::kCorruption,
          fmt::format("shard {} has sent an unexpected reply: check that all nodes run the same "
                      "release",
                      source.shard)};
}

}  // namespace beachdb::service
