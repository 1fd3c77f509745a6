#include "daemon/rdb_sender.h"

#include <utility>

#include <fmt/format.h>

#include "base/random.h"
#include "base/try.h"
#include "daemon/saving/node_export.h"
#include "service/errors.h"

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

Status RdbTransfer::WriteFile() {
  Random random(service_.environment.Seed());
  std::string mark;
  while (mark.size() < 40) mark += "0123456789abcdef"[random.Uniform(16)];
  std::string preamble = "$EOF:" + mark + "\r\n";
  const auto send = [&](std::string_view bytes) -> Status {
    // Without sharding, a client that has the preamble knows that the snapshot has been taken.
    if (!preamble.empty()) RETURN_IF_ERROR(Offer(std::exchange(preamble, {})));
    return Offer(bytes);
  };
  const auto check_running = [this]() -> Status {
    return service_.stopping ? service::TryAgain("the server is stopping") : OkStatus();
  };
  RETURN_IF_ERROR(ExportNode(service_, {login_, product_, send, check_running}));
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
