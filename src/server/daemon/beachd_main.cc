// beachd: the server of BeachDB. `beachd --help`.
#include "daemon/daemon.h"

int main(int argc, char** argv) { return beachdb::server::RunBeachd(argc, argv); }
