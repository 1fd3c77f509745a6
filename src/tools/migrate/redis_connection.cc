#include "tools/migrate/redis_connection.h"

#include <algorithm>
#include <cstdlib>
#include <optional>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "io/clock.h"
#include "protocol/words.h"
#include "service/time_units.h"

namespace beachdb::tools {

Result<RedisConnection> RedisConnection::Connect(const RedisSource& source,
                                                 std::uint64_t silence_ms) {
  constexpr std::uint16_t kDefaultPort = 6379;
  std::string_view text = source.address;
  const bool is_tls_url = text.starts_with("rediss://");
  if (is_tls_url || text.starts_with("redis://")) {
    text.remove_prefix(text.find("//") + 2);
    if (text.ends_with('/')) text.remove_suffix(1);
    if (text.find_first_of("@/?") != std::string_view::npos) {
      return Error(Code::kInvalidArgument,
                   "the URL of Redis may hold only the host and the port: use --source-user and "
                   "BEACH_SOURCE_PASSWORD for the login");
    }
  }
  ASSIGN_OR_RETURN(const net::Address address, net::Address::Parse(text, kDefaultPort));
  std::optional<net::TlsContext> tls;
  if (is_tls_url || source.tls || !source.tls_ca.empty() || !source.tls_cert.empty()) {
    ASSIGN_OR_RETURN(tls,
                     net::TlsContext::ForClient({source.tls_cert, source.tls_key, source.tls_ca}));
  }
  auto stream = net::BlockingStream::Connect(
      net::PosixNetwork(), address, tls ? &*tls : nullptr,
      std::min<std::uint64_t>(10 * service::kSecond, silence_ms * service::kMillisecond));
  if (!stream.ok()) {
    return Error(Code::kIoError,
                 fmt::format("cannot reach {}: {}", source.product, stream.error().message()));
  }
  RedisConnection connection(fmt::format("{} at {}", source.product, address.ToString()),
                             *std::move(stream), silence_ms);

  const char* const password =
      source.password ? source.password->c_str() : std::getenv("BEACH_SOURCE_PASSWORD");
  Client::Words login = {"AUTH"};
  if (!source.user.empty()) login.emplace_back(source.user);
  login.emplace_back(password != nullptr ? password : "");
  const bool has_login = login.size() > 2 || !login.back().empty();
  const Result<Answer> greeted = connection.Ask(has_login ? login : Client::Words{"PING"});
  if (greeted.ok()) return connection;
  if (tls || source.password || greeted.error().code() != Code::kIoError) return greeted.error();
  return Error(Code::kIoError, greeted.error().message() + " (if it needs TLS, use --source-tls)");
}

Error RedisConnection::Lost(const Error& cause) const {
  return {Code::kIoError, fmt::format("lost the connection to {}: {}", name_, cause.message())};
}

Error RedisConnection::Refusal(std::string_view command, std::string_view text) const {
  const std::string_view word = text.substr(0, text.find(' '));
  const bool is_temporary = word == "LOADING" || word == "BUSY" || word == "NOMASTERLINK" ||
                            word == "MASTERDOWN" || word == "TRYAGAIN" || word == "MOVED" ||
                            word == "ASK" || word == "READONLY" || word == "UNKNOWN" ||
                            word == "CLUSTERDOWN";
  std::string_view remedy;
  if (word == "NOAUTH" || word == "WRONGPASS")
    remedy = "; set BEACH_SOURCE_PASSWORD, and --source-user for a user of an ACL";
  return {is_temporary ? Code::kIoError : Code::kInvalidArgument,
          fmt::format("{} refused {}: {}{}", name_, command, EscapeBytes(text, 200), remedy)};
}

Error RedisConnection::Unexpected(std::string_view bytes) const {
  return {
      Code::kInvalidArgument,
      fmt::format("{} sent '{}', which is not valid in the protocol of Redis; check the address",
                  name_, EscapeBytes(bytes))};
}

Status RedisConnection::Send(std::span<const Client::Words> requests) {
  std::string bytes;
  // A format string would take a sixth of the time of a comparison.
  const auto add_header = [&bytes](char type, std::size_t count) {
    const fmt::format_int digits(count);
    bytes.append(1, type).append(digits.data(), digits.size()).append("\r\n");
  };
  for (const Client::Words& words : requests) {
    add_header('*', words.size());
    for (const std::string_view word : words) {
      add_header('$', word.size());
      bytes.append(word).append("\r\n");
    }
  }
  for (std::string_view unsent = bytes; !unsent.empty();) {
    const Status sent = stream_.Exchange(unsent, received_, silence_ms_ * service::kMillisecond);
    if (!sent.ok()) return Lost(sent.error());
  }
  return OkStatus();
}

Result<bool> RedisConnection::Receive(std::uint64_t ms) {
  received_.erase(0, std::exchange(consumed_, 0));
  const std::size_t had = received_.size();
  const std::uint64_t nanos = ms * service::kMillisecond;
  Status read = stream_.Poll(received_);
  if (read.ok() && received_.size() == had && ms > 0) {
    const std::uint64_t began = SystemClock().MonotonicNanos();
    std::string_view nothing;
    read = stream_.Exchange(nothing, received_, nanos);
    // Exchange reports a timeout as an error. A real error at that moment recurs in the next call.
    if (SystemClock().MonotonicNanos() - began >= nanos) read = OkStatus();
  }
  if (!read.ok()) return Lost(read.error());
  const std::uint64_t now = SystemClock().MonotonicNanos();
  if (received_.size() > had) {
    heard_nanos_ = now;
    return true;
  }
  if (now - heard_nanos_ < silence_ms_ * service::kMillisecond) return false;
  return Lost({Code::kIoError, fmt::format("it was silent for {} s", silence_ms_ / 1000)});
}

Status RedisConnection::ReceiveMore() {
  heard_nanos_ = SystemClock().MonotonicNanos();
  for (bool has_more = false; !has_more;) {
    ASSIGN_OR_RETURN(has_more, Receive(silence_ms_));
  }
  return OkStatus();
}

Result<std::string> RedisConnection::ReadLine() {
  constexpr std::size_t kReplyLineMax = 64u << 10;
  for (;;) {
    const std::size_t end = buffered().find('\n');
    if (end == std::string_view::npos) {
      if (buffered().size() > kReplyLineMax) return Unexpected(buffered());
      RETURN_IF_ERROR(ReceiveMore());
      continue;
    }
    std::string_view line = buffered().substr(0, end);
    Consume(end + 1);
    if (line.ends_with('\r')) line.remove_suffix(1);
    // Redis sends empty lines to a replica that waits for a snapshot.
    if (!line.empty()) return std::string(line);
  }
}

Result<Answer> RedisConnection::ReadAnswer(std::string_view command, int depth) {
  constexpr int kDepthMax = 16;
  ASSIGN_OR_RETURN(const std::string line, ReadLine());
  const std::string_view rest = std::string_view(line).substr(1);
  const std::optional<std::int64_t> number = protocol::ParseInteger(rest);
  Answer answer;
  if (line[0] == '+') {
    answer.bytes = rest;
  } else if (line[0] == '-') {
    answer.status = Refusal(command, rest);
  } else if (line[0] == ':' && number) {
    answer.integer = number;
  } else if (line[0] == '$' && number) {
    if (*number < 0) return answer;
    const auto size = static_cast<std::size_t>(*number);
    while (buffered().size() < size + 2) RETURN_IF_ERROR(ReceiveMore());
    answer.bytes = buffered().substr(0, size);
    Consume(size + 2);
  } else if (line[0] == '*' && number && depth < kDepthMax) {
    for (std::int64_t i = 0; i < *number; ++i) {
      ASSIGN_OR_RETURN(Answer item, ReadAnswer(command, depth + 1));
      answer.items.push_back(std::move(item));
    }
  } else {
    return Unexpected(line);
  }
  return answer;
}

Result<std::vector<Answer>> RedisConnection::Pipeline(std::span<const Client::Words> requests) {
  RETURN_IF_ERROR(Send(requests));
  std::vector<Answer> answers;
  answers.reserve(requests.size());
  for (const Client::Words& words : requests) {
    ASSIGN_OR_RETURN(Answer answer, ReadAnswer(words[0], 0));
    answers.push_back(std::move(answer));
  }
  return answers;
}

Result<Answer> RedisConnection::Ask(const Client::Words& words) {
  ASSIGN_OR_RETURN(std::vector<Answer> answers, Pipeline({&words, 1}));
  RETURN_IF_ERROR(answers[0].status);
  return std::move(answers[0]);
}

Result<std::string> RedisConnection::Info() {
  ASSIGN_OR_RETURN(Answer answer, Ask({"INFO"}));
  return std::move(answer.bytes).value_or("");
}

Status RedisConnection::Select(std::int64_t database) {
  if (database == database_) return OkStatus();
  RETURN_IF_ERROR(Ask({"SELECT", std::to_string(database)}));
  database_ = database;
  return OkStatus();
}

std::optional<Release> ReleaseIn(std::string_view info, std::string_view name) {
  std::string_view version = InfoField(info, name);
  const std::size_t dot = version.find('.');
  const std::optional<std::int64_t> first = protocol::ParseInteger(version.substr(0, dot));
  if (!first) return std::nullopt;
  version.remove_prefix(dot == std::string_view::npos ? version.size() : dot + 1);
  return Release(*first, protocol::ParseInteger(version.substr(0, version.find('.'))).value_or(0));
}

bool IsBeachd(std::string_view info) { return !InfoField(info, "beachdb_version").empty(); }

bool HasInheritedHistory(std::string_view info, std::string_view id, std::uint64_t offset) {
  // A server keeps its previous ID, with the offset of the first byte that does not belong to it.
  const std::int64_t end =
      protocol::ParseInteger(InfoField(info, "second_repl_offset")).value_or(0);
  return InfoField(info, "master_replid2") == id && std::cmp_greater(end, offset);
}

Status CheckIsPrimary(std::string_view info) {
  const std::string_view role = InfoField(info, "role");
  if (role.empty() || role == "master") return OkStatus();
  return Error(
      Code::kInvalidArgument,
      fmt::format("Redis is a replica, and may lack the latest writes of its primary {}:{}",
                  EscapeBytes(InfoField(info, "master_host"), 255),
                  EscapeBytes(InfoField(info, "master_port"))));
}

std::string_view InfoField(std::string_view info, std::string_view name) {
  const std::size_t at = info.find(fmt::format("\n{}:", name));
  if (at == std::string_view::npos) return {};
  info.remove_prefix(at + name.size() + 2);
  return info.substr(0, info.find_first_of("\r\n"));
}

}  // namespace beachdb::tools
