// Fuzzes the peer protocol's decoders, both sides of the handshake, and the link that follows it.
// The input is used as the raw bytes of a connection, and also as a script for frames with valid
// checksums: each frame is a type byte, a size byte and the payload.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/check.h"
#include "peers/handshake.h"
#include "peers/link.h"
#include "peers/wire.h"

namespace beachdb::cluster::peers {
namespace {

constexpr std::size_t kFuzzMessageMax = 300;

// Returns its input in short reads, and discards what is written.
class ScriptedStream final : public net::Stream {
 public:
  explicit ScriptedStream(std::string_view input) : input_(input) {}

  Result<std::size_t> Read(std::span<char> out) override {
    if (input_.empty()) return Error(Code::kShutDown, "the input has ended");
    const std::size_t got = input_.copy(out.data(), 1 + input_.size() % 61);
    input_.remove_prefix(got);
    return got;
  }
  Result<std::size_t> Write(std::string_view bytes) override { return bytes.size(); }
  void EndWriting() override {}
  int descriptor() const override { return 0; }
  std::string peer() const override { return "fuzzer:1"; }

 private:
  std::string_view input_;
};

class SizeChecker final : public MessageHandler {
 public:
  void OnMessage(NodeId, std::string_view message) override {
    CHECK(message.size() <= kFuzzMessageMax);
  }
};

void RunConnection(Handshake& handshake, const PeerIdentity& self, const PeerSecurity& security) {
  using Step = Handshake::Step;
  while (handshake.step() != Step::kDone) {
    if (handshake.step() == Step::kClosed) return;
    handshake.Advance();
    if (handshake.step() != Step::kVerdict) continue;
    CHECK(security.secret.empty());  // No input may pass for a proof.
    handshake.Accept(/*has_link=*/false);
  }
  SizeChecker checker;
  Link link(handshake.TakeStream(), self, handshake.peer(), {.message_max = kFuzzMessageMax}, {});
  link.Deliver(checker);
  while (link.is_open()) link.Receive(checker);
}

void FuzzPeer(std::string_view input) {
  if (const Result<Hello> hello = DecodeHello(input); hello.ok()) {
    CHECK(input.starts_with(EncodeHello(*hello)));
  }
  if (const auto frame = ParseFrame(input, kPayloadMax); frame.ok() && frame->has_value()) {
    ByteBuffer again;
    AppendFrame(again, (*frame)->type, (*frame)->payload);
    CHECK(input.starts_with(again.view()));
  }
  ByteBuffer sealed;
  sealed.Append(kMagic);
  for (std::string_view rest = input; rest.size() >= 2;) {
    const std::string_view payload = rest.substr(2, static_cast<unsigned char>(rest[1]));
    AppendFrame(sealed, static_cast<FrameType>(rest[0]), payload);
    rest.remove_prefix(2 + payload.size());
  }
  const PeerIdentity self{{0xc1}, 5, 1, "self:1"};
  for (const std::string_view bytes : {input, sealed.view()}) {
    for (const PeerSecurity& security : {PeerSecurity{}, PeerSecurity{.secret = "secret"}}) {
      const auto stream = [&] { return std::make_unique<ScriptedStream>(bytes); };
      RunConnection(**Handshake::Answer(stream(), self, security), self, security);
      RunConnection(**Handshake::Dial(stream(), "", Purpose::kLink, self, security), self,
                    security);
    }
  }
}

}  // namespace
}  // namespace beachdb::cluster::peers

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  beachdb::cluster::peers::FuzzPeer({reinterpret_cast<const char*>(data), size});
  return 0;
}
