# Defines the suites of the cluster. cmake/Tests.cmake explains the arguments.

# The files in simulated/ other than *_test.cc are the fixture, the clients, the faults and the oracles.
file(GLOB simulation CONFIGURE_DEPENDS simulated/*.cc)
list(FILTER simulation EXCLUDE REGEX "_test\\.cc$")
beachdb_test_library(simulated_cluster ${simulation})
target_link_libraries(beachdb_simulated_cluster PUBLIC
  beachdb_daemon beachdb_client beachdb_linearizability beachdb_test_support GTest::gmock)

beachdb_suite(archive LINKS simulated_cluster)
beachdb_suite(clients NEEDS beachd beach TIERS release asan tsan)
beachdb_suite(history LINKS simulated_cluster undo)
beachdb_suite(processes NEEDS beachd beach TIERS extra asan tsan)
beachdb_suite(scripts NEEDS ${programs})
beachdb_suite(simulated LINKS simulated_cluster WITHOUT ${simulation})
beachdb_suite(sharded LINKS simulated_cluster undo)
