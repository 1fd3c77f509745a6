# BeachDB: a durable, inspectable LSM-tree key-value store.
# src/LAYERS defines the layers and their dependencies. The modules in cmake/ turn them into
# targets:
#
#   Compiler.cmake   compiler settings: warnings, sanitizers and invariant checks
#   Packages.cmake   third-party libraries, each as one beachdb_pkg_* target
#   RaftShim.cmake   the Rust crate around raft-rs, which only the server links
#   Lua.cmake        Lua 5.1.5 with our patches, which only the server links
#   Layers.cmake     one static library per layer, linked only to its allowed dependencies
#   WebPage.cmake    the page of the inspector, which is built from web/ and embedded
#   Programs.cmake   beachd and the programs in src/tools/*/*_main.cc
#   Install.cmake    libbeachdb.a, libbeachdb.so and the install rules
#   Tests.cmake      the functions with which the CMakeLists.txt files define tests
#   Examples.cmake   the programs in examples/, which run as tests
#   Bindings.cmake   the C++ sources of the Node and Python packages, for `make lint`
cmake_minimum_required(VERSION 3.25)
if(PROJECT_NAME AND NOT CMAKE_CXX_COMPILER_LOADED)  # checks the project that embeds BeachDB
  message(FATAL_ERROR "BeachDB is compiled as C++, and ${PROJECT_NAME} has no compiler for it: say "
                      "project(${PROJECT_NAME} LANGUAGES C CXX), or install BeachDB and find_package it")
endif()
file(STRINGS VERSION.txt beachdb_version)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS VERSION.txt)
project(beachdb VERSION ${beachdb_version} LANGUAGES C CXX)

option(BEACHDB_INVARIANTS "Compile the expensive self-checks in (INVARIANT)" ${PROJECT_IS_TOP_LEVEL})
# By default, a project that embeds BeachDB with add_subdirectory builds only the library.
option(BEACHDB_PROGRAMS "Build the programs" ${PROJECT_IS_TOP_LEVEL})
option(BEACHDB_BENCH "Build the benchmark programs" ${PROJECT_IS_TOP_LEVEL})
option(BEACHDB_TESTS "Build the tests, examples and fuzz replays" ${PROJECT_IS_TOP_LEVEL})
option(BEACHDB_INSTALL "Build the libraries for others, and install rules" ${PROJECT_IS_TOP_LEVEL})
option(BEACHDB_LTO "Optimise across translation units" OFF)
option(BEACHDB_UNITY "Compile each folder of a layer as one translation unit" ON)
option(BEACHDB_LIBFUZZER "Build fuzz/*_fuzz.cc as libFuzzer targets (clang only)" OFF)
option(BEACHDB_TIDY "List the sources of the packages in compile_commands.json, for clang-tidy" OFF)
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
include(Layers)
if(NOT BEACHDB_LIBRARY_ALONE)
  include(RaftShim)
  include(Lua)
  include(WebPage)
endif()
if(BEACHDB_PROGRAMS)
  include(Programs)
endif()
if(BEACHDB_INSTALL)
  include(Install)
endif()
if(BEACHDB_TESTS)
  if(NOT BEACHDB_PROGRAMS)
    message(FATAL_ERROR "The tests run the programs: set BEACHDB_PROGRAMS=ON or BEACHDB_TESTS=OFF")
  endif()
  enable_testing()
  include(Tests)
  include(Examples)
  foreach(folder src tests fuzz)
    add_subdirectory(${folder})
  endforeach()
endif()
if(BEACHDB_PROGRAMS)
  add_subdirectory(importer)
  if(BEACHDB_BENCH)
    add_subdirectory(bench)
  endif()
endif()
if(BEACHDB_TIDY)
  include(Bindings)
endif()
