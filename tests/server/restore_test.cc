// RESTORE reads every encoding that Redis uses for a string, and rejects damaged payloads.
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "tests/server/scenario.h"

namespace beachdb::server_test::restore_test {
namespace {

using namespace scenario;              // NOLINT(*-using-namespace)
using namespace std::string_literals;  // NOLINT(*-using-namespace)

// Returns a DUMP payload: the type, the encoded value, the RDB version and a CRC-64 (Jones).
std::string Payload(const std::string& encoded, char type = 0) {
  std::string payload = type + encoded + "\x06\x00"s;
  std::uint64_t crc = 0;
  for (const char byte : payload) {
    crc ^= static_cast<unsigned char>(byte);
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0x95ac9329ac4bc9b5 : 0);
  }
  for (int i = 0; i < 8; ++i) payload += static_cast<char>(crc >> (8 * i));
  return payload;
}

SIM_TEST(RestoreTest, EveryEncodingIsReadAtItsExtremes) {
  const std::pair<std::string, std::string> encodings_and_values[] = {
      {"\xc0\x7f", "127"},
      {"\xc0\x80", "-128"},
      {"\xc1\xff\x7f", "32767"},
      {"\xc1\xd4\xfe", "-300"},
      {"\xc1\x00\x80"s, "-32768"},
      {"\xc2\xff\xff\xff\x7f", "2147483647"},
      {"\xc2\x00\x00\x00\x80"s, "-2147483648"},
      {"\x00"s, ""},
      {'\x3f' + std::string(63, 'x'), std::string(63, 'x')},
      {"\x40\x40" + std::string(64, 'x'), std::string(64, 'x')},
      {"\x7f\xff" + std::string(16383, 'x'), std::string(16383, 'x')},
      {"\x80\x00\x00\x40\x00"s + std::string(16384, 'x'), std::string(16384, 'x')},
      {"\xc3\x05\x1e\x00x\xe0\x14\x00"s, std::string(30, 'x')}};
  RespClient client = Connect();
  for (const auto& [encoded, value] : encodings_and_values) {
    EXPECT_EQ(client.AskWords({"RESTORE", "a", "0", Payload(encoded), "REPLACE"}), "OK");
    const std::string dump = client.Ask("DUMP a");
    EXPECT_EQ(client.AskWords({"RESTORE", "b", "0", dump.substr(1, dump.size() - 2), "REPLACE"}),
              "OK");
    for (const char* get : {"GET a", "GET b"}) EXPECT_EQ(client.Ask(get), '"' + value + '"');
  }
}

SIM_TEST(RestoreTest, AnInvalidPayloadChangesNothing) {
  RespClient client = ConnectAfter(*this, "SET a old");
  const auto restore = [&](const std::string& payload) {
    return Brief(client.AskWords({"RESTORE", "a", "0", payload, "REPLACE"}));
  };
  for (const std::string& encoded :
       {""s, "\x02x"s, "\x01xx"s, "\xc0"s, "\xc1\x01"s, "\xc2\x01\x01"s, "\xc4\x01"s, "\x7f"s,
        "\xc3\x05\x1f\x00x\xe0\x14\x00"s, "\xc3\x05\x1d\x00x\xe0\x14\x00"s})
    EXPECT_EQ(restore(Payload(encoded)), "-ERR") << testing::PrintToString(encoded);
  EXPECT_EQ(restore(Payload("\x01x", 1)), "-ERR") << "a list";
  const std::string valid = Payload("\x01x");
  for (std::size_t i = 0; i < valid.size(); ++i) {
    std::string damaged = valid;
    damaged[i] ^= 1;
    EXPECT_EQ(restore(damaged), "-ERR") << "byte " << i;
  }
  EXPECT_EQ(Brief(client.AskWords({"RESTORE", "a", "0", valid})), "-BUSYKEY");
  EXPECT_EQ(client.Ask("GET a"), "\"old\"");
}

}  // namespace
}  // namespace beachdb::server_test::restore_test
