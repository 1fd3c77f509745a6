// The rows of the commands for streams.
#include "tests/server/model/rows.h"

namespace beachdb::server_model {

Family StreamFamily() {
  using enum Row::Oracle;
  using enum Match;
  // An approximate trim may remove any number of the entries that an exact trim would remove.
  constexpr const char* kTrimSome =
      R"(local length, removed = call('XLEN', A[2]), tonumber(R[1] or 0)
    local excess = A[3] == 'MAXLEN' and length - A[5] or
                   #call('XRANGE', A[2], '-', A[5]) - #call('XRANGE', A[2], A[5], A[5])
    if removed > math.max(excess, 0) or (A[7] and removed > tonumber(A[7])) then
      return 'fewer removed entries' end
    return call('XTRIM', A[2], 'MAXLEN', length - removed))";
  // The clocks of the servers differ, so an entry is either idle for much less than 1,000 seconds,
  // or XCLAIM has made it idle for much longer.
  const std::string idle = " 0|0|1000000";
  constexpr int kRedis82 = 802;
  const std::string policy = " KEEPREF|DELREF|ACKED|ACKED?";
  const std::string ids = " IDS 1,<id>|3,<id>,<id>,<id>|2,<id>";
  Family family;
  family.rows = {
      {"XADD <stream> <new-id> <member> <value>"},
      {"XADD <stream> <new-id> <fields>"},
      {"XADD <stream> <new-id> <member> <member>"},
      {"XADD <stream> NOMKSTREAM? <new-id> a 1 b?"},
      {"XADD <stream> MAXLEN,<count>|MAXLEN,=,20|MAXLEN,~,100000|MINID,<id> <new-id> a 1"},
      {"XLEN <stream>"},
      {"XRANGE <stream> -|<bound-id> +|<bound-id> COUNT,<count>?"},
      {"XREVRANGE <stream> +|<bound-id> -|<bound-id> COUNT,<count>?"},
      {"XDEL <stream> <id> <id>? <id>?"},
      {"XTRIM <stream> MAXLEN,<count>|MAXLEN,=,20|MINID,<id>|MAXLEN,5,LIMIT,1"},
      {"XTRIM <stream> MAXLEN,~,0|MAXLEN,~,10|MINID,~,<last-id> LIMIT,300?", kChoice, kTrimSome},
      // With ACKED and another MAXLEN, the result in Redis depends on the bounds of its nodes.
      Since(kRedis82, {"XTRIM <stream> MINID,<id>|MINID,<id>|MAXLEN,0" + policy}),
      Since(kRedis82, {"XTRIM <stream> MAXLEN <count> KEEPREF|DELREF"}),
      Since(kRedis82, {"XADD <stream>" + policy + " MINID <id> <new-id> a 1"}),
      Since(kRedis82, {"XDELEX <stream>" + policy + ids}),
      Since(kRedis82, {"XACKDEL <stream> <group>" + policy + ids}),
      {"XDELEX no-stream IDS 1 1", kPattern, R"(\[:-1\])"},
      {"XACKDEL no-stream g IDS 1 1", kPattern, R"(\[:-1\])"},
      {"XSETID <stream> <last-id> ENTRIESADDED,1000|ENTRIESADDED,1? MAXDELETEDID,<id>?"},
      {"XREAD COUNT,<count>? BLOCK,1? STREAMS <stream> 0|$|<id>"},
      {"XREAD COUNT,2? STREAMS <stream> <stream> 0|$|<id> 0|>|<id>"},
      {"XGROUP CREATE <stream> <group> 0|$|<id> MKSTREAM?"},
      {"XGROUP CREATE <stream> <group> 0 MKSTREAM ENTRIESREAD,3?"},
      {"XGROUP SETID <stream> <group> 0|$|<id> ENTRIESREAD,3?"},
      {"XGROUP DESTROY,<stream>,g2|DESTROY,<stream>,<group>|DELCONSUMER,<stream>,g1,<consumer>"},
      {"XREADGROUP GROUP <group> <consumer> COUNT,<count>? BLOCK,1? STREAMS <stream> >"},
      {"XREADGROUP GROUP <group> <consumer> COUNT,3? NOACK? STREAMS <stream> >|>|0|<id>"},
      {"XREADGROUP GROUP <group> <consumer> COUNT,2? STREAMS x1 x2 >|0 >|>|0|$"},
      {"XACK <stream> <group> <id> <id>? <id>?"},
      Since(kRedis88, {"XNACK <stream> <group> SILENT|FAIL" + ids + " RETRYCOUNT,3? FORCE?"}),
      Since(kRedis88, {"XCFGSET <stream> IDMP-DURATION,<count>? IDMP-MAXSIZE,<count>?"}),
      Since(kRedis88, {"XIDMPRECORD", kScenario}),
      {"XPENDING <stream> <group>"},
      Matching(kStreamState, {"XPENDING <stream> <group> IDLE,1000000? -|<bound-id> +|<bound-id> "
                              "<count> <consumer>?"}),
      {"XCLAIM <stream> <group> <consumer>" + idle +
       " <id> <id>? <id>? IDLE,5000000|TIME,1? RETRYCOUNT,7? JUSTID? LASTID,<id>?"},
      {"XCLAIM <stream> <group> <consumer> 0 <id> FORCE JUSTID?"},
      {"XAUTOCLAIM <stream> <group> <consumer>" + idle + " 0|-|<id> COUNT,<count>? JUSTID?"},
      Matching(kStreamState, {"XINFO STREAM <stream> FULL|FULL,COUNT,2?"}),
      Matching(kStreamState, {"XINFO GROUPS <stream>"}),
      // Redis 7.0 creates a consumer only when it gets an entry.
      Since(kRedis72, {"XGROUP CREATECONSUMER <stream> <group> <consumer>"}),
      Since(kRedis72, Matching(kStreamState, {"XINFO CONSUMERS <stream> <group>"})),
  };
  family.rights = {
      {"XADD <w> * f 1"},
      {"XLEN <r>"},
      {"XRANGE <r> - +"},
      {"XREVRANGE <r> + -"},
      {"XDEL <w> 1"},
      {"XDELEX <w> IDS 1 1"},
      {"XACKDEL <w> g IDS 1 1"},
      {"XTRIM <w> MAXLEN 0"},
      {"XSETID <w> 1"},
      {"XREAD COUNT 1 STREAMS <r> <r> 0 0"},
      {"XREAD BLOCK 1 STREAMS <r> $"},
      {"XREADGROUP GROUP g c STREAMS <w> <w> > >"},
      {"XREADGROUP GROUP STREAMS STREAMS STREAMS <w> >"},
      {"XGROUP CREATE <w> g 0"},
      {"XGROUP SETID <w> g 0"},
      {"XGROUP DESTROY <w> g"},
      {"XGROUP CREATECONSUMER <w> g c"},
      {"XGROUP DELCONSUMER <w> g c"},
      {"XGROUP HELP"},
      {"XACK <w> g 1"},
      {"XNACK <w> g FAIL IDS 1 1"},
      {"XCFGSET <w> IDMP-MAXSIZE 1"},
      {"XIDMPRECORD <w> p i 1"},
      {"XREADGROUP GROUP g c CLAIM 1 STREAMS <w> >"},
      {"XPENDING <r> g"},
      {"XCLAIM <w> g c 0 1"},
      {"XAUTOCLAIM <w> g c 0 0"},
      {"XINFO STREAM <r>"},
      {"XINFO GROUPS <r>"},
      {"XINFO CONSUMERS <r> g"},
      {"XINFO HELP"},
  };
  family.type = {.name = "stream",
                 .key = "x1",
                 .length = {"XLEN KEY"},
                 .contents = Matching(kStreamState, {"XINFO STREAM KEY FULL COUNT 0"}),
                 .growth = {"XADD KEY <new-id> a 1"},
                 .growth_commands = 350,
                 .waits = {{"XREAD BLOCK 0 STREAMS KEY 0"},
                           {"XREADGROUP GROUP g1 <consumer> BLOCK 0 NOACK? STREAMS KEY >"}},
                 .wait_setup = {"XGROUP CREATE KEY g1 $ MKSTREAM"},
                 .wake = {"XADD KEY 1-1 <fields>"}};
  return family;
}

