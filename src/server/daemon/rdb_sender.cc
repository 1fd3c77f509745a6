#include "daemon/rdb_sender.h"

#include <span>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/random.h"
#include "base/try.h"
#include "protocol/answer.h"
#include "rdb_keys/remote_scan.h"
#include "rdb_keys/write_keyspace.h"
#include "rdb_keys/write_scanned_keyspace.h"
#include "service/dispatch/dispatcher.h"
#include "service/errors.h"
#include "service/session/session.h"
#include "types/snapshot_records.h"

namespace beachdb::server {
namespace {

// Sends the requests of a scan through this node's own router, in the name of a client's user. SYNC
// reads the shards of a sharded cluster in this way.
//
// Thread safety: none. Its calls block, so a reactor must not use it.
class RoutedScanConnection final : public rdb_keys::ScanConnection {
 public:
  RoutedScanConnection(service::Service& service, service::Login login, int database)
      : service_(service),
        login_(std::move(login)),
        database_(static_cast<std::uint8_t>(database)),
        session_(service, service.last_connection.Add(), "sync:0") {}

  // The request bypasses Session::Admit, because redis-cluster-mode would forbid the database.
  Answer Call(const Client::Words& words) override {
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

  std::vector<Answer> Pipeline(std::span<const Client::Words> requests) override {
    std::vector<Answer> answers;
    for (const Client::Words& words : requests) {
      // One error ends the scan, so the later requests need not wait for their own timeouts.
      const bool has_failed = !answers.empty() && !answers.back().status.ok();
      answers.push_back(has_failed ? Answer{answers.back().status} : Call(words));
    }
    return answers;
  }

 private:
  service::Service& service_;
  const service::Login login_;
  const std::uint8_t database_;
  service::Session session_;
  const std::shared_ptr<service::OpenScans> scans_ = std::make_shared<service::OpenScans>();
};

}  // namespace

RdbTransfer::Piece RdbTransfer::Take() {
  MutexLock lock(mu_);
  if (!piece_.bytes.empty()) taken_.NotifyAll();
  return std::exchange(piece_, {});
}

void RdbTransfer::Cancel() {
  MutexLock lock(mu_);
  is_cancelled_ = true;
  taken_.NotifyAll();
}

Result<std::uint64_t> RdbTransfer::WriteKeys(const rdb::ByteSink& sink) {
  const ServedDb& served = service_.shard().db;
  const std::shared_ptr<Db> db = served.Current();
  // The snapshot is taken before the check, because one after the root's seal lacks later writes.
  if (types::SnapshotRecords records(*db); !service_.is_sharded()) {
    return rdb_keys::WriteKeyspace(records, product_, [&](std::string_view bytes) -> Status {
      if (served.Current() == db) return sink(bytes);
      return Error(Code::kBusy, "this node has replaced its database with a snapshot of a peer");
    });
  }
  const auto connect = [this](int database) -> std::unique_ptr<rdb_keys::ScanConnection> {
    return std::make_unique<RoutedScanConnection>(service_, login_, database);
  };
  return rdb_keys::WriteScannedKeyspace(connect, product_, sink);
}

Status RdbTransfer::WriteFile() {
  Random random(service_.environment.Seed());
  std::string mark;
  while (mark.size() < 40) mark += "0123456789abcdef"[random.Uniform(16)];
  std::string preamble = "$EOF:" + mark + "\r\n";
  service::Charge charge(service_.memory);
  RETURN_IF_ERROR(WriteKeys([&](std::string_view bytes) -> Status {
    // Without sharding, a client that has the preamble knows that the snapshot has been taken.
    if (!preamble.empty()) RETURN_IF_ERROR(Offer(std::exchange(preamble, {})));
    // A large value is held twice: by the engine's iterator, and by the writer.
    if (2 * bytes.size() > charge.bytes()) charge.Set(2 * bytes.size());
    return Offer(bytes);
  }));
  return Offer(mark);
}

Status RdbTransfer::Offer(std::string_view bytes) {
  do {
    std::string piece(bytes.substr(0, kPieceBytesMax));
    bytes.remove_prefix(piece.size());
    {
      MutexLock lock(mu_);
      while (!piece_.bytes.empty() && !is_cancelled_) network_.Wait(mu_, taken_);
      if (is_cancelled_) return Error(Code::kShutDown, "the connection is closed");
      if (piece.empty()) break;
      piece_.bytes = std::move(piece);
    }
    service_.host.WakeConnection(connection_);
  } while (!bytes.empty());
  return OkStatus();
}

void RdbTransfer::Finish(Status result) {
  {
    MutexLock lock(mu_);
    piece_.result = std::move(result);
  }
  service_.host.WakeConnection(connection_);
}

Result<std::shared_ptr<RdbTransfer>> RdbSender::Start(std::uint64_t connection,
                                                      const service::Login& login,
                                                      rdb::Product product) {
  for (Slot& slot : slots_) {
    if (int unused = 0; !slot.users.compare_exchange_strong(unused, 2)) continue;
    slot.thread.reset();  // The slot's previous thread has done all its work.
    auto transfer = std::make_shared<RdbTransfer>(service_, network_, connection, login, product);
    auto thread = network_.Start("beachd-rdb", [transfer, &slot] {
      transfer->Finish(transfer->WriteFile());
      --slot.users;
    });
    if (!thread.ok()) {
      slot.users = 0;
      return thread.error();
    }
    slot.thread = *std::move(thread);
    --slot.users;
    return transfer;
  }
  return service::TryAgain(fmt::format(
      "{} clients are already receiving a snapshot; retry when one has finished", kTransfersMax));
}

}  // namespace beachdb::server
