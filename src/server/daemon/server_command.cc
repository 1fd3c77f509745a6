#include "daemon/server_command.h"

#include <fmt/format.h>

#include "base/strings.h"
#include "protocol/reply_size.h"
#include "service/service.h"

namespace beachdb::server {

service::PipelineRef PipelineOf(const ServerCommand& command, service::Shard& shard,
                                std::function<void(std::string_view)> on_end) {
  service::Service& service = shard.service;
  // No connection takes the pipeline back, so it is destroyed once it is answered or dropped.
  service::PipelineRef pipeline(new service::Pipeline(0, service.memory),
                                [on_end = std::move(on_end)](service::Pipeline* raw) {
                                  const std::unique_ptr<service::Pipeline> ended(raw);
                                  on_end(ended->replies);
                                });
  pipeline->SetShard(shard.shared_from_this());
  pipeline->route = service::Route::kWrite;
  pipeline->client.login = service::ServerLogin(service.users);
  const std::vector<std::string_view> args(command.words.begin(), command.words.end());
  pipeline->AddStored({.spec = service.commands.Find(args[0]),
                       .database = static_cast<std::uint8_t>(command.database),
                       .buffered = command.is_buffered},
                      args);
  pipeline->Account();
  pipeline->Send();
  return pipeline;
}

bool CommandSender::leads() const {
  return !shard_.sealed &&
         (shard_.group == nullptr || shard_.group->status()->role == cluster::Role::kLeader);
}

void CommandSender::Send(const ServerCommand& command) {
  ++outcomes_->pending;
  auto on_end = [outcomes = outcomes_, subject = command.words[1]](std::string_view reply) {
    if (reply != kOkReply) {
      MutexLock lock(outcomes->mu);
      outcomes->failure = fmt::format(
          "'{}': {}", EscapeBytes(service::ClientKey(subject)),
          reply.empty() ? "the command has not run" : ErrorIn(reply, protocol::Dialect::kResp2));
    }
    --outcomes->pending;
  };
  submit_(PipelineOf(command, shard_, std::move(on_end)));
}

void CommandSender::Sweep(std::vector<std::string> args) {
  // A sweep that a power cut undoes is repeated, so only its events need a sync.
  const bool is_buffered = args[0] != "expired";
  args.insert(args.begin(), "beach.sweep");
  Send({.words = std::move(args), .is_buffered = is_buffered});
}

std::optional<std::string> CommandSender::TakeFailure() {
  MutexLock lock(outcomes_->mu);
  return std::exchange(outcomes_->failure, std::nullopt);
}

}  // namespace beachdb::server
