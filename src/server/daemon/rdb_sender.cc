#include "daemon/rdb_sender.h"

#include <utility>

#include <fmt/format.h>

#include "base/random.h"
#include "base/try.h"
#include "daemon/routed_scan_connection.h"
#include "rdb_keys/write_keyspace.h"
#include "rdb_keys/write_scanned_keyspace.h"
#include "service/errors.h"
#include "types/snapshot_records.h"

namespace beachdb::server {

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
    return rdb_keys::WriteKeyspace(records, [&](std::string_view bytes) -> Status {
      if (served.Current() == db) return sink(bytes);
      return Error(Code::kBusy, "this node has replaced its database with a snapshot of a peer");
    });
  }
  const auto connect = [this](int database) -> std::unique_ptr<rdb_keys::ScanConnection> {
    return std::make_unique<RoutedScanConnection>(service_, login_, database);
  };
  return rdb_keys::WriteScannedKeyspace(connect, sink);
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
                                                      const service::Login& login) {
  for (Slot& slot : slots_) {
    if (int unused = 0; !slot.users.compare_exchange_strong(unused, 2)) continue;
    slot.thread.reset();  // The slot's previous thread has done all its work.
    auto transfer = std::make_shared<RdbTransfer>(service_, network_, connection, login);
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
