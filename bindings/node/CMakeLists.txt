# Builds the addon beachdb.node. scripts/build.js runs this project during `npm install`.
cmake_minimum_required(VERSION 3.25)
project(beachdb_node LANGUAGES C CXX)

set(NODE_API_INCLUDE "" CACHE PATH "The folder that holds node_api.h")
set(BEACHDB_SOURCE "" CACHE PATH "The sources of the engine, or empty for an installed BeachDB")

# One translation unit for each library compiles much faster than one for each file.
set(CMAKE_UNITY_BUILD ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
add_compile_options("$<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-subobject-linkage>")

if(BEACHDB_SOURCE)
  add_subdirectory("${BEACHDB_SOURCE}" engine EXCLUDE_FROM_ALL)
else()
  find_package(beachdb 0.1 REQUIRED)
endif()

file(GLOB sources CONFIGURE_DEPENDS src/*.cc)
add_library(beachdb_node MODULE ${sources})
set_target_properties(beachdb_node PROPERTIES OUTPUT_NAME beachdb PREFIX "" SUFFIX .node
                      CXX_VISIBILITY_PRESET hidden)
target_include_directories(beachdb_node SYSTEM PRIVATE "${NODE_API_INCLUDE}")
target_compile_definitions(beachdb_node PRIVATE NAPI_VERSION=8)
target_compile_options(beachdb_node PRIVATE -Wall -Wextra -Wshadow -Wno-missing-field-initializers)
target_link_libraries(beachdb_node PRIVATE beachdb::beachdb)
# Node unloads an addon when the last worker that uses it exits. The engine installs a signal handler
# and has thread-local objects on libuv's threads, so it must stay loaded.
target_link_options(beachdb_node PRIVATE -Wl,-z,nodelete
                    "-Wl,--version-script=${PROJECT_SOURCE_DIR}/src/exports.map")
