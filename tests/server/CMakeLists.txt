# Defines the suites of the standalone server. cmake/Tests.cmake explains the arguments.
beachdb_suite(inspector NEEDS beachd beach)
beachdb_suite(migration NEEDS beachd beach)
beachdb_suite(model LINKS daemon client SOURCES ../cluster/simulated/sim_cluster.cc)
beachdb_suite(monitoring NEEDS beachd beach)
beachdb_suite(processes LINKS daemon NEEDS ${programs} client_example TIERS release asan tsan)
beachdb_suite(simulated LINKS daemon client)

# The work limit of a command counts its time. With a sanitizer, one command of this test reaches
# that limit if other tests share its processor.
if(BEACHDB_SANITIZE)
  set_tests_properties(server/migration/migration_test PROPERTIES RUN_SERIAL ON)
endif()
