// RESTORE reads every encoding that Redis uses for a string, and rejects damaged payloads.
// rdb_test.sh and the model test exchange collections with real servers.
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "tests/server/simulated/scenario.h"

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
  const std::pair<char, std::string> collections[] = {
      {1, "\x01x"},                                   // The element is truncated.
      {1, "\x01\x01xy"},                              // A byte follows the list.
      {1, "\x00"s},                                   // The list is empty.
      {2, "\x02\x01x\x01x"},                          // A member occurs twice.
      {7, "\x00\x00"s},                               // A module has saved the value.
      {22, "\x01\x81\x80\0\0\0\0\0\0\0\x01x\x01y"s},  // An expiry time is negative.
      {99, "\x00"s}};
  for (const auto& [type, encoded] : collections)
    EXPECT_EQ(restore(Payload(encoded, type)), "-ERR") << testing::PrintToString(encoded);
  const std::string valid = Payload("\x01x");
  for (std::size_t i = 0; i < valid.size(); ++i) {
    std::string damaged = valid;
    damaged[i] ^= 1;
    EXPECT_EQ(restore(damaged), "-ERR") << "byte " << i;
  }
  EXPECT_EQ(Brief(client.AskWords({"RESTORE", "a", "0", valid})), "-BUSYKEY");
  EXPECT_EQ(client.Ask("GET a"), "\"old\"");
}

SIM_TEST(RestoreTest, TheOptionsApplyToACollection) {
  RespClient client = Connect(), waiter = Connect();
  const auto restore = [&](const char* ttl, std::vector<std::string> options) {
    options.insert(options.begin(), {"RESTORE", "a", ttl, Payload("\x02\x01x\x01y", 1)});
    return Brief(client.AskWords(options));
  };
  waiter.Send("BLPOP a 0");
  Pass();
  EXPECT_EQ(restore("100000", {"IDLETIME", "5"}), "OK");
  EXPECT_EQ(waiter.Read(), R"(["a" "x"])");
  EXPECT_EQ(client.Ask("TTL a\nLRANGE a 0 -1"), R"(100, ["y"])");
  EXPECT_EQ(restore("0", {}), "-BUSYKEY");
  EXPECT_EQ(restore("0", {"REPLACE", "FREQ", "5"}), "OK");
  EXPECT_EQ(client.Ask("TTL a\nLRANGE a 0 -1"), R"(-1, ["x" "y"])");
  EXPECT_EQ(restore("1", {"REPLACE", "ABSTTL"}), "OK");
  EXPECT_EQ(client.Ask("EXISTS a"), "0");
}

SIM_TEST(RestoreTest, AStreamKeepsTheTimesOfEachKindOfConsumer) {
  RespClient client = Connect();
  client.Ask("XADD x * f v\nXADD x * f v\nXGROUP CREATE x g 0");
  for (const char* step :
       {"XGROUP CREATECONSUMER x g created", "XREADGROUP GROUP g served COUNT 1 STREAMS x >",
        "XREADGROUP GROUP g polling STREAMS x >", "XREADGROUP GROUP g polling STREAMS x >",
        "XREADGROUP GROUP g unserved STREAMS x >"}) {
    client.Ask(step);
    Pass(10'000);
  }
  // A producer makes DUMP use a later encoding.
  for (const char* step : {"XADD x * f v", "XADD x IDMP p i * f v"}) {
    client.Ask(step);
    const std::string dump = client.Ask("DUMP x");
    ASSERT_EQ(client.AskWords({"RESTORE", "y", "0", dump.substr(1, dump.size() - 2), "REPLACE"}),
              "OK");
    EXPECT_EQ(client.Ask("XINFO CONSUMERS y g"), client.Ask("XINFO CONSUMERS x g"));
    EXPECT_EQ(client.Ask("XINFO STREAM y FULL"), client.Ask("XINFO STREAM x FULL"));
  }
}

SIM_TEST(RestoreTest, ACollectionBeyondALimitIsRefusedAsAWhole) {
  RespClient client = Connect();
  for (const char* field : {"x", "y"})
    client.AskWords({"HSET", "h", field, std::string(40'000, 'v')});
  const std::string dump = client.Ask("DUMP h");
  const std::string payload = dump.substr(1, dump.size() - 2);
  settings.max_value_size = 39'000;
  EXPECT_THAT(client.AskWords({"RESTORE", "h", "0", payload, "REPLACE"}), HasSubstr("max-value"));
  EXPECT_EQ(client.Ask("HLEN h"), "2");
  settings.max_request_size = 70'000;
  EXPECT_THAT(client.Ask("DUMP h"), StartsWith("-ERR the payload would have more than"));
}

// Each element has 264,001 bytes, and takes 3,010 bytes in the payload.
SIM_TEST(RestoreTest, DecompressionCountsAgainstTheLimits) {
  std::string element = "\xc3\x4b\xba\x80\x00\x04\x07\x41\x00x"s;
  for (int i = 0; i < 1000; ++i) element += "\xe0\xff\x00"s;
  RespClient client = Connect();
  EXPECT_EQ(client.AskWords({"RESTORE", "a", "0", Payload("\x01" + element, 1)}), "OK");
  std::string list = "\x3f";
  for (int i = 0; i < 0x3f; ++i) list += element;
  settings.client_memory = 4u << 20;
  EXPECT_EQ(Brief(client.AskWords({"RESTORE", "b", "0", Payload(list, 1)})), "-ERR");
}

}  // namespace
}  // namespace beachdb::server_test::restore_test
