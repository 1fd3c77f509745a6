#include "sharding/node_messages.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "server_base/codec.h"

namespace beachdb::sharding {
namespace {

template <std::size_t kKind = 1>
std::optional<NodeMessage> DecodeNodeFields(std::size_t kind, std::string_view fields) {
  if constexpr (kKind < std::variant_size_v<NodeMessage>) {
    if (kind != kKind) return DecodeNodeFields<kKind + 1>(kind, fields);
    if (auto message = cluster::Decode<std::variant_alternative_t<kKind, NodeMessage>>(fields))
      return NodeMessage(*std::move(message));
  }
  return std::nullopt;
}

// Only a report has an optional field at its end.
std::optional<NodeMessage> DecodeShardsReport(cluster::Decoder decoder) {
  cluster::ShardsReport report;
  decoder(report);
  if (!decoder.rest().empty()) {
    decoder(report.disk_bytes);
    if (report.disk_bytes == 0) return std::nullopt;
  }
  if (!decoder.ok() || !decoder.rest().empty()) return std::nullopt;
  return NodeMessage(std::move(report));
}

bool HasKnownValues(const NodeMessage& message) {
  if (const auto* step = std::get_if<cluster::ShardStep>(&message))
    return step->what <= cluster::ShardStep::What::kSplit;
  if (const auto* request = std::get_if<BackupRequest>(&message))
    return request->step <= BackupStep::kEnd;
  if (const auto* reply = std::get_if<BackupReply>(&message))
    return reply->next <= BackupStep::kEnd && reply->state <= BackupReply::State::kFailed;
  if (const auto* serving = std::get_if<ServingNotice>(&message))
    return serving->slots <= cluster::kSlots;
  if (const auto* options = std::get_if<OptionsNotice>(&message))
    return std::ranges::all_of(options->values, &service::OptionValue::is_valid);
  return true;
}

}  // namespace

std::string EncodeNodeMessage(const NodeMessage& message) {
  const auto* const report = std::get_if<cluster::ShardsReport>(&message);
  if (report != nullptr && report->disk_bytes != 0)
    return cluster::Encode(message.index(), *report, report->disk_bytes);
  return std::visit([&](const auto& fields) { return cluster::Encode(message.index(), fields); },
                    message);
}

std::optional<NodeMessage> DecodeNodeMessage(std::string_view bytes) {
  cluster::Decoder decoder(bytes);
  std::size_t kind = 0;
  decoder(kind);
  if (!decoder.ok()) return std::nullopt;
  if (kind == 0) return DecodeShardsReport(decoder);
  std::optional<NodeMessage> message = DecodeNodeFields(kind, decoder.rest());
  if (message && !HasKnownValues(*message)) message.reset();
  return message;
}

}  // namespace beachdb::sharding
