#include "rdb_keys/command_rewriter.h"

#include <iterator>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

namespace beachdb::rdb_keys {
namespace {

// Returns the rewritten words, or the error. It abbreviates the start of a held time as "held:".
std::string Rewritten(const std::string& command) {
  std::istringstream in(command);
  const std::vector<std::string> words{std::istream_iterator<std::string>(in), {}};
  const std::vector<std::string_view> views(words.begin(), words.end());
  CommandRewriter rewriter;
  const Result<protocol::Arguments> result = rewriter.Rewrite(views, /*now_ms=*/1000);
  if (!result.ok()) return result.error().message();
  std::string text;
  for (const std::string_view word : *result) {
    text += text.empty() ? "" : " ";
    text += word.starts_with("400000000000000") ? "held:" + std::string(word.substr(15)) : word;
  }
  return text;
}

TEST(CommandRewriterTest, TheFormsOfAllVersionsBecomeCommandsOfBeachd) {
  const char* const kCases[][2] = {
      {"SET ex px", "SET ex px"},
      {"set k v nx ex 2 get", "set k v PXAT held:3000"},
      {"SET k v IFEQ ex PXAT 5000", "SET k v PXAT held:5000"},
      {"SET k v KEEPTTL", "SET k v KEEPTTL"},
      {"SET k v IFNE px PX 2", "SET k v PXAT held:1002"},
      {"SET k v IFDEQ digest", "SET k v"},
      {"SET k v IFDNE digest KEEPTTL", "SET k v KEEPTTL"},
      {"SETEX k 2 v", "SET k v PXAT held:3000"},
      {"PSETEX k 2 v", "SET k v PXAT held:1002"},
      {"MSETEX 2 a 1 ex 2 XX EXAT 7", "MSETEX 2 a 1 ex 2 PXAT held:7000"},
      {"EXPIRE k 2", "PEXPIREAT k held:3000"},
      {"PEXPIRE k 2", "PEXPIREAT k held:1002"},
      {"EXPIREAT k 2", "PEXPIREAT k held:2000"},
      {"PEXPIRE k 9223372036854775807", "'9223372036854775807' is not an expiry time"},
      {"PEXPIRE k soon", "'soon' is not an expiry time"},
      {"PEXPIREAT k 5000 GT", "PEXPIREAT k held:5000"},
      {"PEXPIREAT k 9223372036854775807", "PEXPIREAT k 9223372036854775807"},
      {"EXPIRE k 9223372036854775807", "'9223372036854775807' is not an expiry time"},
      {"RESTORE k 0 bytes", "RESTORE k 0 bytes REPLACE ABSTTL"},
      {"RESTORE k 20 bytes", "RESTORE k held:1020 bytes REPLACE ABSTTL"},
      {"RESTORE k 20 absttl", "RESTORE k held:1020 absttl REPLACE ABSTTL"},
      {"RESTORE k 5000 bytes absttl", "RESTORE k held:5000 bytes REPLACE ABSTTL"},
      {"RESTORE-ASKING k 20 bytes", "RESTORE k held:1020 bytes REPLACE ABSTTL"},
      {"RESTORE k 5000 bytes FREQ 1 ABSTTL", "RESTORE k held:5000 bytes REPLACE ABSTTL"},
      {"HSETEX k PXAT 5000 FIELDS 1 f v", "HSETEX k PXAT 5000 FIELDS 1 f v"},
      {"XADD k KEEPREF MAXLEN = 5 LIMIT 9 1-0 limit 3", "XADD k MAXLEN 5 1-0 limit 3"},
      {"XTRIM k MINID = 1-0 LIMIT 9", "XTRIM k MINID 1-0"},
      {"XADD k ACKED MAXLEN = 5 LIMIT 9 1-0 f v", "XADD k ACKED MAXLEN 5 1-0 f v"},
      {"XTRIM k DELREF MINID = 1-0 LIMIT 9", "XTRIM k DELREF MINID 1-0"},
      {"XADD k NOMKSTREAM MAXLEN = 5 LIMIT 9 1-0 f v", "XADD k NOMKSTREAM MAXLEN 5 1-0 f v"},
      {"XADD k IDMP limit limit MAXLEN = 5 LIMIT 9 1-0 f v",
       "XADD k IDMP limit limit MAXLEN 5 1-0 f v"},
      {"XADD k IDMPAUTO limit MAXLEN = 5 LIMIT 9 1-0 f v",
       "XADD k IDMPAUTO limit MAXLEN 5 1-0 f v"},
      {"JSON.SET k $ 1 NX", "JSON.SET k $ 1 NX"},
      {"FT._CREATEIFNX i SCHEMA a TAG", "FT.CREATE i SCHEMA a TAG"},
      {"_FT._ALTERIFNX i SCHEMA ADD b TAG", "FT.ALTER i SCHEMA ADD b TAG"},
      {"FT._DROPINDEXIFX i _FORCEKEEPDOCS", "FT.DROPINDEX i"},
      {"FT._DROPINDEXIFX i DD", "FT.DROPINDEX i DD"},
      {"FT._DROPIFX i", "FT.DROPINDEX i DD"},
      {"FT._DROPIFX i KEEPDOCS", "FT.DROPINDEX i"},
      {"FT._DROPIFX i _FORCEKEEPDOCS", "FT.DROPINDEX i"},
      {"FT._ALIASADDIFNX a i", "FT.ALIASADD a i"},
      {"_FT.ALIASUPDATE a i", "FT.ALIASUPDATE a i"},
      {"FT._ALIASDELIFX a", "FT.ALIASDEL a"},
      {"BF.LOADCHUNK k 1 bytes", "the Bloom filter has the bit layout of Redis"},
      {"SCRIPT LOAD text", ""},
      {"PING", ""},
      {"REPLCONF GETACK *", ""},
      {"FUNCTION LOAD text", "FUNCTION LOAD text"},
  };
  for (const auto& [command, expected] : kCases) EXPECT_EQ(Rewritten(command), expected) << command;
}

// A stored time of 0 would mean that the key has no TTL.
TEST(CommandRewriterTest, ATimeThatIsNotAfter1970StillExpiresTheKey) {
  for (const std::string time : {"0", "-1", "-5000"}) {
    EXPECT_EQ(Rewritten("PEXPIREAT k " + time), "PEXPIREAT k held:0001");
    EXPECT_EQ(Rewritten("SET k v EXAT " + time), "SET k v PXAT held:0001");
  }
  EXPECT_EQ(Rewritten("EXPIRE k -1"), "PEXPIREAT k held:0001");
  EXPECT_EQ(Rewritten("RESTORE k -1000 bytes"), "RESTORE k held:0001 bytes REPLACE ABSTTL");
}

}  // namespace
}  // namespace beachdb::rdb_keys
