# Provides the functions with which the CMakeLists.txt files beside the tests define them. Each test
# case is a separate ctest entry, and ctest runs them in parallel, so each needs its own directory.
#
# A test has the label of its layer or suite, and the labels of the tiers that run it:
#
#   unit      make test-unit      release   make test
#   asan      make asan           extra     make test-all, after the tests of make test
#   tsan      make tsan
#
# The target label_<label> builds everything that the tests with that label need.
include(GoogleTest)
find_package(GTest REQUIRED)

set(BEACHDB_TEST_TIMEOUT_S 600)
if(BEACHDB_SANITIZE)
  # A simulation of many shards takes about seven times as long with a sanitizer.
  set(BEACHDB_TEST_TIMEOUT_S 1800)
endif()

# Makes the targets of `labels` build the targets in the further arguments.
function(beachdb_build_for_labels labels)
  foreach(label IN LISTS labels)
    string(MAKE_C_IDENTIFIER "label_${label}" target)
    if(NOT TARGET ${target})
      add_custom_target(${target})
    endif()
    if(ARGN)
      add_dependencies(${target} ${ARGN})
    endif()
  endforeach()
endfunction()

# Sets the options of a target that consists of test code. Such code is not optimised in any build,
# because that takes longer than it saves.
function(beachdb_test_code target)
  beachdb_compile_together(${target})
  target_compile_options(${target} PRIVATE -O0)
  target_include_directories(${target} PRIVATE "${PROJECT_SOURCE_DIR}")
  target_link_options(${target} PRIVATE ${BEACHDB_FAST_LINKER})
  set_target_properties(${target} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}")
endfunction()

# Defines beachdb_<name>, a library of test code from the sources in the further arguments. Unlike
# other test code it is optimised, because several suites spend much of their time in it.
function(beachdb_test_library name)
  add_library(beachdb_${name} STATIC ${ARGN})
  beachdb_compile_together(beachdb_${name})
  target_compile_options(beachdb_${name} PRIVATE $<$<NOT:$<CONFIG:Debug>>:-O1>)
  target_include_directories(beachdb_${name} PRIVATE "${PROJECT_SOURCE_DIR}")
endfunction()

# Defines the GoogleTest program `name` from the sources in the further arguments. The first of the
# labels is also the prefix of the names of its tests.
function(beachdb_google_test name labels)
  add_executable(${name} ${ARGN})
  beachdb_test_code(${name})
  beachdb_precompile_headers(${name} tests <filesystem> <gmock/gmock.h> <gtest/gtest.h>)
  target_link_libraries(${name} PRIVATE beachdb_test_paths GTest::gmock GTest::gtest_main)
  beachdb_build_for_labels("${labels}" ${name})
  list(GET labels 0 prefix)
  gtest_discover_tests(${name} TEST_PREFIX "${prefix}/" DISCOVERY_MODE PRE_TEST
    DISCOVERY_TIMEOUT 120 PROPERTIES TIMEOUT ${BEACHDB_TEST_TIMEOUT_S})
  # gtest_discover_tests flattens a list in PROPERTIES, so ctest sets the labels afterwards.
  set(script "${CMAKE_CURRENT_BINARY_DIR}/${name}_labels.cmake")
  file(CONFIGURE OUTPUT "${script}" @ONLY CONTENT [[
if(@name@_TESTS)
  set_tests_properties(${@name@_TESTS} PROPERTIES LABELS "@labels@")
endif()
]])
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES "${script}")
endfunction()

# Adds the test `name`, which runs `program` in its own empty directory. Further arguments are
# options of RunInEmptyDirectory.cmake.
function(beachdb_program_test name labels program)
  add_test(NAME ${name}
    COMMAND ${CMAKE_COMMAND} -D PROGRAM=${program} -D DIRECTORY=${PROJECT_BINARY_DIR}/run/${name}
            ${ARGN} -P ${PROJECT_SOURCE_DIR}/cmake/RunInEmptyDirectory.cmake)
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" TIMEOUT 60
                       SKIP_REGULAR_EXPRESSION "skipped: ")
endfunction()

# Defines the suite in the subfolder `name` of the current folder, such as tests/engine/crash:
#
#   *.cc        become the GoogleTest program tests_engine_crash
#   *_test.sh   run directly, with the programs in $BEACHDB_BIN_DIR and the build in
#               $BEACHDB_BUILD_DIR; they print `skipped: REASON` to be skipped
#
#   TIERS       the tiers that run the suite (default: release and asan)
#   EXTRA       the scripts, without .sh, that have the tier extra instead of release
#   LINKS       the layers and the test libraries that the program links
#   SOURCES     further sources of the program
#   WITHOUT     the sources in the folder that a test library compiles instead
#   NEEDS       the targets that the tests run or install
function(beachdb_suite name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "TIERS;EXTRA;LINKS;SOURCES;WITHOUT;NEEDS")
  if(NOT arg_TIERS)
    set(arg_TIERS release asan)
  endif()
  cmake_path(GET CMAKE_CURRENT_SOURCE_DIR FILENAME group)
  set(labels ${group}/${name} ${arg_TIERS})
  beachdb_build_for_labels("${labels}" ${arg_NEEDS})

  if(arg_LINKS)
    file(GLOB sources CONFIGURE_DEPENDS "${name}/*.cc")
    list(REMOVE_ITEM sources ${arg_WITHOUT})
    beachdb_google_test(tests_${group}_${name} "${labels}" ${sources} ${arg_SOURCES})
    list(TRANSFORM arg_LINKS PREPEND beachdb_)
    target_link_libraries(tests_${group}_${name} PRIVATE ${arg_LINKS} beachdb_test_support)
    if(arg_NEEDS)
      add_dependencies(tests_${group}_${name} ${arg_NEEDS})
    endif()
  endif()

  file(GLOB scripts CONFIGURE_DEPENDS "${name}/*_test.sh")
  foreach(script IN LISTS scripts)
    cmake_path(GET script STEM stem)
    set(own_labels ${labels})
    if(stem IN_LIST arg_EXTRA)
      list(TRANSFORM own_labels REPLACE "^release$" extra)
      beachdb_build_for_labels(extra ${arg_NEEDS})
    endif()
    add_test(NAME ${group}/${name}/${stem} COMMAND "${script}")
    set_tests_properties(${group}/${name}/${stem} PROPERTIES LABELS "${own_labels}"
      TIMEOUT ${BEACHDB_TEST_TIMEOUT_S} SKIP_REGULAR_EXPRESSION "^skipped: "
      ENVIRONMENT "BEACHDB_BIN_DIR=${BEACHDB_BIN_DIR};BEACHDB_BUILD_DIR=${PROJECT_BINARY_DIR}")
  endforeach()
endfunction()
