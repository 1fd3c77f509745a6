#include "predecessor/private_server.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "base/check.h"
#include "base/try.h"
#include "protocol/reply_size.h"
#include "types/transfer/chunk.h"

namespace beachdb::predecessor {
namespace {

service::Settings SettingsForLoad(const service::Settings& node, const std::string& directory) {
  using service::Settings;
  Settings settings;
  settings.dir = directory;
  settings.job_queues = "off";
  for (const auto option :
       {&Settings::memory, &Settings::direct_reads, &Settings::compaction_threads,
        &Settings::max_value_size, &Settings::inline_elements, &Settings::inline_size,
        &Settings::stream_idmp_duration, &Settings::stream_idmp_maxsize,
        &Settings::hide_user_data_from_log})
    settings.*option = node.*option;
  // No client needs the cache yet, and larger memtables leave less to compact.
  settings.write_buffer = node.memory / 4;
  // Lower values of these limits only protect clients from each other.
  for (const auto option : {&Settings::client_memory, &Settings::max_request_size,
                            &Settings::script_time, &Settings::script_memory})
    settings.*option = std::max<std::uint64_t>(settings.*option, node.*option);
  return settings;
}

Options EngineOptionsForLoad(const service::Service& service) {
  Options options = service::EngineOptions(
      service.settings, service.environment,
      [&service](LogLevel level, std::string_view line) { service.logger.Log(level, line); });
  options.log_owner = LogOwner::kCaller;
  return options;
}

// Returns whether the error proves that nothing was written, and may concern only one command.
bool IsRefusalOfCommand(const Error& error) {
  return error.code() == Code::kInvalidArgument || error.code() == Code::kNotSupported ||
         error.code() == Code::kBusy;
}

}  // namespace

PrivateServer::PrivateServer(const service::Service& node, const std::string& directory)
    : settings_(SettingsForLoad(node.settings, directory)),
      log_(node.clock),
      service_(node.commands, settings_, node.environment, log_, *this,
               [&node](LogLevel level, std::string_view line) {
                 node.logger.Log(level == LogLevel::kInfo ? LogLevel::kDebug : level, line);
               }),
      shard_(std::make_shared<service::Shard>(service_, service_.shard().number, directory, log_,
                                              EngineOptionsForLoad(service_))) {}

Status PrivateServer::Open() {
  RETURN_IF_ERROR(shard_->db.Open());
  sequencer_.emplace(*shard_, log_);
  RETURN_IF_ERROR(Follow("claim"));
  return OkStatus();
}

Result<std::optional<std::string>> PrivateServer::Follow(std::string_view form,
                                                         std::vector<std::string_view> words) {
  constexpr protocol::Dialect kDialect = protocol::Dialect::kUnframed;
  const std::string token = std::to_string(token_);
  words.insert(words.begin(), {"beach.follow", form, token});
  const auto pipeline = std::make_shared<service::Pipeline>(0, service_.memory);
  pipeline->SetShard(shard_);
  pipeline->route = service::Route::kWrite;
  pipeline->client.login = service::ServerLogin(service_.users);
  pipeline->client.dialect = kDialect;
  pipeline->AddStored({.spec = service_.commands.Find(words[0]), .buffered = true}, words);
  pipeline->Send();
  // No other client waits, so the command may take its time and read from the disk.
  pipeline->evaluation.work_class = service::WorkClass::kLong;
  pipeline->evaluation.cold_tries = service::ColdRead::kTriesMax;
  service::FairQueue waiting;
  waiting.Push(pipeline);
  std::vector<service::PipelineRef> answered;
  sequencer_->Step(waiting, answered);
  CHECK(pipeline->done());

  const std::string& reply = pipeline->replies;
  if (std::string_view why = protocol::ErrorIn(reply, kDialect); !why.empty()) {
    if (why.starts_with("ERR ")) why.remove_prefix(4);
    return Error(static_cast<Code>(reply[1]), std::string(why));  // The code follows the tag.
  }
  std::optional<std::string> text;
  protocol::VisitStrings(reply, kDialect, [&text](std::string_view bytes) { text = bytes; });
  return text;
}

Status PrivateServer::Apply(std::string_view rows) {
  RETURN_IF_ERROR(Follow("apply", {std::to_string(token_ + 1), "", rows}));
  ++token_;
  return OkStatus();
}

Status PrivateServer::Add(std::size_t database, protocol::Arguments words, std::uint64_t offset) {
  constexpr std::size_t kWritesMax = 256;
  constexpr std::size_t kBytesMax = 64u << 10;
  const std::string number = std::to_string(database);
  row_.assign(1, number);
  row_.insert(row_.end(), words.begin(), words.end());
  const std::size_t begin = rows_.size();
  types::AppendRow(rows_, row_);
  queued_.push_back({rows_.size() - begin, offset});
  return queued_.size() < kWritesMax && rows_.size() < kBytesMax ? OkStatus() : Flush();
}

Status PrivateServer::Flush() {
  if (queued_.empty()) return OkStatus();
  if (Status applied = Apply(rows_); !applied.ok()) {
    if (!IsRefusalOfCommand(applied.error())) return applied;
    // The writes may exceed a limit only together. Otherwise this finds the one that fails.
    std::string_view rest = rows_;
    for (const QueuedWrite& write : queued_) {
      if (Status alone = Apply(rest.substr(0, write.size)); !alone.ok()) {
        if (!IsRefusalOfCommand(alone.error())) return alone;
        return Error(
            Code::kInvalidArgument,
            fmt::format("at offset {}: {}; unless a higher limit helps, start Redis, remove any "
                        "data that BeachDB cannot store, and run SAVE or BGREWRITEAOF",
                        write.offset, alone.error().message()));
      }
      rest.remove_prefix(write.size);
    }
  }
  rows_.clear();
  queued_.clear();
  return OkStatus();
}

Status PrivateServer::ReleaseTtls(const std::function<Status()>& on_step) {
  RETURN_IF_ERROR(Flush());
  for (std::optional<std::string> from = ""; from;) {
    RETURN_IF_ERROR(on_step());
    ASSIGN_OR_RETURN(from, Follow("release", {*from}));
  }
  return OkStatus();
}

Status PrivateServer::Finish() {
  RETURN_IF_ERROR(Flush());
  RETURN_IF_ERROR(Follow("end"));
  const std::shared_ptr<Db> db = shard_->db.Current();
  RETURN_IF_ERROR(db->Flush());  // Close would succeed after a failed sync.
  shard_->indexing_pass.End();
  return db->Close();
}

}  // namespace beachdb::predecessor
