// The commands that another client sends between a WATCH and its EXEC, and the keys that they
// change. The tests of a standalone server and of a cluster share this table.
#pragma once

#include <string_view>

namespace beachdb {

struct Interference {
  const char* commands;
  std::string_view changed;  // the keys that it changes, among a, m, t and z in database 0
};

// Before each of these, a and t have values, t has a TTL, and m and z are absent.
inline constexpr Interference kInterferences[] = {{"SET a 1", "a"},
                                                  {"SET m 1", "m"},
                                                  {"SET a 2 NX", ""},
                                                  {"SET m 2 XX", ""},
                                                  {"SET a 2 IFEQ 7", ""},
                                                  {"MSET a 1 z 1", "az"},
                                                  {"MSETNX m 1 a 1", ""},
                                                  {"INCR a", "a"},
                                                  {"INCRBY a x", ""},
                                                  {"APPEND z 1", "z"},
                                                  {"SETRANGE a 0 ''", ""},
                                                  {"SETBIT a 0 1", "a"},
                                                  {"DEL a m", "a"},
                                                  {"GETDEL t", "t"},
                                                  {"GETEX a", ""},
                                                  {"GETEX t PERSIST", "t"},
                                                  {"PERSIST a", ""},
                                                  {"PERSIST t", "t"},
                                                  {"EXPIRE a 999", "a"},
                                                  {"EXPIRE a 0", "a"},
                                                  {"EXPIRE m 9", ""},
                                                  {"RENAME a m", "am"},
                                                  {"RENAMENX a t", ""},
                                                  {"COPY a z", "z"},
                                                  {"COPY a m DB 1", ""},
                                                  {"MOVE a 1", "a"},
                                                  {"FLUSHDB", "at"},
                                                  {"FLUSHALL", "at"},
                                                  {"BEACH.DELRANGE a t", "a"},
                                                  {"BEACH.DELRANGE b u", "t"},
                                                  {"SET ab 1", ""},
                                                  {"PUBLISH a 1", ""},
                                                  {"MULTI\nSET m 1\nDEL m\nEXEC", "m"},
                                                  {"MULTI\nSET a 2\nDISCARD", ""},
                                                  {"MULTI\nSELECT 1\nSET a 2\nFLUSHDB\nEXEC", ""}};

}  // namespace beachdb
