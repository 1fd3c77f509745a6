#include "net/blocking_stream.h"

#include <utility>

#include "base/try.h"

namespace beachdb::net {

Result<BlockingStream> BlockingStream::Connect(Network& network, const Address& address,
                                               const TlsContext* tls, std::uint64_t nanos) {
  BlockingStream made;
  made.clock_ = &network.clock();
  ASSIGN_OR_RETURN(made.poller_, network.NewPoller());
  ASSIGN_OR_RETURN(made.stream_, network.Connect(address, nanos));
  if (tls == nullptr) return made;
  ASSIGN_OR_RETURN(made.stream_, tls->Connect(std::move(made.stream_), address.host));
  const std::uint64_t until = made.clock_->MonotonicNanos() + nanos;
  for (std::string early;;) {
    RETURN_IF_ERROR(made.Poll(early));
    if (!early.empty()) return Error(Code::kIoError, "the server says " + early);
    if (!made.stream_->shaking_hands()) return made;
    RETURN_IF_ERROR(
        made.Await({.read = true, .write = made.stream_->handshake_wants_to_write()}, until));
  }
}

Status BlockingStream::Poll(std::string& received) {
  char piece[4 * Stream::kReadMin];
  ASSIGN_OR_RETURN(const std::size_t got, stream_->Read(piece));
  received.append(piece, got);
  return OkStatus();
}

Status BlockingStream::Exchange(std::string_view& unsent, std::string& received,
                                std::uint64_t nanos) {
  const std::uint64_t until = clock_->MonotonicNanos() + nanos;
  for (const std::size_t had = received.size(); received.size() == had;) {
    if (!unsent.empty()) {
      const Result<std::size_t> taken = stream_->Write(unsent);
      // If the write failed, try to read before reporting the failure. The peer may have sent an
      // error message and then closed the connection, and that message is more useful to the
      // caller.
      if (!taken.ok())
        return Poll(received).ok() && received.size() > had ? OkStatus() : taken.error();
      unsent.remove_prefix(*taken);
      if (*taken > 0) break;
    }
    RETURN_IF_ERROR(Await({.read = true, .write = !unsent.empty()}, until));
    RETURN_IF_ERROR(Poll(received));
  }
  return OkStatus();
}

Status BlockingStream::Await(Interest interest, std::uint64_t until) {
  if (interest != std::exchange(interest_, interest)) {
    RETURN_IF_ERROR(poller_->Watch(stream_->descriptor(), 0, interest));
  }
  const std::uint64_t now = clock_->MonotonicNanos();
  if (now >= until) return Error(Code::kIoError, "the peer has not answered in time");
  poller_->Wait(until - now);
  return OkStatus();
}

}  // namespace beachdb::net
