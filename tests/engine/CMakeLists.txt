# Defines the suites of the storage engine. cmake/Tests.cmake explains the arguments.
set(checker "${CMAKE_CURRENT_SOURCE_DIR}/concurrency/linearizability.cc")
beachdb_test_library(linearizability ${checker})
target_link_libraries(beachdb_linearizability PUBLIC beachdb_base)

beachdb_suite(concurrency LINKS engine linearizability WITHOUT ${checker} TIERS release asan tsan)
beachdb_suite(crash LINKS crash_harness NEEDS crash)
beachdb_suite(damage LINKS tools)
beachdb_suite(direct_reads LINKS engine)
beachdb_suite(errors LINKS engine)
beachdb_suite(failpoints LINKS engine)
beachdb_suite(history_cost LINKS engine)
beachdb_suite(limits LINKS engine TIERS release asan tsan)
beachdb_suite(metamorphic LINKS engine TIERS release asan tsan)
beachdb_suite(model LINKS engine)
beachdb_suite(os LINKS tools)
beachdb_suite(power_cut LINKS engine)
beachdb_suite(real_disk LINKS engine)
beachdb_suite(scale LINKS engine)
beachdb_suite(skipped_syncs LINKS engine)

# See history_cost/work.h. _Znwm is operator new.
target_link_options(tests_engine_history_cost PRIVATE LINKER:--wrap=memcmp,--wrap=_Znwm)

if(TARGET beachdb_pkg_leveldb)
  target_link_libraries(tests_engine_metamorphic PRIVATE beachdb_pkg_leveldb)
endif()
target_compile_definitions(tests_engine_metamorphic PRIVATE
                           BEACHDB_PEER_LEVELDB=$<TARGET_EXISTS:beachdb_pkg_leveldb>)
