// The popped elements of one connection whose replies have not left yet, other than jobs:
//
//   Element                  Once its reply has left      If the connection ends before that
//   A message                Its receipt is confirmed.    Its receipt returns by itself.
//   An opaque element of a   Nothing happens, because     It is put back into its queue.
//   blocking pop             it has no receipt.
//
// A reply has left when the socket has taken its last byte. A client that has closed its side
// before that may still read, but has usually given up. Its messages therefore count as sent only
// if no reset follows.
//
// Thread safety: none. Only the thread of the connection's reactor uses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <string>
#include <vector>

#include "daemon/receipts/confirmer.h"
#include "net/network.h"
#include "server_base/receipt_ticket.h"
#include "service/pipeline.h"
#include "types/receipt.h"

namespace beachdb::server {

class UnsentPops {
 public:
  UnsentPops(service::NodeJobs& jobs, Confirmer& confirmer) : jobs_(jobs), confirmer_(confirmer) {}
  UnsentPops(const UnsentPops&) = delete;
  UnsentPops& operator=(const UnsentPops&) = delete;
  ~UnsentPops();  // It puts the opaque elements back.

  // Adds the receipt of a message whose reply lies within the `unsent` bytes of the connection.
  void AddMessage(ReceiptTicket ticket, std::size_t unsent);
  // Adds the opaque elements of a pipeline that has come back from its shard. Its replies will
  // follow the `unsent` bytes.
  void AddOpaqueElements(const service::Pipeline& completed, std::size_t unsent);
  void OnWritten(std::size_t bytes) {
    written_ += bytes;
    if (bytes_ != 0) EndSent();
  }
  void OnCleanClose() { is_client_closed_ = true; }
  // Keeps the messages of a slow client from returning, and ends those of a closed one. Returns
  // whether the connection no longer awaits a reset. Call it once a second.
  bool Sweep(std::uint64_t now, net::Stream& stream);

  // Returns whether the socket must stay open, so that a reset can still be seen.
  bool awaits_reset() const { return is_client_closed_ && !messages_.empty(); }
  std::size_t memory_usage() const { return bytes_; }

 private:
  struct Message {
    ReceiptTicket ticket;
    std::uint64_t reply_end;  // as a value of written_; the true end is not later
  };
  struct OpaquePop {
    std::string queue;  // the engine key
    types::Type type;
    types::ListEnd end;
    protocol::Dialect dialect;
    std::string reply;
    std::uint64_t reply_end;  // as a value of written_; the true end is not earlier
  };

  static std::size_t BytesOf(const Message& message);
  static std::size_t BytesOf(const OpaquePop& pop);
  void EndSent();
  void ConfirmMessagesUpTo(std::uint64_t reply_end);
  void ForgetMessages();
  void PutBack(const OpaquePop& pop);

  service::NodeJobs& jobs_;
  Confirmer& confirmer_;
  std::uint64_t written_ = 0;
  std::uint64_t written_at_sweep_ = 0;
  std::uint64_t next_sweep_at_ = 0;
  bool is_client_closed_ = false;
  std::list<Message> messages_;  // in the order of their replies
  std::vector<OpaquePop> pops_;
  std::size_t bytes_ = 0;
};

}  // namespace beachdb::server
