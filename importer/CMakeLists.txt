# Defines beach_import, which is the only program for users that links other storage engines. It is
# not installed.
if(BEACHDB_IMPORTED_ENGINES)
  file(GLOB sources CONFIGURE_DEPENDS *.cc)
  beachdb_program(beach_import ${sources})
  beachdb_compile_together(beach_import)
  target_compile_options(beach_import PRIVATE ${options_of_tools})
  target_include_directories(beach_import PRIVATE "${PROJECT_SOURCE_DIR}" "${PROJECT_SOURCE_DIR}/src")
  target_link_libraries(beach_import PRIVATE beachdb_engine beachdb_commit ${BEACHDB_IMPORTED_ENGINES})
  set_target_properties(beach_import PROPERTIES SKIP_BUILD_RPATH ON)
endif()
