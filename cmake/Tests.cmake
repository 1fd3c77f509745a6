# Defines the tests. Each test case is a separate ctest entry, so that ctest can run them in
# parallel and name the one that fails. Every test must therefore use its own directory.
#
#   src/<layer>/*_test.cc   become <layer>_test, which links that layer and the simulation
#   src/<layer>/*_test.c    each becomes a C99 program that runs in an empty directory
#   tests/<dir>/*.cc        become tests_<dir>, which may use all layers
#   tests/support/*.cc      are shared helpers, included as "tests/support/<file>.h"
#   tests/<dir>/*_test.sh   run directly, with the programs in $BEACHDB_BIN_DIR and the build in
#                           $BEACHDB_BUILD_DIR; they print `skipped: REASON` to be skipped
#   examples/*.cc, *.c      are compiled against only the public headers, and then run
#   other examples          use the shared library from other languages (ForeignExamples.cmake)
#   fuzz/*_fuzz.cc          replay fuzz/corpus/<name>/; the preset fuzz builds them with libFuzzer
include(GoogleTest)
find_package(GTest REQUIRED)

set(BEACHDB_TEST_TIMEOUT_S 600)
# Limit ASan's quarantine of freed memory to 32 MiB instead of 256 MiB. Every newly touched page
# causes a page fault, and these faults took up to a tenth of the test time.
set(BEACHDB_TEST_ENVIRONMENT
    "ASAN_OPTIONS=detect_stack_use_after_return=1:strict_string_checks=1:quarantine_size_mb=32"
    "UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1"
    "TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1")

# These suites repeat the same calls many thousands of times, and ASan's stack-use-after-return
# detection would take a third of their time. It is disabled for them, because other suites cover
# the same calls with it enabled.
set(BEACHDB_ENUMERATING_SUITES
    "^(cluster|concurrency|crash|damage|errors|failpoints|metamorphic|model|mutation|power_cut|scale)$")

# Unoptimised tests share one precompiled header. A test that forgets to include one of its headers
# therefore still compiles, except in the preset dev.
set(BEACHDB_TESTS_SHARE_HEADERS OFF)
if(BEACHDB_SANITIZE AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(BEACHDB_TESTS_SHARE_HEADERS ON)
  file(CONFIGURE OUTPUT "${PROJECT_BINARY_DIR}/test_headers.cc" CONTENT "")
  add_executable(beachdb_test_headers EXCLUDE_FROM_ALL "${PROJECT_BINARY_DIR}/test_headers.cc")
  target_link_libraries(beachdb_test_headers PRIVATE GTest::gtest_main)
  target_precompile_headers(beachdb_test_headers PRIVATE <filesystem> <fstream> <thread>
                            <fmt/format.h> <gmock/gmock.h> <gtest/gtest.h>)
  beachdb_compile_fast(beachdb_test_headers)
  beachdb_without_pointer_checks(beachdb_test_headers)
endif()

function(beachdb_compile_test_fast target)
  beachdb_compile_fast(${target})
  if(BEACHDB_TESTS_SHARE_HEADERS)
    target_precompile_headers(${target} REUSE_FROM beachdb_test_headers)
  endif()
endfunction()

function(beachdb_test name label)
  add_executable(${name} ${ARGN})
  beachdb_compile_together(${name})
  beachdb_without_pointer_checks(${name})
  set(environment ${BEACHDB_TEST_ENVIRONMENT})
  if(label MATCHES "${BEACHDB_ENUMERATING_SUITES}")
    string(REPLACE "after_return=1" "after_return=0" environment "${environment}")
  endif()
  target_include_directories(${name} PRIVATE "${PROJECT_SOURCE_DIR}")
  target_link_libraries(${name} PRIVATE GTest::gmock GTest::gtest_main)
  # Tell the tests where the sources and programs are, so that they need no hard-coded paths.
  target_compile_definitions(${name} PRIVATE
    BEACHDB_SOURCE_DIR="${PROJECT_SOURCE_DIR}" BEACHDB_BIN_DIR="${BEACHDB_BIN_DIR}")
  gtest_discover_tests(${name} TEST_PREFIX "${label}/" DISCOVERY_MODE PRE_TEST
    DISCOVERY_TIMEOUT 120
    PROPERTIES LABELS "${label}" TIMEOUT ${BEACHDB_TEST_TIMEOUT_S})
  # gtest_discover_tests flattens a list in PROPERTIES, so ctest sets the environment afterwards.
  set(script "${PROJECT_BINARY_DIR}/${name}_environment.cmake")
  file(CONFIGURE OUTPUT "${script}" @ONLY CONTENT [[
if(@name@_TESTS)
  set_tests_properties(${@name@_TESTS} PROPERTIES ENVIRONMENT "@environment@")
endif()
]])
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES "${script}")
endfunction()

