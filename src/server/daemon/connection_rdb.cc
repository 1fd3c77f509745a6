// The part of Connection that answers SYNC with an RDB file. From then on the connection runs no
// further command and sends nothing else, and it closes after the file.
#include <algorithm>
#include <utility>

#include "daemon/connection.h"
#include "daemon/rdb_sender.h"

namespace beachdb::server {

void Connection::StartRdb() {
  Result<std::shared_ptr<RdbTransfer>> transfer = loop_.rdb_sender->Start(id(), session_.login());
  if (!transfer.ok()) {
    protocol::Reply(out_.tail(), session_.dialect).Failure(transfer.error());
    return;
  }
  rdb_ = *std::move(transfer);
  service_.logger.Info("sending an RDB snapshot to " + stream_->peer());
}

bool Connection::HasSpaceForRdb() {
  return unsent() < std::min(Window(), RdbTransfer::kPieceBytesMax);
}

void Connection::ContinueRdb() {
  const auto abort = [&](const std::string& why) {
    service_.logger.Warning("the RDB snapshot for " + stream_->peer() + " is incomplete: " + why);
    Drop();
  };
  if (peer_lost_) return abort("the client has closed the connection");
  if (loop_.stopping_since) return abort("the server is stopping");
  // A reload of the users may have taken the right away.
  if (const service::User* const user = session_.user();
      user == nullptr || !user->May(service::Right::kRead, "")) {
    return abort("the user may no longer read all keys");
  }
  rdb_needs_space_ = !HasSpaceForRdb();
  if (rdb_needs_space_) return;
  RdbTransfer::Piece piece = rdb_->Take();
  out_.Take(piece.bytes);
  if (!piece.result) return;
  if (!piece.result->ok()) return abort(piece.result->error().message());
  phase_ = Phase::kClosing;
  session_.activity().closed = 1;
}

}  // namespace beachdb::server