std::vector<Row> ReliableQueueRows() {
  std::string id = " 9000000000000-0";
  for (int i = 1; i < 12; ++i) id += "|9000000000000-" + std::to_string(i);
  std::vector<Row> rows = {
      {"XADD KEY IDMP p|q a|b|c|d MAXLEN,10? * f <member>"},
      {"XADD KEY NOMKSTREAM? IDMPAUTO p|q * a,1|a,1,b,2|b,2,a,1|a,1,a,1|a1,b"},
      {"XIDMPRECORD KEY p|r a|e" + id},
      {"XCFGSET KEY IDMP-MAXSIZE 3|3|3|3|2 IDMP-DURATION,100?"},
      {"XREADGROUP GROUP g <consumer> CLAIM 0|1000000 COUNT,1|COUNT,3? NOACK? STREAMS KEY >"},
      {"XREADGROUP GROUP g <consumer> CLAIM,1000000? COUNT,2? BLOCK,1? STREAMS KEY >|>|0"},
      {"XNACK KEY g SILENT|FAIL|FATAL FORCE? IDS 3" + id + id + id},
      {"XNACK KEY g SILENT|FAIL|FATAL IDS 1" + id + " RETRYCOUNT,5?"},
      {"XCLAIM KEY g <consumer> 0|1000000" + id + id + " TIME,1|TIME,2? FORCE? JUSTID?"},
      {"XAUTOCLAIM KEY g <consumer> 1000000 0 COUNT 1"},
      {"XACK,KEY,g|XACK,KEY,g|XDEL,KEY|XDELEX,KEY,DELREF,IDS,1|XDELEX,KEY,ACKED,IDS,1" + id},
      {"XGROUP DELCONSUMER KEY g <consumer>"},
      {"XPENDING KEY g -,+,20|IDLE,1000000,-,+,20?"},
      {"XINFO STREAM KEY FULL?"},
  };
  for (Row& row : rows) row.match = Match::kQueueState;
  return rows;
}

}  // namespace beachdb::server_model
