#include "daemon/routed_scan_connection.h"

#include <utility>

#include "protocol/answer.h"
#include "service/dispatch/dispatch_and_wait.h"
#include "service/errors.h"

namespace beachdb::server {

RoutedScanConnection::RoutedScanConnection(service::Service& service, service::Login login,
                                           int database)
    : service_(service),
      login_(std::move(login)),
      database_(static_cast<std::uint8_t>(database)),
      session_(service, service.last_connection.Add(), "sync:0") {}

// The request bypasses Session::Admit, because redis-cluster-mode would forbid the database.
Answer RoutedScanConnection::Call(const Client::Words& words) {
  if (service_.stopping) return {service::TryAgain("the server is stopping")};
  auto pipeline =
      std::make_shared<service::Pipeline>(session_.id(), service_.memory, session_.memory());
  pipeline->shard = &service_.shard();
  pipeline->route = service::Route::kScan;
  pipeline->client.dialect = protocol::Dialect::kUnframed;
  pipeline->client.login = login_;
  pipeline->client.scans = scans_;
  pipeline->reads.data = pipeline->reads.latest = true;
  pipeline->client.timeout = service_.settings.deadline;
  pipeline->Add({.spec = service_.commands.Find(words[0]), .database = database_}, words);
  pipeline->Account();
  Result<Answer> answer =
      protocol::DecodeAnswer(service::DispatchAndWait(service_, session_, std::move(pipeline)));
  return answer.ok() ? *std::move(answer) : Answer{answer.error()};
}

std::vector<Answer> RoutedScanConnection::Pipeline(std::span<const Client::Words> requests) {
  std::vector<Answer> answers;
  for (const Client::Words& words : requests) {
    // One error ends the scan, so the later requests need not wait for their own timeouts.
    const bool has_failed = !answers.empty() && !answers.back().status.ok();
    answers.push_back(has_failed ? Answer{answers.back().status} : Call(words));
  }
  return answers;
}

}  // namespace beachdb::server
