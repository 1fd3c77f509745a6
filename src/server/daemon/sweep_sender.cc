#include "daemon/sweep_sender.h"

#include <string_view>

#include "service/service.h"

namespace beachdb::server {

bool SweepSender::leads() const {
  return !shard_.sealed &&
         (shard_.group == nullptr || shard_.group->status()->role == cluster::Role::kLeader);
}

void SweepSender::Send(const std::vector<std::string>& words) {
  static const service::UserRef kServer =
      std::make_shared<service::User>(service::User{.name = "beachd", .admin = true});
  service::Service& service = shard_.service;
  std::vector<std::string_view> args = {"beach.sweep"};
  args.insert(args.end(), words.begin(), words.end());
  // No connection takes the pipeline back, so it is destroyed once it is answered or dropped.
  ++outcomes_->pending;
  const service::PipelineRef pipeline(new service::Pipeline(0, service.memory),
                                      [outcomes = outcomes_](service::Pipeline* raw) {
                                        const std::unique_ptr<service::Pipeline> ended(raw);
                                        if (ended->replies != "+OK\r\n")
                                          outcomes->has_failed = true;
                                        --outcomes->pending;
                                      });
  pipeline->SetShard(shard_.shared_from_this());
  pipeline->route = service::Route::kWrite;
  pipeline->client.login = {.user = kServer, .generation = service.users.generation()};
  // A sweep that a power cut undoes is repeated, so only its events need a sync.
  pipeline->Add({.spec = service.commands.Find(args[0]), .buffered = words[0] != "expired"}, args);
  pipeline->Account();
  pipeline->Send();
  submit_(pipeline);
}

}  // namespace beachdb::server
