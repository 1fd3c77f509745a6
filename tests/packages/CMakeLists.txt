# Defines the suites of what users install. cmake/Tests.cmake explains the arguments.
beachdb_suite(c_api LINKS engine TIERS release)
if(BEACHDB_INSTALL)
  set(libraries beachdb_static beachdb_shared beachdb_client_archive)
  beachdb_suite(install NEEDS ${libraries} said TIERS release)
  beachdb_suite(node NEEDS ${libraries})
  beachdb_suite(python NEEDS ${libraries})
  beachdb_suite(released NEEDS ${libraries} said TIERS release)
endif()
