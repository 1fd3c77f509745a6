# Defines the suites of the standalone server. cmake/Tests.cmake explains the arguments.
beachdb_suite(inspector NEEDS beachd beach TIERS extra asan)
beachdb_suite(migration NEEDS beachd beach TIERS extra asan)
beachdb_suite(model LINKS simulated_cluster)
beachdb_suite(monitoring NEEDS beachd beach)
beachdb_suite(processes LINKS daemon NEEDS ${programs} client_example TIERS release asan tsan)
set(sharded ${PROJECT_SOURCE_DIR}/tests/cluster/sharded)
beachdb_suite(search LINKS simulated_cluster
  SOURCES ${sharded}/sharded_cluster.cc ${sharded}/shard_contents.cc ${sharded}/shard_invariants.cc)
beachdb_suite(simulated LINKS daemon client undo)
