// The rows of the commands for bitmaps and HyperLogLogs, and of LCS.
#include "tests/server/model/rows.h"

namespace beachdb::server_model {

Family BitFamily() {
  const std::string operation =
      " GET,<bit-type>,<bit-offset>|SET,<bit-type>,<bit-offset>,<integer>|"
      "INCRBY,<bit-type>,<bit-offset>,<integer>|INCRBY,<bit-type>,<bit-offset>,<rank>";
  const std::string overflow = " OVERFLOW,WRAP|OVERFLOW,SAT|OVERFLOW,FAIL?";
  Family family;
  family.rows = {
      {"BITOP AND|OR|XOR <key> <key> <key>? <key>?"},
      {"BITOP NOT|NOT|other <key> <key> <key>?"},
      {"BITPOS <key> 0|1 <index>|<index>,<index>|<index>,<index>,BIT|<index>,<index>,BYTE?"},
      {"BITFIELD <key>" + overflow + operation},
      {"BITFIELD <key>" + operation + overflow + operation + operation + "?"},
      {"BITFIELD_RO <key> GET <bit-type> <bit-offset> GET,u8,0|SET,u8,0,1?"},
      // One side is short, because the time of LCS is the product of both lengths.
      {"MSET t1 <text> t2 <text>"},
      {"LCS t1 t2|t2|<key> LEN|IDX|IDX,LEN? MINMATCHLEN,2? WITHMATCHLEN?"},
      // The bytes of a HyperLogLog may differ from Redis's, so no other row uses p1 and p2.
      {"PFADD p1|p2 <member>|<members>|<members>?"},
      {"PFCOUNT p1|p2 p1|p2|<key>?"},
      {"PFMERGE p1|p2 p1|p2? p2|<key>?"},
      {"DEL p1|p2"},
  };
  family.rights = {
      {"BITOP AND <w> w:key <r>"},
      {"BITOP NOT <w> <r>"},
      {"BITPOS <r> 1"},
      {"BITFIELD <w> SET u8 0 1"},
      {"BITFIELD_RO <r> GET u8 0"},
      {"LCS <r> <r>"},
      {"PFADD <w> a"},
      {"PFCOUNT <r> <r>"},
      {"PFMERGE <w> <r>"},
  };
  return family;
}

}  // namespace beachdb::server_model
