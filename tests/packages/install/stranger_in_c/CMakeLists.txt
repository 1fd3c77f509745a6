# Imitates a user's project in pure C, which does not use a C++ compiler even for linking.
cmake_minimum_required(VERSION 3.25)
project(stranger_in_c LANGUAGES C)
set(CMAKE_C_STANDARD 99)
find_package(beachdb REQUIRED)
foreach(how beachdb shared)
  add_executable(c_${how} "${EXAMPLES}/basic.c")
  target_link_libraries(c_${how} PRIVATE beachdb::${how})
endforeach()
