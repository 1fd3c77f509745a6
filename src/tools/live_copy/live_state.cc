#include "tools/live_copy/live_state.h"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "base/try.h"
#include "protocol/words.h"
#include "tools/beach/remote.h"

namespace beachdb::tools {
namespace {

std::string TextIn(const nlohmann::json& value) {
  return value.is_string() ? value.get<std::string>() : "";
}

}  // namespace

Result<SourceHistory> SourceHistory::Read(RedisConnection& node, std::string_view info) {
  const std::int64_t offset =
      protocol::ParseInteger(InfoField(info, "master_repl_offset")).value_or(0);
  SourceHistory history{std::string(InfoField(info, "run_id")),
                        std::string(InfoField(info, "raft_cluster")),
                        std::string(InfoField(info, "master_replid")),
                        static_cast<std::uint64_t>(std::max<std::int64_t>(offset, 0))};
  if (!IsBeachd(info) || !history.cluster.empty()) return history;
  const Result<Answer> stats = node.Ask({"BEACH.STATS", "JSON"});
  // After a refusal, the offset stays 0, and nothing proves that a restart has kept the data.
  if (!stats.ok() && stats.error().code() == Code::kInvalidArgument) return history;
  RETURN_IF_ERROR(stats);
  ASSIGN_OR_RETURN(nlohmann::json report, ParseReport(stats->bytes.value_or("")));
  if (const nlohmann::json& seqno = report["last_seqno"]; seqno.is_number_unsigned())
    history.offset = seqno.get<std::uint64_t>();
  return history;
}

bool SourceHistory::IsContinuedBy(std::string_view info) const {
  if (!cluster.empty()) return InfoField(info, "raft_cluster") == cluster;
  return InfoField(info, "run_id") == run_id || HasInheritedHistory(info, replication_id, offset);
}

std::optional<LiveState> LiveState::Of(const FollowPosition& position) {
  if (!position.is_live()) return std::nullopt;
  nlohmann::json json = nlohmann::json::parse(position.id, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return std::nullopt;
  LiveState state;
  for (nlohmann::json& node : json["nodes"]) {
    if (!node.is_object() || !node["offset"].is_number_unsigned()) return std::nullopt;
    state.histories.push_back({TextIn(node["run"]), TextIn(node["cluster"]), TextIn(node["id"]),
                               node["offset"].get<std::uint64_t>()});
  }
  for (const auto& item : json["events"].items())
    state.earlier_events[item.key()] = TextIn(item.value());
  for (const auto& item : json["writes"].items()) {
    if (!item.value().is_number_unsigned()) return std::nullopt;
    state.other_writes[item.key()] = item.value().get<std::uint64_t>();
  }
  return state;
}

std::string LiveState::Encode() const {
  nlohmann::json json = {{"events", earlier_events}, {"writes", other_writes}};
  for (const SourceHistory& node : histories) {
    json["nodes"].push_back({{"run", node.run_id},
                             {"cluster", node.cluster},
                             {"id", node.replication_id},
                             {"offset", node.offset}});
  }
  // A space would end the field of the position.
  std::string text;
  for (const char c : json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace))
    text += c == ' ' ? std::string_view("\\u0020") : std::string_view(&c, 1);
  return text;
}

}  // namespace beachdb::tools
