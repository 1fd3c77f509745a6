// Lists the most expensive use of each command for collections; see work_budget_test.cc.
//
// The keys h, l, s, z and x hold a hash, list, set, sorted set and stream with kLargeElements
// elements of 1 KiB each, so that a command that reads all of them is long work. All scores but the
// last are 0. The group g has read the whole stream, and the group new has read nothing. <first>
// and <last> stand for elements. The key j holds a JSON array of the same elements.
#pragma once

namespace beachdb::server_test::work_budget_test {

inline constexpr int kLargeElements = 1200;

inline constexpr const char* kLongCollectionRows =
    // Hashes.
    "HGETALL h|HKEYS h|HVALS h|HSCAN h 0 COUNT 99999 MATCH x|HRANDFIELD h 99999|"
    "HRANDFIELD h -99999999999|HSET h f <big>|HMSET h f <big>|HSETNX h f <big>|HGET wide big|"
    "HMGET wide big|HSTRLEN wide big|HINCRBY wide big 1|HINCRBYFLOAT wide big 1|"
    "HGETDEL wide FIELDS 1 big|HGETEX wide FIELDS 1 big|HSETEX h EX 9 FIELDS 1 f <big>|"
    // Lists.
    "LRANGE l 0 -1|LPOS l none|LREM l 0 none|LINSERT l BEFORE none v|LPOP l 99999|RPOP l 99999|"
    "LMPOP 1 l LEFT COUNT 99999|BLMPOP 0 1 l LEFT COUNT 99999|LPUSH l <big>|RPUSH l <big>|"
    "LPUSHX l <big>|RPUSHX l <big>|LSET l 600 <big>|"
    // Sets.
    "SMEMBERS s|SSCAN s 0 COUNT 99999 MATCH x|SPOP s 1199|SRANDMEMBER s 99999|"
    "SRANDMEMBER s -99999999999|SUNION s none|SINTER s s|SDIFF s none|SUNIONSTORE a s|"
    "SINTERSTORE a s s|SDIFFSTORE a s none|SINTERCARD 2 s s|"
    // Sorted sets.
    "ZRANGE z 0 -1|ZREVRANGE z 0 -1|ZRANGEBYSCORE z 0 0|ZREVRANGEBYSCORE z 0 0|ZRANGEBYLEX z - +|"
    "ZREVRANGEBYLEX z + -|ZRANGESTORE a z 0 -1|ZREMRANGEBYRANK z 1 -1|ZREMRANGEBYLEX z (<first> +|"
    "ZREMRANGEBYSCORE z 0 0|ZPOPMIN z 1199|ZPOPMAX z 1199|ZMPOP 1 z MIN COUNT 1199|"
    "BZMPOP 0 1 z MAX COUNT 1199|ZRANDMEMBER z 99999|ZRANDMEMBER z -99999999999|"
    "ZSCAN z 0 COUNT 99999 MATCH x|ZUNION 2 z s|ZINTER 2 z s|ZDIFF 2 z s|ZINTERCARD 2 z s|"
    "ZUNIONSTORE a 2 z s|ZINTERSTORE a 2 z s|ZDIFFSTORE a 2 z s|"
    // Geo. The score 0 is the south-western corner of the map.
    "GEOSEARCH z FROMMEMBER <first> BYRADIUS 1 m|GEOSEARCHSTORE a z FROMMEMBER <first> BYBOX 1 1 m|"
    "GEORADIUS z -180 -85 9 km|GEORADIUS_RO z -180 -85 9 km COUNT 1|"
    "GEORADIUSBYMEMBER z <first> 1 m STORE a|GEORADIUSBYMEMBER_RO z <first> 1 m|"
    // Streams.
    "XRANGE x - +|XREVRANGE x + -|XREAD STREAMS x 0|XREADGROUP GROUP new c STREAMS x >|"
    "XREADGROUP GROUP g c STREAMS x 0|XADD x * f <big>|XAUTOCLAIM x g other 0 0 COUNT 99999|"
    "XINFO STREAM x FULL COUNT 0|XREADGROUP GROUP g c CLAIM 0 STREAMS x >|"
    // JSON documents.
    "JSON.SET j $[0] 1|JSON.MSET j $[0] 1|JSON.MERGE j $[0] 1|JSON.GET j|JSON.MGET j $[0]|"
    "JSON.DEL j $[0]|JSON.FORGET j $[0]|JSON.CLEAR j|JSON.TYPE j $.*|JSON.TOGGLE j $.*|"
    "JSON.NUMINCRBY j $.* 1|JSON.NUMMULTBY j $.* 1|JSON.NUMPOWBY j $.* 1|JSON.STRLEN j $.*|"
    "JSON.STRAPPEND j $.* \"s\"|JSON.ARRLEN j|JSON.ARRINDEX j $ 1|JSON.ARRAPPEND j $ 1|"
    "JSON.ARRINSERT j $ 0 1|JSON.ARRPOP j|JSON.ARRTRIM j $ 0 1|JSON.OBJKEYS j $.*|"
    "JSON.OBJLEN j $.*|JSON.RESP j|JSON.DEBUG MEMORY j $.*|"
    // Bloom filters.
    "BF.ADD a <big>|BF.MADD a <big>|BF.INSERT a ITEMS <big>|BF.EXISTS a <big>|BF.MEXISTS a <big>|"
    "BF.LOADCHUNK a 1 <big>|"
    // Any type.
    "DUMP h|DUMP l|DUMP s|DUMP z|DUMP x|COPY h a|SORT l ALPHA|SORT_RO s ALPHA LIMIT 0 1|"
    "EVAL return(#redis.call('LRANGE','l',0,-1)) 0|EVAL_RO return(#redis.call('SMEMBERS','s')) 0|"
    "EVAL return(#string.rep('a',3000000)) 0";

// The cost of these commands does not grow with the collection, or only with its logarithm.
inline constexpr const char* kConstantCollectionRows =
    // Hashes.
    "HSET h f v|HGET h <last>|HDEL h <last>|HEXISTS h <last>|HLEN h|HRANDFIELD h|HSCAN h 0|"
    "HEXPIRE h 9 FIELDS 1 <last>|HPEXPIRE h 9 FIELDS 1 <last>|HEXPIREAT h 9 FIELDS 1 <last>|"
    "HPEXPIREAT h 9 FIELDS 1 <last>|HTTL h FIELDS 1 <last>|HPTTL h FIELDS 1 <last>|"
    "HEXPIRETIME h FIELDS 1 <last>|HPEXPIRETIME h FIELDS 1 <last>|HPERSIST h FIELDS 1 <last>|"
    // Lists.
    "LPUSH l v|LPOP l|RPOP l|LLEN l|LINDEX l 600|LRANGE l 600 610|LTRIM l 1 -2|LTRIM l 0 0|"
    "LMOVE l a LEFT RIGHT|RPOPLPUSH l l|BLPOP l 0|BRPOP l 0|BLMOVE l a LEFT LEFT 0|BRPOPLPUSH l a "
    "0|"
    // Sets.
    "SADD s v|SREM s <last>|SISMEMBER s <last>|SMISMEMBER s <first> none|SCARD s|SMOVE s a <last>|"
    "SPOP s|SRANDMEMBER s|SINTER s small|SDIFF small s|SINTERCARD 2 s s LIMIT 1|"
    // Sorted sets.
    "ZADD z 1 <first>|ZINCRBY z 1 <first>|ZREM z <last>|ZCARD z|ZSCORE z <last>|ZMSCORE z <last>|"
    "ZRANK z <last>|ZREVRANK z <first>|ZCOUNT z 0 0|ZLEXCOUNT z (<first> (<last>|ZRANGE z 1100 "
    "1101|"
    "ZPOPMIN z|BZPOPMIN z 0|BZPOPMAX z 0|ZRANDMEMBER z|ZINTER 2 z small|"
    // Geo. The last search is in the same block of the grid as all members, but seeks past them.
    "GEOADD z 1 1 <first>|GEODIST z <first> <last>|GEOHASH z <last>|GEOPOS z <last>|"
    "GEORADIUS_RO z -180 -85 9 km COUNT 1 ANY|GEORADIUS_RO z -100 -20 2000 km|"
    // Streams.
    "XADD x * f v|XLEN x|XRANGE x 1100 + COUNT 1|XDEL x 600-0|XTRIM x MAXLEN 1190|XSETID x 9999|"
    "XACK x g 600-0|XCLAIM x g other 0 600-0|XGROUP CREATE x other 0|XINFO STREAM x|XPENDING x g|"
    "XDELEX x DELREF IDS 1 600-0|XACKDEL x g ACKED IDS 1 600-0|XNACK x g FAIL IDS 1 600-0|"
    "XADD x IDMP p i * f v|XCFGSET x IDMP-MAXSIZE 5|XIDMPRECORD x p i 600-0|"
    // JSON documents.
    "JSON.SET j $ 1|JSON.DEL j|"
    // Bloom filters.
    "BF.RESERVE a 1e-20 1073741824|BF.CARD a|BF.INFO a|BF.DEBUG a|BF.SCANDUMP a 1|"
    // Any type.
    "DEL h l s z x|RENAME z a|MOVE l 1|EXPIRE s 100|SET h v|MEMORY USAGE z|BEACH.SWEEP BODIES 0|"
    "EVALSHA 0000000000000000000000000000000000000000 0|"
    "EVALSHA_RO 0000000000000000000000000000000000000000 0|SCRIPT EXISTS a|FCALL f 0|FCALL_RO f 0";

}  // namespace beachdb::server_test::work_budget_test
