# Defines the benchmark programs.
include_directories("${PROJECT_SOURCE_DIR}")

# The workload runner has every other engine that is installed. It is a library so that its tests
# can link it.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS engine/*.cc report/*.cc)
set(tests ${sources})
list(FILTER tests INCLUDE REGEX "_test\\.cc$")
list(FILTER sources EXCLUDE REGEX "(_test|/main)\\.cc$")
add_library(beachdb_bench STATIC ${sources})
beachdb_compile_by_folder(beachdb_bench)
# The adapters use the same file-local names, so they cannot share a translation unit.
file(GLOB stores engine/stores/*_store.cc)
set_source_files_properties(${stores} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(beachdb_bench PUBLIC beachdb_tools)

# The report states how the program was built. Include only the options that affect the generated
# code.
string(TOUPPER "${CMAKE_BUILD_TYPE}" build_type)
get_directory_property(build_options COMPILE_OPTIONS)
list(FILTER build_options INCLUDE REGEX "^-(march|mtune|fsanitize)")
list(JOIN build_options " " build_options)
target_compile_definitions(beachdb_bench PRIVATE
  "BEACHDB_BUILD_FLAGS=\"${CMAKE_BUILD_TYPE} ${CMAKE_CXX_FLAGS_${build_type}} ${build_options}, link-time optimisation ${BEACHDB_LTO}, invariants ${BEACHDB_INVARIANTS}\"")
# The report also states where the build of each other engine came from.
set(system_build "the system's build")
if(EXISTS /etc/debian_version)
  set(system_build "Debian's build")
endif()
foreach(peer rocksdb leveldb lmdb)
  string(TOUPPER "BEACHDB_BENCH_${peer}" macro)
  string(TOUPPER "BEACHDB_${peer}_ROOT" root)
  set(build "${system_build}")
  if(${root})
    set(build "not the system's: the build of ${root}")
  endif()
  if(TARGET beachdb_pkg_${peer})
    target_link_libraries(beachdb_bench PRIVATE beachdb_pkg_${peer})
    target_compile_definitions(beachdb_bench PRIVATE ${macro}=1 ${macro}_BUILD="${build}")
  else()
    target_compile_definitions(beachdb_bench PRIVATE ${macro}=0)
  endif()
endforeach()

beachdb_program(bench engine/main.cc)
target_link_libraries(bench PRIVATE beachdb_bench)
set_target_properties(bench PROPERTIES SKIP_BUILD_RPATH ON)

# bench_load is the load generator for servers.
file(GLOB sources CONFIGURE_DEPENDS server/load/*.cc)
beachdb_program(bench_load ${sources})
beachdb_compile_together(bench_load)
target_link_libraries(bench_load PRIVATE beachdb_engine beachdb_net beachdb_protocol beachdb_pkg_cli11)

# `instructions` runs the hot paths that callgrind counts, in a single-threaded simulation.
if(TARGET beachdb_pkg_valgrind AND TARGET beachdb_sim)
  file(GLOB sources CONFIGURE_DEPENDS instructions/*.cc)
  beachdb_program(instructions ${sources})
  beachdb_compile_together(instructions)
  target_link_libraries(instructions PRIVATE beachdb_engine beachdb_sim beachdb_pkg_cli11
                        beachdb_pkg_valgrind)
endif()

if(BEACHDB_TESTS)
  beachdb_google_test(bench_test "bench;release" ${tests})
  target_link_libraries(bench_test PRIVATE beachdb_bench)
  add_dependencies(bench_test bench bench_load)  # The tests of bench and of the manual run these.
endif()
