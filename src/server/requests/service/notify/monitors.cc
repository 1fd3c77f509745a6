#include "service/notify/monitors.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "protocol/words.h"
#include "service/auth/credentials.h"
#include "service/command_docs.h"
#include "service/keyspace.h"

namespace beachdb::service {
namespace {

// Appends the bytes with the escapes that tools for Redis's MONITOR parse.
void AppendMonitorEscaped(std::string_view bytes, std::string& out) {
  constexpr std::string_view kSpecial = "\\\"\n\r\t\a\b", kLetters = "\\\"nrtab";
  for (const char c : bytes) {
    if (const std::size_t special = kSpecial.find(c); special != std::string_view::npos) {
      out.append(1, '\\').append(1, kLetters[special]);
    } else if (c >= ' ' && c <= '~') {
      out += c;
    } else {
      out += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
    }
  }
}

}  // namespace

void Monitors::Add(std::uint64_t connection) {
  MutexLock lock(mu_);
  buffers_.try_emplace(connection, service_.memory);
  count_ = buffers_.size();
}

void Monitors::Remove(std::uint64_t connection) {
  MutexLock lock(mu_);
  buffers_.erase(connection);
  count_ = buffers_.size();
}

std::string Monitors::Describe(const CommandSpec& spec, Arguments args, KeyForm form, int database,
                               std::string_view source) {
  constexpr std::size_t kShownBytesMax = 16u << 10;
  // As in Redis, administrative commands are not shown. CONFIG SET, for one, may carry a secret.
  const SubcommandDoc* const subcommand =
      spec.keys.first != 1 && args.size() > 1 ? FindSubcommand(spec, args[1]) : nullptr;
  if (spec.has(kAdmin) || (subcommand != nullptr && (subcommand->flags & kDocAdmin) != 0))
    return {};
  std::string text = fmt::format("[{} {}]", database, source);
  const KeyIndexes stored = form == KeyForm::kAsStored ? spec.KeysOf(args) : KeyIndexes();
  for (std::size_t i = 0, key = stored.Front(); i < args.size(); ++i) {
    if (text.size() >= kShownBytesMax)
      return text + fmt::format(" \"... ({} more arguments)\"", args.size() - i);
    std::string_view arg = MayBeCredential(spec, args, i) ? "(redacted)" : args[i];
    if (i == key && i != 0) {
      arg = ClientKey(arg);
      key = stored.After(i);
    }
    const std::size_t shown = std::min(arg.size(), kShownBytesMax - text.size());
    text += " \"";
    AppendMonitorEscaped(arg.substr(0, shown), text);
    if (shown < arg.size()) text += fmt::format("... ({} more bytes)", arg.size() - shown);
    text += '"';
  }
  return text;
}

void Monitors::Show(std::string_view description) {
  if (description.empty()) return;
  const std::uint64_t micros = service_.clock.WallMicros();
  const std::string line =
      fmt::format("+{}.{:06} {}\r\n", micros / 1'000'000, micros % 1'000'000, description);
  MutexLock lock(mu_);
  for (auto& [connection, buffer] : buffers_) {
    if (buffer.overflowed) continue;
    if (buffer.lines.empty()) service_.host.WakeConnection(connection);
    buffer.overflowed = buffer.lines.size() > service_.settings.connection_window ||
                        !buffer.charge.TrySet(2 * (buffer.lines.size() + line.size()));
    if (!buffer.overflowed) buffer.lines += line;
  }
}

std::optional<std::string> Monitors::Take(std::uint64_t connection) {
  MutexLock lock(mu_);
  Buffer& buffer = buffers_.at(connection);
  if (buffer.overflowed) return std::nullopt;
  buffer.charge.Set(0);
  return std::exchange(buffer.lines, {});
}

}  // namespace beachdb::service
