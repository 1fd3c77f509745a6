// A non-blocking stream with its input and output buffers. It passes from the handshake to a link
// or a channel, together with any bytes that have arrived early.
//
// Thread safety: the input and the output are as independent as those of the stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/try.h"
#include "beachdb/result.h"
#include "net/network.h"
#include "net/tls_shared_key.h"
#include "peers/byte_buffer.h"
#include "peers/wire.h"

namespace beachdb::cluster::peers {

class FrameStream {
 public:
  // The size of one read or write on an authenticated connection.
  static constexpr std::size_t kBatchBytes = 256u << 10;

  explicit FrameStream(std::unique_ptr<net::Stream> stream) : stream_(std::move(stream)) {}

  net::Stream& stream() { return *stream_; }
  ByteBuffer& in() { return in_; }
  ByteBuffer& out() { return out_; }

  // Reads once, and returns the number of bytes that were added to the input.
  Result<std::size_t> Read(std::size_t bytes_max) {
    ASSIGN_OR_RETURN(const std::size_t got, stream_->Read(in_.Reserve(bytes_max)));
    in_.Commit(got);
    return got;
  }
  // Writes once, and returns the number of bytes that were removed from the output.
  Result<std::size_t> Write() {
    ASSIGN_OR_RETURN(const std::size_t taken, stream_->Write(out_.view()));
    out_.Consume(taken);
    return taken;
  }
  // Removes the next complete frame from the input. Its payload is valid until the next Read.
  Result<std::optional<Frame>> Next(std::size_t payload_max) {
    ASSIGN_OR_RETURN(const std::optional<Frame> frame, ParseFrame(in_.view(), payload_max));
    if (frame) in_.Consume(kHeaderSize + frame->payload.size());
    return frame;
  }

  // Passes all further bytes through TLS. After an error, the object may only be destroyed.
  // REQUIRES: both buffers are empty.
  Status StartTls(net::TlsSide side, std::string key) {
    ASSIGN_OR_RETURN(stream_, net::StartTlsWithKey(std::move(stream_), side, std::move(key)));
    return OkStatus();
  }

  // Tells the poller about `interest` if it has changed. REQUIRES: the interest is set to nothing
  // before another poller or tag is used.
  Status Watch(net::Poller& poller, std::uint64_t tag, net::Interest interest) {
    if (std::exchange(interest_, interest) == interest) return OkStatus();
    return poller.Watch(stream_->descriptor(), tag, interest);
  }

 private:
  std::unique_ptr<net::Stream> stream_;
  ByteBuffer in_;
  ByteBuffer out_;
  net::Interest interest_;
};

}  // namespace beachdb::cluster::peers
