// Implements the commands of client-side caching: CLIENT TRACKING, CACHING, GETREDIR and
// TRACKINGINFO. See service/notify/tracking.h.
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/clients/client.h"
#include "commands/option_parser.h"
#include "service/errors.h"
#include "service/notify/client_tracking.h"
#include "service/session/session.h"

namespace beachdb::service {
namespace {

// These limits bound the time for which one CLIENT TRACKING occupies its reactor, and the time that
// the sequencer needs to find the prefixes of a key.
constexpr std::size_t kTrackedPrefixesMax = 16384;
constexpr std::size_t kTrackedPrefixBytesMax = 1024;

// Sets the target of REDIRECT to the connection whose ID is argument i.
Status SetRedirect(const Call& call, std::size_t i, TrackingOptions& options) {
  if (options.redirect != 0)
    return InvalidArgument("A client can only redirect to a single other client");
  ASSIGN_OR_RETURN(const std::int64_t id, call.Integer(i));
  const ClientInfo target = call.service.clients.InfoOf(static_cast<std::uint64_t>(id));
  if (target.descriptor < 0)
    return InvalidArgument("The client ID you want redirect to does not exist");
  if (!call.user().admin && target.user != call.user().name) {
    return InvalidArgument(fmt::format(
        "NOPERM User {} may redirect invalidations only to its own connections", call.user().name));
  }
  options.redirect = target.id;
  options.target = target.activity;
  return OkStatus();
}

// Parses the options after ON or OFF. The prefixes are appended to `prefixes` in the given order.
Result<TrackingOptions> ParseTrackingOptions(const Call& call,
                                             std::vector<std::string_view>& prefixes) {
  TrackingOptions options;
  for (OptionParser parser(call.args, 3); !parser.done();) {
    if (parser.TakeValue("redirect")) {
      RETURN_IF_ERROR(SetRedirect(call, parser.index(), options));
    } else if (parser.TakeValue("prefix")) {
      prefixes.push_back(parser.value());
    } else if (parser.TakeFlag("bcast")) {
      options.broadcast = true;
    } else if (parser.TakeFlag("optin")) {
      options.opt_in = true;
    } else if (parser.TakeFlag("optout")) {
      options.opt_out = true;
    } else if (parser.TakeFlag("noloop")) {
      options.no_loop = true;
    } else {
      return SyntaxError();
    }
  }
  return options;
}

// Checks that the modes fit each other, and the `current` ones if tracking is already on.
Status CheckTrackingModes(const TrackingOptions& wanted, const TrackingOptions* current) {
  if (current != nullptr && current->broadcast != wanted.broadcast) {
    return InvalidArgument(
        "You can't switch BCAST mode on/off before disabling tracking for this client, and then "
        "re-enabling it with a different mode.");
  }
  if (wanted.broadcast && (wanted.opt_in || wanted.opt_out))
    return InvalidArgument("OPTIN and OPTOUT are not compatible with BCAST");
  if (wanted.opt_in && wanted.opt_out)
    return InvalidArgument("You can't use both OPTIN and OPTOUT");
  if (current != nullptr &&
      ((wanted.opt_in && current->opt_out) || (wanted.opt_out && current->opt_in))) {
    return InvalidArgument(
        "You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then "
        "re-enabling it with a different mode.");
  }
  return OkStatus();
}

// Returns an element of `others` that starts with `prefix` or with which `prefix` starts, or
// nullptr. The elements do not overlap each other, so only the neighbors of `prefix` can qualify.
const std::string* FindOverlap(const Tracking::Prefixes& others, std::string_view prefix) {
  const auto after = others.lower_bound(prefix);
  if (after != others.end() && after->starts_with(prefix)) return &*after;
  if (after == others.begin() || !prefix.starts_with(*std::prev(after))) return nullptr;
  return &*std::prev(after);
}

// Checks the `given` prefixes against each other and the `existing` ones, and returns them.
Result<Tracking::Prefixes> CheckPrefixes(const std::vector<std::string_view>& given,
                                         const Tracking::Prefixes& existing) {
  constexpr std::string_view kRule = "Prefixes for a single client must not overlap.";
  if (given.size() + existing.size() > kTrackedPrefixesMax)
    return InvalidArgument(
        "too many prefixes: the limit is 16384 per connection; use shorter ones");
  Tracking::Prefixes checked;
  for (const std::string_view prefix : given) {
    if (prefix.size() > kTrackedPrefixBytesMax)
      return InvalidArgument("the prefix is too long: the limit is 1024 bytes");
    if (const std::string* other = FindOverlap(existing, prefix)) {
      return InvalidArgument(fmt::format("Prefix '{}' overlaps with an existing prefix '{}'. {}",
                                         EscapeBytes(prefix), EscapeBytes(*other), kRule));
    }
    if (const std::string* other = FindOverlap(checked, prefix)) {
      return InvalidArgument(
          fmt::format("Prefix '{}' overlaps with another provided prefix '{}'. {}",
                      EscapeBytes(*other), EscapeBytes(prefix), kRule));
    }
    checked.emplace(prefix);
  }
  return checked;
}

std::shared_ptr<const TrackingOptions> OwnTrackingOptions(const Call& call) {
  return call.service.clients.InfoOf(call.pipeline.connection).tracking;
}

std::int64_t RedirectOf(const TrackingOptions* options) {
  return options == nullptr ? -1 : static_cast<std::int64_t>(options->redirect);
}

}  // namespace

Status SetClientTracking(Call& call) {
  RETURN_IF_ERROR(CheckRespSession(call));
  std::vector<std::string_view> prefixes;
  ASSIGN_OR_RETURN(TrackingOptions options, ParseTrackingOptions(call, prefixes));
  Session& session = call.session();
  if (call.Is(2, "off")) {
    session.tracking.reset();
    return call.ReplyOk();
  }
  if (!call.Is(2, "on")) return SyntaxError();
  if (!options.broadcast && !prefixes.empty())
    return InvalidArgument("PREFIX option requires BCAST mode to be enabled");
  const bool is_new = session.tracking == nullptr;
  const TrackingOptions none;
  const TrackingOptions& current = is_new ? none : session.tracking->options();
  RETURN_IF_ERROR(CheckTrackingModes(options, is_new ? nullptr : &current));
  ASSIGN_OR_RETURN(options.prefixes, CheckPrefixes(prefixes, current.prefixes));
  if (options.broadcast && prefixes.empty()) options.prefixes.emplace();

  if (is_new) {
    session.tracking = std::make_unique<ClientTracking>(call.service, session.id(),
                                                        session.memory(), options.broadcast);
  }
  const Result<std::uint64_t> change = session.tracking->Configure(std::move(options));
  if (!change.ok() && is_new) session.tracking.reset();
  RETURN_IF_ERROR(change);
  session.AwaitChange(*change);
  return call.ReplyOk();
}

Status SetClientCaching(Call& call) {
  RETURN_IF_ERROR(CheckRespSession(call));
  ClientTracking* const tracking = call.session().tracking.get();
  if (tracking == nullptr) {
    return InvalidArgument(
        "CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  if (!call.Is(2, "yes") && !call.Is(2, "no")) return SyntaxError();
  if (call.Is(2, "yes") && !tracking->options().opt_in)
    return InvalidArgument(
        "CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  if (call.Is(2, "no") && !tracking->options().opt_out)
    return InvalidArgument(
        "CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  tracking->has_caching_command = true;
  return call.ReplyOk();
}

Status ReplyTrackingRedirect(Call& call) {
  return call.ReplyInteger(RedirectOf(OwnTrackingOptions(call).get()));
}

Status ReplyTrackingInfo(Call& call) {
  const std::shared_ptr<const TrackingOptions> options = OwnTrackingOptions(call);
  std::vector<std::string_view> flags{options == nullptr ? "off" : "on"};
  if (options != nullptr) {
    if (options->broadcast) flags.emplace_back("bcast");
    if (options->opt_in) flags.emplace_back("optin");
    if (options->opt_out) flags.emplace_back("optout");
    if (!call.in_turn() && call.session().tracking->has_caching_command)
      flags.emplace_back(options->opt_in ? "caching-yes" : "caching-no");
    if (options->no_loop) flags.emplace_back("noloop");
    if (options->redirect_is_broken()) flags.emplace_back("broken_redirect");
  }
  call.reply.Map(3).Bytes("flags").Set(flags.size());
  for (const std::string_view flag : flags) call.reply.Bytes(flag);
  call.reply.Bytes("redirect").Integer(RedirectOf(options.get()));
  call.reply.Bytes("prefixes").Array(options == nullptr ? 0 : options->prefixes.size());
  if (options == nullptr) return OkStatus();
  for (const std::string& prefix : options->prefixes) call.reply.Bytes(prefix);
  return OkStatus();
}

}  // namespace beachdb::service
