# Programs: src/tools/*/<name>_main.cc becomes <name>; bench/*.cc becomes bench.

# Programs that no test runs: a build for tests makes them when they are asked for.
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
endforeach()

beachdb_program(beachd "${PROJECT_SOURCE_DIR}/src/server/daemon/beachd_main.cc")
target_link_libraries(beachd PRIVATE beachdb_daemon)

if(BEACHDB_BENCH)
  # The workload runner, with every peer that this machine has. A library, so that its tests
  # (bench/*_test.cc) can link it.
  file(GLOB bench_sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/bench/*.cc")
  list(FILTER bench_sources EXCLUDE REGEX "(_test|/main)\\.cc$")
  if(bench_sources)
    add_library(beachdb_bench STATIC ${bench_sources})
    beachdb_lint(beachdb_bench)
    if(BEACHDB_TESTS OR BEACHDB_TIDY)  # any other build is made to measure
      beachdb_compile_fast(beachdb_bench)
    endif()
    beachdb_compile_together(beachdb_bench)
    beachdb_without_pointer_checks(beachdb_bench)
    beachdb_parse_alone(beachdb_bench ${bench_sources})
    # The peers' adapters have the same local names.
    file(GLOB stores "${PROJECT_SOURCE_DIR}/bench/*_store.cc")
    set_source_files_properties(${stores} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
    target_include_directories(beachdb_bench PUBLIC "${PROJECT_SOURCE_DIR}")
    target_compile_definitions(beachdb_bench PRIVATE BEACHDB_VERSION="${PROJECT_VERSION}")
    # A report says how it was built; of the options, those that change what the machine does.
    string(TOUPPER "${CMAKE_BUILD_TYPE}" build_type)
    get_directory_property(build_options COMPILE_OPTIONS)
    list(FILTER build_options INCLUDE REGEX "^-(march|mtune|fsanitize)")
    list(JOIN build_options " " build_options)
    target_compile_definitions(beachdb_bench PRIVATE
      "BEACHDB_BUILD_FLAGS=\"${CMAKE_BUILD_TYPE} ${CMAKE_CXX_FLAGS_${build_type}} ${build_options}, link-time optimisation ${BEACHDB_LTO}, invariants ${BEACHDB_INVARIANTS}\"")
    target_link_libraries(beachdb_bench PUBLIC beachdb_tools)
    # The report says whose builds the peers are.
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
    beachdb_program(bench "${PROJECT_SOURCE_DIR}/bench/main.cc")
    target_link_libraries(bench PRIVATE beachdb_bench)
  endif()

  # A load for servers.
  file(GLOB load_sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/bench/load/*.cc")
  beachdb_program(bench_load ${load_sources})
  beachdb_compile_together(bench_load)
  target_include_directories(bench_load PRIVATE "${PROJECT_SOURCE_DIR}")
  target_link_libraries(bench_load PRIVATE beachdb_engine beachdb_net beachdb_protocol beachdb_pkg_cli11)

  file(GLOB micro_sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/bench/micro/*.cc")
  if(micro_sources AND TARGET beachdb_pkg_benchmark)
    beachdb_program(bench_micro ${micro_sources})
    target_include_directories(bench_micro PRIVATE "${PROJECT_SOURCE_DIR}")
    target_link_libraries(bench_micro PRIVATE beachdb_tools beachdb_pkg_benchmark benchmark_main)
    # `for (auto _ : state)`, the library's idiom, is a dead store to the analyzer.
    set_target_properties(bench_micro PROPERTIES CXX_CLANG_TIDY "")
    beachdb_spare_tests(bench_micro)
  endif()

  # What callgrind counts, on a simulated world's one thread.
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

# Every line that is not a test. CMake adds all_verify_interface_header_sets: every public header alone.
get_property(linted GLOBAL PROPERTY BEACHDB_LINTED)
add_custom_target(lint DEPENDS ${linted})
