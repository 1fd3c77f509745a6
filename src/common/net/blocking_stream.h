// One connection for a caller that waits for it. It sends and receives at once, so a pipeline of
// any length cannot block against the replies to its own beginning.
//
// Thread safety: none. Errors: those of the stream; kIoError when the time is up.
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
  // `tls` may be nullptr.
  static Result<BlockingStream> Connect(Network& network, const Address& address,
                                        const TlsContext* tls, std::uint64_t nanos);

  // Takes from the front of `unsent` and appends to `received`, until one of the two has happened.
  Status Exchange(std::string_view& unsent, std::string& received, std::uint64_t nanos);
  // Appends what has come, without waiting.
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
