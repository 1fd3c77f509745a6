# Defines the suites of the cluster. cmake/Tests.cmake explains the arguments.
beachdb_suite(archive LINKS daemon client SOURCES simulated/sim_cluster.cc)
beachdb_suite(clients NEEDS beachd beach TIERS release asan tsan)
beachdb_suite(processes NEEDS beachd beach TIERS release asan tsan)
beachdb_suite(scripts NEEDS ${programs})
beachdb_suite(simulated LINKS daemon client SOURCES ../engine/concurrency/linearizability.cc)
# The sharded suite uses the fixture, the clients, the faults and the oracles of the simulated one.
file(GLOB simulation CONFIGURE_DEPENDS simulated/*.cc)
list(FILTER simulation EXCLUDE REGEX "(_test|auto_cluster)\\.cc$")
beachdb_suite(sharded LINKS daemon client
              SOURCES ${simulation} ../engine/concurrency/linearizability.cc)
