#include "tools/beach/server_snapshot.h"

#include "base/try.h"

namespace beachdb::tools {

Result<std::unique_ptr<ServerSnapshot>> ServerSnapshot::Take(Remote& server,
                                                             const service::KeyRange& range) {
  const Client::Words open = {"BEACH.OPEN", range.from, range.to};
  ASSIGN_OR_RETURN(const Answer opened, server.Ask(open));
  std::unique_ptr<ServerSnapshot> snapshot(
      new ServerSnapshot(server, std::to_string(opened.integer.value_or(0))));
  const Status reused = snapshot->Call(open).status;
  if (reused.ok()) return snapshot;
  if (!reused.error().message().ends_with("syntax error")) return reused.error();
  return std::unique_ptr<ServerSnapshot>();
}

ServerSnapshot::~ServerSnapshot() {
  // The result is ignored. If the connection fails, the server closes the scan anyway.
  const Client::Words close = {"BEACH.CLOSE", scan_};
  server_.Pipeline({&close, 1});
}

// The request is sent only once, because a new connection does not have the scan.
Answer ServerSnapshot::Call(const Client::Words& words) {
  Client::Words open = words;
  open.insert(open.begin() + 3, {"REUSE", scan_});
  if (database_ == "0") return std::move(server_.Pipeline({&open, 1}).front());
  const Client::Words requests[] = {{"SELECT", database_}, open, {"SELECT", "0"}};
  std::vector<Answer> answers = server_.Pipeline(requests);
  for (Answer& answer : answers) {
    if (!answer.status.ok()) return std::move(answer);
  }
  return std::move(answers[1]);
}

std::vector<Answer> ServerSnapshot::Pipeline(std::span<const Client::Words> requests) {
  // A RemoteScan sends each of the two requests that could close the scan by itself.
  Client::Words first = requests.front();
  if (first[0] == "BEACH.CLOSE") return std::vector<Answer>(1);
  if (first[0] != "BEACH.NEXT") return server_.Pipeline(requests);
  first.emplace_back("KEEP");
  return server_.Pipeline({&first, 1});
}

}  // namespace beachdb::tools
