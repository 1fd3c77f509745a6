# BeachDB: a durable, inspectable LSM-tree key-value store.
# src/LAYERS defines the layers and their dependencies. The modules in cmake/ turn them into
# targets:
#
#   Compiler.cmake   compiler settings: warnings, sanitizers and invariant checks
#   Packages.cmake   third-party libraries, each as one beachdb_pkg_* target
#   RaftShim.cmake   the Rust crate around raft-rs, which only the server links
#   Layers.cmake     one static library per layer, linked only to its allowed dependencies
#   WebPage.cmake    the page of the inspector, which is built from web/ and embedded
#   NodePackage.cmake  the addon of the Node package, for `make lint`
#   Programs.cmake   the programs in src/tools/*/*_main.cc, bench/ and examples/
#   Importer.cmake   the optional program that imports RocksDB, LevelDB and LMDB
#   Install.cmake    libbeachdb.a, libbeachdb.so and the install rules
#   Tests.cmake      unit tests, tests/, examples, fuzz corpora and script tests
cmake_minimum_required(VERSION 3.25)
if(PROJECT_NAME AND NOT CMAKE_CXX_COMPILER_LOADED)  # checks the project that embeds BeachDB
  message(FATAL_ERROR "BeachDB is compiled as C++, and ${PROJECT_NAME} has no compiler for it: say "
                      "project(${PROJECT_NAME} LANGUAGES C CXX), or install BeachDB and find_package it")
endif()
project(beachdb VERSION 0.1.0 LANGUAGES C CXX)

option(BEACHDB_INVARIANTS "Compile the expensive self-checks in (INVARIANT)" ${PROJECT_IS_TOP_LEVEL})
# By default, a project that embeds BeachDB with add_subdirectory builds only the library.
option(BEACHDB_PROGRAMS "Build the programs" ${PROJECT_IS_TOP_LEVEL})
option(BEACHDB_BENCH "Build the benchmark programs" ${PROJECT_IS_TOP_LEVEL})
option(BEACHDB_TESTS "Build the tests, examples and fuzz replays" ${PROJECT_IS_TOP_LEVEL})
option(BEACHDB_INSTALL "Build the libraries for others, and install rules" ${PROJECT_IS_TOP_LEVEL})
option(BEACHDB_LTO "Optimise across translation units" OFF)
option(BEACHDB_UNITY "Compile each layer of a Release build as one translation unit" ON)
option(BEACHDB_LIBFUZZER "Build fuzz/*_fuzz.cc as libFuzzer targets (clang only)" OFF)
option(BEACHDB_TIDY "Run clang-tidy over everything that is not a test" OFF)
option(BEACHDB_QUICK "Compile all for one run of the tests, in the least time" OFF)
option(BEACHDB_PRECOMPILE "Precompile the system headers that nearly all files include" OFF)
# The library consists of the layer c and its dependencies. The other layers and their packages are
# needed only by programs, benchmarks and tests.
set(BEACHDB_LIBRARY_ALONE ON)
if(BEACHDB_PROGRAMS OR BEACHDB_BENCH OR BEACHDB_TESTS)
  set(BEACHDB_LIBRARY_ALONE OFF)
endif()
set(BEACHDB_SANITIZE "" CACHE STRING "Sanitizers, comma separated: address,undefined or thread")
set(BEACHDB_BIN_DIR "${PROJECT_BINARY_DIR}/bin" CACHE PATH "Where programs are put")

list(APPEND CMAKE_MODULE_PATH "${PROJECT_SOURCE_DIR}/cmake")
include(Compiler)
include(Packages)
if(NOT BEACHDB_LIBRARY_ALONE)
  include(RaftShim)
endif()
include(Layers)
if(NOT BEACHDB_LIBRARY_ALONE)
  include(WebPage)
endif()
if(BEACHDB_TIDY)
  include(NodePackage)
endif()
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
