# Defines beachd and the tools. Each src/tools/*/<name>_main.cc becomes the program <name>.

# The commit is looked up in every build, because it changes without any change to the sources.
set(commit_source "${PROJECT_BINARY_DIR}/commit.cc")
add_custom_target(beachdb_write_commit BYPRODUCTS "${commit_source}" VERBATIM
  COMMAND ${CMAKE_COMMAND} -D "SOURCE=${PROJECT_SOURCE_DIR}" -D "VERSION=${PROJECT_VERSION}"
          -D "OUT=${commit_source}" -P "${PROJECT_SOURCE_DIR}/cmake/WriteCommit.cmake"
  COMMENT "Looking up the commit")
add_library(beachdb_commit STATIC "${commit_source}")
target_include_directories(beachdb_commit PRIVATE "${PROJECT_SOURCE_DIR}/src/common")

# Defines a program in BEACHDB_BIN_DIR from the given sources.
function(beachdb_program name)
  add_executable(${name} ${ARGN})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${BEACHDB_BIN_DIR}")
endfunction()

file(GLOB mains CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/src/tools/*/*_main.cc")
set(BEACHDB_TOOL_PROGRAMS "")
foreach(main IN LISTS mains)
  get_filename_component(name "${main}" NAME)
  string(REGEX REPLACE "_main\\.cc$" "" name "${name}")
  beachdb_program(${name} "${main}")
  list(APPEND BEACHDB_TOOL_PROGRAMS ${name})
  target_link_libraries(${name} PRIVATE beachdb_tools beachdb_commit)
endforeach()
target_link_libraries(crash PRIVATE beachdb_crash_harness)

beachdb_program(beachd "${PROJECT_SOURCE_DIR}/src/server/daemon/beachd_main.cc")
target_link_libraries(beachd PRIVATE beachdb_daemon beachdb_commit)

# `make run` shows this example as its first result, because it needs only the engine.
beachdb_program(recovery_example "${PROJECT_SOURCE_DIR}/examples/recovery.cc")
target_link_libraries(recovery_example PRIVATE beachdb_engine)
