// The receipts of one connection's jobs, and the rules that confirm them
// (docs/internals/receipts.md):
//
//   Event                      Condition
//   The next pop, the next     TCP had acknowledged the reply before the request was read.
//   script on the key, QUIT
//   The hold time passes.      TCP has acknowledged the reply, and has just heard from the peer.
//   The client closes.         TCP had acknowledged the reply, and no reset follows in a second.
//                              The ticket trusts a close.
//
// A receipt that is forgotten, or destroyed with its connection, returns to its queue by itself,
// unless the library has recorded its job (service/jobs/job_records.h).
//
// Thread safety: none. Only the thread of the connection's reactor uses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/receipts/confirmer.h"
#include "net/network.h"
#include "server_base/receipt_ticket.h"
#include "service/command_spec.h"

namespace beachdb::server {

class OpenReceipts {
 public:
  // A stopping server holds a receipt only until its client has been heard from after this time.
  static constexpr std::uint32_t kStopHoldSeconds = 1;
  // A client whose request has waited for a second may give up, and drop its job.
  enum class Client : std::uint8_t { kServed, kKeptWaiting };

  OpenReceipts(service::NodeJobs& jobs, const service::DispatchLoop& loop, Confirmer& confirmer,
               net::Stream& stream)
      : jobs_(jobs), loop_(loop), confirmer_(confirmer), stream_(stream) {}
  OpenReceipts(const OpenReceipts&) = delete;
  OpenReceipts& operator=(const OpenReceipts&) = delete;
  ~OpenReceipts() { Forget(); }

  // Adds a receipt whose reply lies within the `unsent` bytes of the connection.
  void Add(ReceiptTicket ticket, std::size_t unsent);
  void Forget();

  // The connection reports all its traffic to the next three functions.
  void OnWritten(std::size_t bytes) { written_ += bytes; }
  void BeforeRead();
  void OnRead(std::size_t bytes) { read_ += bytes; }
  // Notes a request outside a transaction, which begins the `unparsed` last bytes that were read.
  // Its keys have no prefix. Returns whether it asks for the next job.
  // REQUIRES: `args` fits the command's arity.
  bool OnRequest(const service::CommandSpec& spec, service::Arguments args, int database,
                 std::size_t unparsed);
  void OnCleanClose(Client client);
  // Applies the rules that depend on time, and returns whether a receipt has ended. Call it at
  // least once a second.
  bool Sweep(Client client);

  bool empty() const { return bytes_ == 0; }
  // Returns whether the socket must stay open, so that a reset can still be seen.
  bool awaits_reset() const { return closed_at_ && trusting_close_ > 0; }
  // Returns whether a stop must wait for a receipt. One that a record ends needs no connection.
  bool delays_stop() const { return without_record_ > 0; }
  std::size_t memory_usage() const { return bytes_; }

 private:
  struct Entry {
    ReceiptTicket ticket;
    std::uint64_t replied_at;
    std::uint64_t reply_end;       // as a value of written_
    std::uint64_t refused_pushes;  // NodeJobs::refused_pushes at the reply
    // The value of read_ when the reply was found to be acknowledged.
    std::optional<std::uint64_t> read_before = {};
  };

  static std::size_t BytesOf(const Entry& entry);
  std::uint64_t AcknowledgedBytes();  // as a value of written_
  // Accounts for an entry that the caller removes, and confirms it if there is evidence.
  void End(const Entry& entry, std::optional<Confirmer::Evidence> evidence);
  // Removes the entries for which `ends` returns true, after it has called End.
  void RemoveIf(const std::function<bool(const Entry&)>& ends);
  bool IsHeldLongEnough(const Entry& entry, std::uint32_t hold_seconds,
                        std::uint64_t silence) const;
  void ConfirmGroup(std::string_view group);
  void ConfirmHeld();
  void ConfirmClosed();

  service::NodeJobs& jobs_;
  const service::DispatchLoop& loop_;
  Confirmer& confirmer_;
  net::Stream& stream_;
  std::uint64_t written_ = 0;
  std::uint64_t read_ = 0;
  // The client may have sent its latest request before it had these replies. They are in order.
  std::deque<Entry> overlapped_;
  // The client had these replies. The key is the queue of a script, and is empty for a pop.
  std::multimap<std::string, Entry, std::less<>> received_;
  std::vector<std::uint64_t> popped_keys_;  // hashes of the client's names for its latest queues
  std::string script_queue_;                // the engine key from which a script has taken last
  std::size_t bytes_ = 0;
  std::optional<std::uint64_t> closed_at_;
  bool is_probing_ = false;
  // These two fields count entries.
  std::size_t trusting_close_ = 0;
  std::size_t without_record_ = 0;
};

}  // namespace beachdb::server
