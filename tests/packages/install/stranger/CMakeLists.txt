# Imitates a user's project that finds BeachDB with find_package, and links it statically and
# dynamically from C++ and C.
cmake_minimum_required(VERSION 3.25)
project(stranger LANGUAGES C CXX)
find_package(beachdb 0.1 REQUIRED)
foreach(language cc c)  # each example is compiled only once
  add_library(basic_${language} OBJECT "${EXAMPLES}/basic.${language}")
  target_link_libraries(basic_${language} PRIVATE beachdb::beachdb)
  foreach(how beachdb shared)
    add_executable(${language}_${how} $<TARGET_OBJECTS:basic_${language}>)
    target_link_libraries(${language}_${how} PRIVATE beachdb::${how})
  endforeach()
endforeach()
