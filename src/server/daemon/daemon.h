// The program beachd: a server in the real world, from its options to its exit code.
#pragma once

namespace beachdb::server {

int RunBeachd(int argc, char** argv);

}  // namespace beachdb::server
