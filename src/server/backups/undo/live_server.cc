#include "undo/live_server.h"

#include <algorithm>

#include "base/try.h"
#include "service/time_units.h"

namespace beachdb::undo {
namespace {

bool IsTemporary(const Error& error) {
  return error.code() == Code::kBusy || error.code() == Code::kIoError;
}

}  // namespace

Result<rdb_keys::ScanConnection*> LiveServer::ConnectionTo(int database) {
  std::unique_ptr<rdb_keys::ScanConnection>& connection = connections_[database];
  if (connection == nullptr) {
    ASSIGN_OR_RETURN(connection, connect_(database));
  }
  return connection.get();
}

std::vector<Answer> LiveServer::Send(int database, std::span<const Request> requests) {
  if (requests.empty()) return {};
  const Result<rdb_keys::ScanConnection*> connection = ConnectionTo(database);
  if (!connection.ok()) return std::vector<Answer>(requests.size(), {connection.error()});
  // The first request only lets the shards work in parallel, so its answer does not matter.
  std::vector<Client::Words> words = {{"BEACH.ORDER", "SLOT"}};
  for (const Request& request : requests) words.emplace_back(request.begin(), request.end());
  std::vector<Answer> answers = (*connection)->Pipeline(words);
  answers.erase(answers.begin());
  return answers;
}

Result<Answer> LiveServer::Ask(int database, const std::vector<Request>& requests) {
  std::vector<Answer> answers = Send(database, requests);
  for (const Answer& answer : answers) RETURN_IF_ERROR(answer.status);
  return std::move(answers.back());
}

Status LiveServer::Retry(const std::function<Status()>& attempt, std::uint64_t seconds) const {
  // One attempt at a large key can take longer than the whole time limit.
  constexpr int kRetriesMin = 3;
  Status status = attempt();
  const std::uint64_t until = clock_.MonotonicNanos() + seconds * service::kSecond;
  for (int retries = 0; !status.ok() && IsTemporary(status.error()); ++retries) {
    if (retries >= kRetriesMin && clock_.MonotonicNanos() >= until) break;
    clock_.SleepNanos((10 * service::kMillisecond) << std::min(retries, 6));
    status = attempt();
  }
  return status;
}

bool IsRefusal(const Error& error) {
  return !IsTemporary(error) && error.code() != Code::kNoSpace && error.code() != Code::kShutDown;
}

Error UnexpectedReply() {
  return {Code::kNotSupported,
          "the server's reply has an unexpected form; use the beach of the server's release"};
}

}  // namespace beachdb::undo
