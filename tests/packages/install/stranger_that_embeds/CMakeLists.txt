# Imitates a user's project that includes the BeachDB source tree with add_subdirectory.
cmake_minimum_required(VERSION 3.25)
project(stranger_that_embeds LANGUAGES CXX)
add_subdirectory("${TREE}" beachdb)
add_executable(basic "${TREE}/examples/basic.cc")
target_link_libraries(basic PRIVATE beachdb::beachdb)
