# BeachDB: a durable, inspectable LSM-tree key-value store.
# The floor plan stands in src/LAYERS; the modules in cmake/ turn it into targets:
#
#   Compiler.cmake   warnings, sanitizers, invariants: how every line is compiled
#   Packages.cmake   the libraries of others, each as one beachdb_pkg_* target
#   Layers.cmake     one static library per layer, linked only to what it may see
#   Programs.cmake   src/tools/*/*_main.cc, bench/, examples/
#   Install.cmake    libbeachdb.a and .so, and what cmake --install puts where
#   Tests.cmake      unit tests beside the code, tests/, examples, fuzz corpora, scripts
cmake_minimum_required(VERSION 3.25)
if(PROJECT_NAME AND NOT CMAKE_CXX_COMPILER_LOADED)  # of the project that embeds this one
  message(FATAL_ERROR "BeachDB is compiled as C++, and ${PROJECT_NAME} has no compiler for it: say "
                      "project(${PROJECT_NAME} LANGUAGES C CXX), or install BeachDB and find_package it")
endif()
project(beachdb VERSION 0.1.0 LANGUAGES C CXX)

option(BEACHDB_INVARIANTS "Compile the expensive self-checks in (INVARIANT)" ${PROJECT_IS_TOP_LEVEL})
# A project that embeds this one by add_subdirectory gets the library alone.
option(BEACHDB_PROGRAMS "Build the programs" ${PROJECT_IS_TOP_LEVEL})
option(BEACHDB_BENCH "Build the benchmark programs" ${PROJECT_IS_TOP_LEVEL})
option(BEACHDB_TESTS "Build the tests, examples and fuzz replays" ${PROJECT_IS_TOP_LEVEL})
option(BEACHDB_INSTALL "Build the libraries for others, and install rules" ${PROJECT_IS_TOP_LEVEL})
option(BEACHDB_LTO "Optimise across translation units" OFF)
option(BEACHDB_LIBFUZZER "Build fuzz/*_fuzz.cc as libFuzzer targets (clang only)" OFF)
option(BEACHDB_TIDY "Run clang-tidy over everything that is not a test" OFF)
option(BEACHDB_QUICK "Compile all for one run of the tests, in the least time" OFF)
option(BEACHDB_PRECOMPILE "Precompile the system headers that nearly all files include" OFF)
# The library is the layer c and what that stands on. The others, and the packages that they need,
# are for programs, benchmarks and tests.
set(BEACHDB_LIBRARY_ALONE ON)
if(BEACHDB_PROGRAMS OR BEACHDB_BENCH OR BEACHDB_TESTS)
  set(BEACHDB_LIBRARY_ALONE OFF)
endif()
set(BEACHDB_SANITIZE "" CACHE STRING "Sanitizers, comma separated: address,undefined or thread")
set(BEACHDB_BIN_DIR "${PROJECT_BINARY_DIR}/bin" CACHE PATH "Where programs are put")

list(APPEND CMAKE_MODULE_PATH "${PROJECT_SOURCE_DIR}/cmake")
include(Compiler)
include(Packages)
include(Layers)
if(BEACHDB_PROGRAMS)
  include(Programs)
endif()
if(BEACHDB_INSTALL)
  include(Install)
endif()
if(BEACHDB_TESTS)
  enable_testing()
  include(Tests)
endif()
