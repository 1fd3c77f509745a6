// Fuzzes the decoder of the file BEACHD-FLAGS. The input is decoded as it is, and also with a valid
// label and checksum, so that mutations reach the flags.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "base/check.h"
#include "base/crc32c.h"
#include "daemon/flag_file.h"

namespace beachdb::server {
namespace {

void TryFlagFile(std::string_view contents) {
  const Result<RememberedFlags> file = DecodeFlagFile(contents);
  if (file.ok()) CHECK(DecodeFlagFile(EncodeFlagFile(*file)).value() == *file);
}

}  // namespace
}  // namespace beachdb::server

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  beachdb::server::TryFlagFile(bytes);
  const std::string covered = "beachdb-flags 1\n" + bytes;
  beachdb::server::TryFlagFile(fmt::format("{}{:08x}\n", covered, beachdb::crc32c::Value(covered)));
  return 0;
}