# Adds the test `name`, which runs `program` in its own empty directory.
function(beachdb_program_test name label program)
  add_test(NAME ${name}
    COMMAND ${CMAKE_COMMAND} -D PROGRAM=$<TARGET_FILE:${program}>
            -D DIRECTORY=${PROJECT_BINARY_DIR}/run/${name}
            -P ${PROJECT_SOURCE_DIR}/cmake/RunInEmptyDirectory.cmake)
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 60
                       ENVIRONMENT "${BEACHDB_TEST_ENVIRONMENT}")
endfunction()

file(GLOB support_sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/tests/support/*.cc")
if(support_sources)
  add_library(beachdb_test_support STATIC ${support_sources})
  beachdb_compile_together(beachdb_test_support)
  beachdb_without_pointer_checks(beachdb_test_support)
  target_include_directories(beachdb_test_support PUBLIC "${PROJECT_SOURCE_DIR}")
  target_link_libraries(beachdb_test_support PUBLIC beachdb_backup beachdb_sim GTest::gtest)
endif()

# With the thread sanitizer, skip the tests that cannot have data races. They run one thread at a
# time, in the simulation, or in separate processes.
set(tested_layers ${BEACHDB_LAYERS})
if(BEACHDB_SANITIZE STREQUAL "thread")
  list(REMOVE_ITEM tested_layers format kv record manifest compaction text stream protocol rdb
       consensus tools)
  # These layers start no threads, so a test that does not mention threads is single-threaded.
  foreach(layer base memtable wal sstable)
    foreach(source IN LISTS BEACHDB_UNIT_TESTS_${layer})
      file(STRINGS "${source}" threads REGEX "[Tt]hread|async")
      if(source MATCHES "_test\\.cc$" AND NOT threads)
        list(REMOVE_ITEM BEACHDB_UNIT_TESTS_${layer} "${source}")
      endif()
    endforeach()
  endforeach()
endif()
foreach(layer IN LISTS tested_layers)
  if(BEACHDB_UNIT_TESTS_${layer})
    beachdb_test(${layer}_test ${layer} ${BEACHDB_UNIT_TESTS_${layer}})
    target_link_libraries(${layer}_test PRIVATE beachdb_${layer} beachdb_sim)
    beachdb_compile_test_fast(${layer}_test)
  endif()
endforeach()

file(GLOB c_tests CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/src/*/*_test.c")
foreach(source IN LISTS c_tests)
  cmake_path(GET source PARENT_PATH folder)
  cmake_path(GET folder FILENAME layer)
  cmake_path(GET source STEM name)
  add_executable(${layer}_${name} "${source}")
  target_link_libraries(${layer}_${name} PRIVATE beachdb_${layer})
  beachdb_program_test(${layer}/${name} ${layer} ${layer}_${name})
endforeach()

file(GLOB test_folders CONFIGURE_DEPENDS LIST_DIRECTORIES true "${PROJECT_SOURCE_DIR}/tests/*")
list(FILTER test_folders EXCLUDE REGEX "/support$")
if(BEACHDB_SANITIZE STREQUAL "thread")
  list(FILTER test_folders INCLUDE REGEX "/(concurrency|limits|metamorphic)$")
endif()
foreach(folder IN LISTS test_folders)
  get_filename_component(name "${folder}" NAME)
  file(GLOB sources CONFIGURE_DEPENDS "${folder}/*.cc")
  # Skip some files with the thread sanitizer, because the history tests take the same locks in the
  # same order.
  if(BEACHDB_SANITIZE STREQUAL "thread")
    list(FILTER sources EXCLUDE REGEX "/(beside_a_writer|last_room|standstill|shrinker)_test\\.cc$")
  endif()
  if(sources)
    beachdb_test(tests_${name} ${name} ${sources})
    if(name MATCHES "^(concurrency|limits|metamorphic)$")
      target_link_libraries(tests_${name} PRIVATE beachdb_engine beachdb_sim)
    elseif(name STREQUAL "server")
      target_link_libraries(tests_server_simulated PRIVATE beachdb_daemon beachdb_client)
      add_dependencies(tests_server_simulated beachd)
    elseif(name MATCHES "^(cluster|server_model)$")
      target_link_libraries(tests_${name} PRIVATE beachdb_daemon beachdb_client)
    else()
      target_link_libraries(tests_${name} PRIVATE beachdb_tools)
    endif()
    if(name MATCHES "^(c_api|cluster|crash|docs|failpoints|golden|kaitai|layering|real_disk|server|server_model|tools|world)$")
      beachdb_compile_test_fast(tests_${name})
    endif()
    if(name MATCHES "^(docs|golden|kaitai|tools)$")
      add_dependencies(tests_${name} ${BEACHDB_TOOL_PROGRAMS})  # the tests run these programs
      if(name MATCHES "^(golden|kaitai)$")
        target_sources(tests_${name} PRIVATE "${PROJECT_SOURCE_DIR}/tests/tools/cli/program.cc")
      endif()
    elseif(name STREQUAL "crash")
      add_dependencies(tests_engine_crash crash)  # the tests run this program
    elseif(name STREQUAL "server_model")
      target_sources(tests_server_model PRIVATE "${PROJECT_SOURCE_DIR}/tests/cluster/simulated/sim_cluster.cc")
    endif()
    if(TARGET beachdb_test_support)
      target_link_libraries(tests_${name} PRIVATE beachdb_test_support)
    endif()
  endif()
endforeach()

if(TARGET tests_cluster_simulated)
  target_sources(tests_cluster_simulated PRIVATE "${PROJECT_SOURCE_DIR}/tests/engine/concurrency/linearizability.cc")
endif()

if(TARGET tests_engine_metamorphic)
  if(TARGET beachdb_pkg_leveldb)
    target_link_libraries(tests_engine_metamorphic PRIVATE beachdb_pkg_leveldb)
    target_compile_definitions(tests_engine_metamorphic PRIVATE BEACHDB_PEER_LEVELDB=1)
  else()
    target_compile_definitions(tests_engine_metamorphic PRIVATE BEACHDB_PEER_LEVELDB=0)
  endif()
endif()

if(BEACHDB_SANITIZE STREQUAL "thread")
  return()
endif()

file(GLOB scripts CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/tests/*/*_test.sh")
foreach(script IN LISTS scripts)
  get_filename_component(name "${script}" NAME_WE)
  add_test(NAME scripts/${name} COMMAND "${script}")
  # Some scripts take minutes. The cost makes them start first, so that no processor idles at the end.
  set_tests_properties(scripts/${name} PROPERTIES LABELS scripts TIMEOUT ${BEACHDB_TEST_TIMEOUT_S} COST 100
    ENVIRONMENT "BEACHDB_BIN_DIR=${BEACHDB_BIN_DIR};BEACHDB_BUILD_DIR=${PROJECT_BINARY_DIR};ASAN_OPTIONS=quarantine_size_mb=32"
    SKIP_REGULAR_EXPRESSION "^skipped: ")
endforeach()

if(TARGET beachdb_bench)
  file(GLOB bench_tests CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/bench/*_test.cc")
  if(bench_tests)
    beachdb_test(bench_test bench ${bench_tests})
    target_link_libraries(bench_test PRIVATE beachdb_bench)
    beachdb_compile_test_fast(bench_test)
    add_dependencies(bench_test bench)  # one of the tests runs this program
  endif()
endif()

file(GLOB examples CONFIGURE_DEPENDS
     "${PROJECT_SOURCE_DIR}/examples/*.cc" "${PROJECT_SOURCE_DIR}/examples/*.c")
foreach(source IN LISTS examples)
  cmake_path(GET source FILENAME file)
  string(REPLACE "." "_" target "example_${file}")
  add_executable(${target} "${source}")
  target_link_libraries(${target} PRIVATE beachdb::beachdb)
  beachdb_compile_fast(${target})
  beachdb_without_pointer_checks(${target})
  beachdb_program_test(examples/${file} examples ${target})
endforeach()
# This example needs a server, so tests/server/processes/clients_test.sh runs it.
add_executable(client_example "${PROJECT_SOURCE_DIR}/examples/client/client.cc")
target_link_libraries(client_example PRIVATE beachdb_client)
beachdb_compile_fast(client_example)
if(TARGET beachdb_shared)
  include(ForeignExamples)
endif()

file(GLOB fuzz_sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/fuzz/*_fuzz.cc")
add_custom_target(fuzzers)  # builds all fuzz targets
if(NOT BEACHDB_LIBFUZZER)
  add_library(beachdb_fuzz_replay OBJECT "${PROJECT_SOURCE_DIR}/fuzz/replay_main.cc")
endif()
foreach(source IN LISTS fuzz_sources)
  get_filename_component(target "${source}" NAME_WE)
  string(REGEX REPLACE "_fuzz$" "" name "${target}")
  add_executable(${target} "${source}")
  add_dependencies(fuzzers ${target})
  target_include_directories(${target} PRIVATE "${PROJECT_SOURCE_DIR}")
  if(name STREQUAL "api")
    foreach(part IN ITEMS comparison follower operation outside_tables reads runner setup)
      target_sources(${target} PRIVATE "${PROJECT_SOURCE_DIR}/tests/engine/metamorphic/${part}.cc")
    endforeach()
    beachdb_compile_together(${target})
  endif()
  if(name MATCHES "^(api|database)$")
    target_link_libraries(${target} PRIVATE beachdb_engine beachdb_sim)
  elseif(name MATCHES "^(frame|resp)$")
    target_link_libraries(${target} PRIVATE beachdb_protocol)
  elseif(name STREQUAL "rdb")
    target_link_libraries(${target} PRIVATE beachdb_rdb)
  elseif(name STREQUAL "message_pack")
    target_link_libraries(${target} PRIVATE beachdb_scripts)
  elseif(name STREQUAL "peer_message")
    target_link_libraries(${target} PRIVATE beachdb_replication)
  elseif(name STREQUAL "peer")
    target_link_libraries(${target} PRIVATE beachdb_peers)
  else()
    target_link_libraries(${target} PRIVATE beachdb_tools)
  endif()
  if(BEACHDB_LIBFUZZER)
    target_link_options(${target} PRIVATE -fsanitize=fuzzer)
    set(replay -runs=0)
  else()
    target_link_libraries(${target} PRIVATE beachdb_fuzz_replay)
    beachdb_compile_fast(${target})
    beachdb_without_pointer_checks(${target})
    set(replay "")
  endif()
  add_test(NAME fuzz/${name}
           COMMAND ${target} ${replay} "${PROJECT_SOURCE_DIR}/fuzz/corpus/${name}")
  set_tests_properties(fuzz/${name} PROPERTIES LABELS fuzz TIMEOUT ${BEACHDB_TEST_TIMEOUT_S}
                       ENVIRONMENT "${BEACHDB_TEST_ENVIRONMENT}")
endforeach()
