// A client connection with blocking calls. It receives while it sends, so a long pipeline cannot
// deadlock with a server that is waiting for its replies to be read.
//
// Methods return the errors of the underlying Stream, or kIoError after a timeout. This class is
// not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "net/network.h"
#include "net/tls.h"

namespace beachdb::net {

class BlockingStream {
 public:
  // Connects to `address` with a timeout of `nanos`, and completes the TLS handshake unless `tls`
  // is nullptr.
  static Result<BlockingStream> Connect(Network& network, const Address& address,
                                        const TlsContext* tls, std::uint64_t nanos);

  // Waits up to `nanos` until some bytes have been sent or received. Removes the sent bytes from
  // the front of `unsent`, and appends the received bytes to `received`.
  Status Exchange(std::string_view& unsent, std::string& received, std::uint64_t nanos);
  // Appends the bytes that have already arrived to `received`, without waiting.
  Status Poll(std::string& received);
  Stream& stream() { return *stream_; }

 private:
  Status Await(Interest interest, std::uint64_t until);

  Clock* clock_ = nullptr;
  std::unique_ptr<Poller> poller_;
  std::unique_ptr<Stream> stream_;
  Interest interest_;
};

}  // namespace beachdb::net
