# Defines the programs. Each src/tools/*/<name>_main.cc becomes <name>, and bench/*.cc becomes
# bench.

# Excludes a program that no test runs from sanitizer builds, unless it is requested by name.
function(beachdb_spare_tests program)
  if(BEACHDB_SANITIZE)
    set_target_properties(${program} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

function(beachdb_program name)
  add_executable(${name} ${ARGN})
  beachdb_lint(${name})
  beachdb_compile_fast(${name})
  beachdb_without_pointer_checks(${name})
  target_compile_definitions(${name} PRIVATE BEACHDB_VERSION="${PROJECT_VERSION}")
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${BEACHDB_BIN_DIR}")
endfunction()

file(GLOB mains CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/src/tools/*/*_main.cc")
set(BEACHDB_TOOL_PROGRAMS "")
foreach(main IN LISTS mains)
  get_filename_component(name "${main}" NAME)
  string(REGEX REPLACE "_main\\.cc$" "" name "${name}")
  beachdb_program(${name} "${main}")
  list(APPEND BEACHDB_TOOL_PROGRAMS ${name})
  target_link_libraries(${name} PRIVATE beachdb_tools)
  if(BEACHDB_SANITIZE MATCHES "address")
    target_sources(${name} PRIVATE "${PROJECT_SOURCE_DIR}/tests/support/short_process.c")
  endif()
endforeach()

beachdb_program(beachd "${PROJECT_SOURCE_DIR}/src/server/daemon/beachd_main.cc")
target_link_libraries(beachd PRIVATE beachdb_daemon)

# `make run` shows this example as its first result, because it needs only the engine.
add_executable(recovery_example "${PROJECT_SOURCE_DIR}/examples/recovery.cc")
beachdb_compile_fast(recovery_example)
target_link_libraries(recovery_example PRIVATE beachdb_engine)
set_target_properties(recovery_example PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${BEACHDB_BIN_DIR}")

if(BEACHDB_BENCH)
  # Build the workload runner with every other engine that is installed. It is a library so that its
  # tests (bench/*_test.cc) can link it.
  file(GLOB bench_sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/bench/*.cc")
  list(FILTER bench_sources EXCLUDE REGEX "(_test|/main)\\.cc$")
  if(bench_sources)
    add_library(beachdb_bench STATIC ${bench_sources})
    beachdb_lint(beachdb_bench)
    if(BEACHDB_TESTS OR BEACHDB_TIDY)  # other builds are used for measurements
      beachdb_compile_fast(beachdb_bench)
    endif()
    beachdb_compile_together(beachdb_bench)
    beachdb_without_pointer_checks(beachdb_bench)
    beachdb_parse_alone(beachdb_bench ${bench_sources})
    # The adapters use the same file-local names, so they cannot share a unity build.
    file(GLOB stores "${PROJECT_SOURCE_DIR}/bench/*_store.cc")
    set_source_files_properties(${stores} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
    target_include_directories(beachdb_bench PUBLIC "${PROJECT_SOURCE_DIR}")
    target_compile_definitions(beachdb_bench PRIVATE BEACHDB_VERSION="${PROJECT_VERSION}")
    # The report states how the program was built. Include only the options that affect the
    # generated code.
    string(TOUPPER "${CMAKE_BUILD_TYPE}" build_type)
    get_directory_property(build_options COMPILE_OPTIONS)
    list(FILTER build_options INCLUDE REGEX "^-(march|mtune|fsanitize)")
    list(JOIN build_options " " build_options)
    target_compile_definitions(beachdb_bench PRIVATE
      "BEACHDB_BUILD_FLAGS=\"${CMAKE_BUILD_TYPE} ${CMAKE_CXX_FLAGS_${build_type}} ${build_options}, link-time optimisation ${BEACHDB_LTO}, invariants ${BEACHDB_INVARIANTS}\"")
    target_link_libraries(beachdb_bench PUBLIC beachdb_tools)
    # The report also states where the build of each other engine came from.
    set(system_build "the system's build")
    if(EXISTS /etc/debian_version)
      set(system_build "Debian's build")
    endif()
    foreach(peer rocksdb leveldb lmdb wiredtiger)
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
    beachdb_program(bench "${PROJECT_SOURCE_DIR}/bench/engine/main.cc")
    target_link_libraries(bench PRIVATE beachdb_bench)
    set_target_properties(bench PROPERTIES SKIP_BUILD_RPATH ON)
  endif()

  # bench_load is the load generator for servers.
  file(GLOB load_sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/bench/server/load/*.cc")
  beachdb_program(bench_load ${load_sources})
  beachdb_compile_together(bench_load)
  target_include_directories(bench_load PRIVATE "${PROJECT_SOURCE_DIR}")
  target_link_libraries(bench_load PRIVATE beachdb_engine beachdb_net beachdb_protocol beachdb_pkg_cli11)

  file(GLOB micro_sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/bench/micro/*.cc")
  if(micro_sources AND TARGET beachdb_pkg_benchmark)
    beachdb_program(bench_micro ${micro_sources})
    target_include_directories(bench_micro PRIVATE "${PROJECT_SOURCE_DIR}")
    target_link_libraries(bench_micro PRIVATE beachdb_tools beachdb_pkg_benchmark benchmark_main)
    # The static analyser reports Google Benchmark's idiom `for (auto _ : state)` as a dead store.
    if(BEACHDB_TIDY)
      set_target_properties(bench_micro PROPERTIES CXX_COMPILER_LAUNCHER "${BEACHDB_LINT_FILE};--")
    endif()
    beachdb_spare_tests(bench_micro)
  endif()

  # `instructions` runs the hot paths that callgrind counts, in a single-threaded simulation.
  file(GLOB instructions_sources CONFIGURE_DEPENDS
       "${PROJECT_SOURCE_DIR}/bench/instructions/*.cc")
  if(instructions_sources AND TARGET beachdb_pkg_valgrind)
    beachdb_program(instructions ${instructions_sources})
    target_include_directories(instructions PRIVATE "${PROJECT_SOURCE_DIR}")
    target_link_libraries(instructions PRIVATE beachdb_engine beachdb_sim beachdb_pkg_cli11
                          beachdb_pkg_valgrind)
    beachdb_compile_together(instructions)
    beachdb_spare_tests(instructions)
  endif()
endif()

include(Importer)

# The target lint checks all code except the tests. CMake also defines
# all_verify_interface_header_sets, which compiles each public header separately.
get_property(linted GLOBAL PROPERTY BEACHDB_LINTED)
add_custom_target(lint DEPENDS ${linted})
# The target lint_alone checks that each file includes what it needs. It takes seven minutes.
get_property(parsed_alone GLOBAL PROPERTY BEACHDB_PARSED_ALONE)
add_custom_target(lint_alone DEPENDS ${parsed_alone})
