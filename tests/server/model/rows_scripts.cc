// The rows of the commands for scripts. The model also runs the commands for collections in
// scripts.
#include "tests/server/model/generator.h"

namespace beachdb::server_model {

const Words& SampleScripts() {
  static const Words kScripts = {
      "return {KEYS[1], ARGV[1], tonumber(ARGV[2]), 2.9, true, false, {ok = 'FINE'}, {{}}, nil, 1}",
      "return redis.call('GET', KEYS[1])",
      "local r = redis.pcall('LLEN', KEYS[1]) return type(r) == 'table' and r.err:sub(1, 9) or r",
      "return {redis.call('TYPE', KEYS[1]), redis.call('PEXPIRETIME', KEYS[2])}",
      "return redis.error_reply('CUSTOM ' .. ARGV[2])",
      // The first write stays, although the script fails.
      "redis.call('SET', KEYS[1], ARGV[1]) return redis.call('HSET', KEYS[1], 'a', 1)",
      "redis.call('RPUSH', KEYS[1], ARGV[1]) error('stop')",
      // These scripts read what they have just written.
      "redis.call('ZADD', KEYS[2], ARGV[2] / 4 + 1, ARGV[1]) "
      "return redis.call('ZRANGE', KEYS[2], 0, 5, 'WITHSCORES')",
      "redis.call('HSET', KEYS[1], ARGV[1], ARGV[2]) redis.call('RENAME', KEYS[1], KEYS[2]) "
      "return #redis.call('HGETALL', KEYS[2])",
      "redis.call('DEL', KEYS[1]) for i = 1, 12 do redis.call('LPUSH', KEYS[1], i) end "
      "local keys = redis.call('KEYS', '*') table.sort(keys) return keys",
      // SELECT lasts only until the end of the script.
      "redis.call('SELECT', 1) return redis.call('APPEND', KEYS[1], ARGV[2])",
      "redis.setresp(3) return {redis.call('ZSCORE', KEYS[2], ARGV[1]) or 'none'}",
      "return {cjson.encode({tonumber(ARGV[2]), {a = 'b'}}), cjson.decode('[1,\"x\"]')}",
      "local packed = cmsgpack.pack({ARGV[1], tonumber(ARGV[2]), 0.5}) "
      "return {packed, cmsgpack.unpack(packed), bit.bxor(ARGV[2], 255), redis.sha1hex(ARGV[1])}",
      "local packed = struct.pack('>dLc0!4bi', 0.5, #ARGV[1], ARGV[1], -1, ARGV[2]) "
      "return {packed, struct.unpack('>dLc0!4bi', packed)}",
      "undeclared = 1",
  };
  return kScripts;
}

std::string AnyLibrary(Random& random) {
  const auto one_of = [&random](const Words& words) { return words[random.Uniform(words.size())]; };
  // Redis lists functions in any order, so a library has only one.
  std::string text = "#!lua name=" + one_of({"a", "b"});
  text += "\nredis.register_function{function_name = '" + one_of({"f", "g", "h"});
  text += "', flags = {" + one_of({"", "", "'no-writes'", "'allow-oom'", "'other'"});
  return text + "}, callback = function(KEYS, ARGV) " + one_of(SampleScripts()) + " end}";
}

Family ScriptFamily() {
  const std::string arguments = " 2 <key>|<hash>|<list> <key>|<zset> <member> <rank>";
  Family family;
  family.rows = {
      {"EVAL <script>" + arguments},
      {"EVAL <script>" + arguments},
      {"EVAL_RO <script>" + arguments},
      {"EVALSHA <sha>" + arguments},
      {"EVALSHA_RO <sha>" + arguments},
      {"EVAL <script> -1|9|x a"},
      {"SCRIPT LOAD <script>"},
      {"SCRIPT EXISTS <sha> <sha>?"},
      {"SCRIPT FLUSH|FLUSH,ASYNC|FLUSH,other|EXISTS,none|EXISTS,<sha>"},
      {"FUNCTION LOAD REPLACE|REPLACE? <library>"},
      {"FUNCTION LOAD REPLACE <library>"},
      {"FCALL f|g|h|F" + arguments},
      {"FCALL_RO f|g|h" + arguments},
      {"FUNCTION LIST LIBRARYNAME a|B|c WITHCODE?"},
      {"FUNCTION STATS|KILL|DELETE,a|DELETE,c|FLUSH|FLUSH,other"},
  };
  family.rights = {
      {"EVAL return(1) 0", Need::kScripts},
      {"EVAL return(1) 1 <r>", Need::kScripts},
      {"EVAL return(redis.call('GET',ARGV[1])) 0 <r>", Need::kScripts},
      {"EVAL return(redis.call('SET',ARGV[1],1)) 0 <w>", Need::kScripts},
      {"EVAL return(redis.call('PUBLISH',ARGV[1],1)) 0 <w>", Need::kScripts},
      {"EVAL return(redis.call('KEYS','*')) 0", Need::kScripts},
      {"EVAL_RO return(redis.call('GET',ARGV[1])) 0 <r>", Need::kScripts},
      {"EVALSHA 0000000000000000000000000000000000000000 1 <r>", Need::kScripts},
      {"EVALSHA_RO 0000000000000000000000000000000000000000 1 <r>", Need::kScripts},
      {"SCRIPT LOAD return(1)", Need::kScripts},
      {"SCRIPT EXISTS a", Need::kScripts},
      {"SCRIPT FLUSH", Need::kAdmin},
      {"SCRIPT SHOW a", Need::kScripts},
      {"SCRIPT KILL", Need::kScripts},
      {"SCRIPT HELP", Need::kScripts},
      {"FCALL f 1 <r>", Need::kScripts},
      {"FCALL_RO f 1 <r>", Need::kScripts},
      {"FUNCTION LOAD a", Need::kAdmin},
      {"FUNCTION DELETE a", Need::kAdmin},
      {"FUNCTION DUMP", Need::kAdmin},
      {"FUNCTION RESTORE a", Need::kAdmin},
      // There are no libraries here. tests/server/simulated/functions_test.cc has some.
      {"FUNCTION LIST"},
      {"FUNCTION FLUSH"},
      {"FUNCTION STATS"},
      {"FUNCTION KILL"},
      {"FUNCTION HELP"},
  };
  return family;
}

}  // namespace beachdb::server_model
