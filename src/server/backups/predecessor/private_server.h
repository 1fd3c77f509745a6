// A server without clients or threads of its own, which builds a database from the writes of Redis.
// It runs them through BEACH.FOLLOW, so nothing expires before ReleaseTtls. It has no WAL, because
// an interrupted load starts again, and it has no eviction, receipts, notifications or archive.
//
// This class is not thread-safe. Do not use it after an error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "protocol/request.h"
#include "server_base/standalone_log.h"
#include "service/service.h"
#include "service/write/sequencer.h"

namespace beachdb::predecessor {

class PrivateServer final : private service::Host {
 public:
  // Takes the commands, the log and the limits from `node`, which must outlive this object.
  PrivateServer(const service::Service& node, const std::string& directory);

  Status Open();
  // Runs a write, at the latest in the next Flush. If the write fails, the error names `offset`.
  Status Add(std::size_t database, protocol::Arguments words, std::uint64_t offset);
  Status Flush();
  // Starts the held TTLs. It calls `on_step` repeatedly, and stops at its error.
  Status ReleaseTtls(const std::function<Status()>& on_step);
  // Makes all writes durable, and closes the database.
  Status Finish();

  const service::Settings& settings() const { return settings_; }
  service::Shard& shard() { return *shard_; }

 private:
  struct QueuedWrite {
    std::size_t size;  // in `rows_`
    std::uint64_t offset;
  };

  // These calls concern connections and other threads, of which there are none.
  void Deliver(const std::shared_ptr<service::Broadcast>& /*broadcast*/) override {}
  void Disconnect(std::uint64_t /*connection*/) override {}
  void EndWaits(std::uint64_t /*connection*/, service::WaitEnd /*why*/) override {}
  void WakeConnection(std::uint64_t /*connection*/) override {}
  void RedirectInvalidations(std::uint64_t /*connection*/,
                             std::vector<std::string> /*encoded*/) override {}
  void ResumePausedClients() override {}
  void Prefetch(service::PipelineRef /*pipeline*/) override {}
  void Submit(service::PipelineRef /*pipeline*/) override {}
  void WakeSequencer(service::Shard& /*shard*/) override {}
  void AskToStop() override {}
  service::ProcessUsage Usage() override { return {}; }

  // Runs BEACH.FOLLOW with the stored token, and returns the string in its reply, if it has one.
  Result<std::optional<std::string>> Follow(std::string_view form,
                                            std::vector<std::string_view> words = {});
  Status Apply(std::string_view rows);

  service::Settings settings_;
  StandaloneLog log_;
  service::Service service_;
  const std::shared_ptr<service::Shard> shard_;  // The service's own shard would write a WAL.
  std::optional<service::Sequencer> sequencer_;
  std::uint64_t token_ = 0;
  std::vector<std::string_view> row_;  // Add reuses its memory.
  std::string rows_;
  std::vector<QueuedWrite> queued_;
};

}  // namespace beachdb::predecessor
