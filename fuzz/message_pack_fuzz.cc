// Fuzzes the decoder of cmsgpack. Accepted input must give values that can be packed and unpacked
// again, and must never need much more memory than its own size.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "scripts/interpreter.h"

namespace {

using namespace beachdb;

class IdleHost final : public scripts::Host {
 public:
  Status Spend(std::uint64_t /*units*/) override { return OkStatus(); }
  Status ClaimMemory(std::size_t /*bytes*/) override { return OkStatus(); }
  Status RunCommand(protocol::Arguments /*args*/, protocol::Reply& /*reply*/) override {
    return Error(Code::kNotSupported, "there are no commands");
  }
  Result<bool> MayRun(protocol::Arguments /*args*/) override { return false; }
  void Log(scripts::Severity /*severity*/, std::string_view /*line*/) override {}
  std::uint64_t Seed() override { return 0; }
  std::uint64_t ElapsedNanos() override { return 0; }
};

// Packing cuts tables off at a depth of 16, which can turn the key of a map into nil.
constexpr std::string_view kScript = R"(
  local ok, offset, value = pcall(cmsgpack.unpack_one, ARGV[1])
  if not ok then return end
  assert(offset == -1 or (offset > 0 and offset < #ARGV[1]))
  local unpacked, again = pcall(cmsgpack.unpack, cmsgpack.pack(value))
  assert(unpacked or again:find('table index is nil'))
  assert(type(value) == 'table' or again == value or value ~= value))";

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size > 64u << 10) return 0;
  const std::string input(data, data + size);
  const std::string_view args[] = {input};
  IdleHost host;
  const scripts::Invocation invocation{host, 16u << 20, {}, args};
  scripts::Interpreter interpreter("7.2.4");
  const auto script = interpreter.Compile(scripts::Digest::Of(kScript), kScript, invocation);
  CHECK(script.ok());
  std::string out;
  protocol::Reply reply(out, protocol::Dialect::kResp2);
  const auto outcome = interpreter.Run(**script, invocation, reply);
  CHECK(outcome.ok() ? *outcome == scripts::Outcome::kValue
                     : outcome.error().message().find("nested tables") != std::string::npos);
  return 0;
}
