// Implements `crash worker`. In the role "write", it runs a workload until it is killed. In the
// role "check", it reports the contents of the database. It reads JSON lines from standard input
// and prints events as JSON lines, each with one write(2).
//
//   input    {"role":"write","directory":..,"settings":{..},"threads":n,"close":true}
//            {"role":"check","directory":..,"original":..,"settings":{..}}
//            write: one line per operation (workload.h); check: {"key":base64} per lookup
//            {"go":true}
//   events   {"event":"open_failed","message":..,"hits":{..}}   the worker then exits
//            {"event":"ready"}
//            write: {"event":"start","op":n}, then {"event":"ack","op":n} or
//                   {"event":"fail","op":n,"message":..}
//                   {"event":"done","hits":{..}}                  all operations have finished
//                   {"event":"closed"} or {"event":"close_failed","message":..}
//            check: {"event":"entry","key":..,"value":..}         one per record, in key order
//                   {"event":"problem","message":..}              one per problem
//                   {"event":"checked"}
//
// If "close" is false, a worker in the role "write" leaves the database open and waits to be
// killed. A thread stops after kUncertainMax failed writes.
#pragma once

namespace beachdb::tools::crash {

// Runs the worker and returns the exit code of the process.
int RunWorker();

}  // namespace beachdb::tools::crash
