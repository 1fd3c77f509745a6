#include "replication/messages.h"

#include <algorithm>
#include <cstddef>
#include <type_traits>

#include "server_base/codec.h"

namespace beachdb::cluster {
namespace {

constexpr std::size_t kMessageKinds = std::variant_size_v<PeerMessage>;

template <typename Message, std::size_t kKind = 0>
constexpr std::size_t KindOf() {
  if constexpr (std::is_same_v<std::variant_alternative_t<kKind, PeerMessage>, Message>) {
    return kKind;
  } else {
    return KindOf<Message, kKind + 1>();
  }
}

std::size_t KindIn(std::string_view bytes) {
  return bytes.empty() ? 0 : static_cast<std::uint8_t>(bytes.front());
}

template <std::size_t kKind = 0>
void DecodeFields(std::size_t kind, Decoder& decoder, PeerMessage& message) {
  if constexpr (kKind < kMessageKinds) {
    if (kind != kKind) return DecodeFields<kKind + 1>(kind, decoder, message);
    decoder(message.emplace<kKind>());
  }
}

// A key in an unknown state would count as absent and unchanged, which could let an EXEC run.
bool HasUnknownKeyState(const PeerMessage& message) {
  const auto* const begun = std::get_if<WatchesBegun>(&message);
  const auto is_unknown = [](const WatchedKey& key) {
    return key.state > WatchedKey::State::kWritten;
  };
  return begun != nullptr && std::ranges::any_of(begun->keys, is_unknown);
}

// The reply to an unknown action would confirm something that the node has not done.
bool HasUnknownClientAction(const PeerMessage& message) {
  const auto* const request = std::get_if<ClientRequest>(&message);
  return request != nullptr &&
         (request->action.what > ClientAction::What::kUnpause ||
          request->action.victims.type > ClientConditions::Type::kReplication);
}

// Returns the commands that the message carries, or null.
auto* ForwardIn(auto& message) {
  auto* const read = std::get_if<RemoteRead>(&message);
  return read != nullptr ? &read->forward : std::get_if<Forward>(&message);
}

// Returns the result that the message carries, or null.
auto* ResultIn(auto& message) {
  auto* const read = std::get_if<RemoteReadResult>(&message);
  return read != nullptr ? &read->result : std::get_if<ForwardResult>(&message);
}

void EncodeMessageExtensions(Encoder& encoder, const PeerMessage& message) {
  const Forward* const forward = ForwardIn(message);
  if (forward != nullptr && forward->no_touch) encoder(ExtensionTag::kNoTouch);
  if (forward != nullptr && forward->wants_details)
    encoder(ExtensionTag::kDetails, *forward->wants_details);
  const ForwardResult* const result = ResultIn(message);
  if (result != nullptr && !result->tickets.empty())
    encoder(ExtensionTag::kTickets, result->tickets);
  if (result != nullptr && result->details) encoder(ExtensionTag::kDetails, *result->details);
  const auto* const observe = std::get_if<Observe>(&message);
  if (observe != nullptr && observe->filters) encoder(ExtensionTag::kFilters, *observe->filters);
  const auto* const health = std::get_if<HealthReport>(&message);
  if (health != nullptr && !health->report.options.empty())
    encoder(ExtensionTag::kOptions, health->report.options);
  const auto* const cache = std::get_if<CacheReport>(&message);
  if (cache != nullptr && !cache->spared.empty())
    encoder(ExtensionTag::kSparedSizes, cache->spared);
}

// Returns false if an extension has invalid content.
bool DecodeMessageExtensions(Decoder& decoder, PeerMessage& message) {
  if (Forward* const forward = ForwardIn(message)) {
    forward->no_touch = decoder.TakeIf(ExtensionTag::kNoTouch);
    if (decoder.TakeIf(ExtensionTag::kDetails)) decoder(forward->wants_details.emplace());
  }
  auto* const observe = std::get_if<Observe>(&message);
  if (observe != nullptr && decoder.TakeIf(ExtensionTag::kFilters)) {
    NameFilters& filters = observe->filters.emplace();
    decoder(filters);
    return filters.channels.is_valid() && filters.shard_channels.is_valid() &&
           filters.keys.is_valid();
  }
  auto* const health = std::get_if<HealthReport>(&message);
  if (health != nullptr && decoder.TakeIf(ExtensionTag::kOptions)) {
    decoder(health->report.options);
    return !health->report.options.empty();
  }
  auto* const cache = std::get_if<CacheReport>(&message);
  if (cache != nullptr && decoder.TakeIf(ExtensionTag::kSparedSizes)) {
    decoder(cache->spared);
    return !cache->spared.empty();
  }
  ForwardResult* const result = ResultIn(message);
  if (result == nullptr) return true;
  if (decoder.TakeIf(ExtensionTag::kTickets)) {
    decoder(result->tickets);
    if (result->tickets.empty() || !result->has_valid_tickets()) return false;
  }
  if (decoder.TakeIf(ExtensionTag::kDetails)) decoder(result->details.emplace());
  return true;
}

}  // namespace

std::string EncodeMessage(const PeerMessage& message) {
  std::string bytes;
  Encoder encoder(bytes);
  std::visit([&](const auto& fields) { encoder(message.index(), fields); }, message);
  EncodeMessageExtensions(encoder, message);
  return bytes;
}

std::optional<PeerMessage> DecodeMessage(std::string_view bytes) {
  std::optional<PeerMessage> message(std::in_place);
  Decoder decoder(bytes);
  std::size_t kind = 0;
  decoder(kind);
  DecodeFields(kind, decoder, *message);
  if (kind >= kMessageKinds || !DecodeMessageExtensions(decoder, *message) || !decoder.ok() ||
      !decoder.rest().empty() || HasUnknownKeyState(*message) || HasUnknownClientAction(*message))
    message.reset();
  return message;
}

bool IsForSequencer(std::string_view bytes) {
  const std::size_t kind = KindIn(bytes);
  return (kind >= KindOf<Forward>() && kind <= KindOf<EndWait>()) || kind == KindOf<WatchesBegun>();
}

}  // namespace beachdb::cluster
