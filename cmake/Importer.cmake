# Defines beach_import, which is the only program for users that links other storage engines. It is
# not installed, and is defined only if all three engines are found.
set(imported_engines beachdb_pkg_rocksdb beachdb_pkg_leveldb beachdb_pkg_lmdb)
foreach(engine IN LISTS imported_engines)
  if(NOT TARGET ${engine})
    return()
  endif()
endforeach()

file(GLOB importer_sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/importer/*.cc")
beachdb_program(beach_import ${importer_sources})
beachdb_compile_together(beach_import ALWAYS)
beachdb_parse_alone(beach_import ${importer_sources})
target_include_directories(beach_import PRIVATE "${PROJECT_SOURCE_DIR}" "${PROJECT_SOURCE_DIR}/src")
target_link_libraries(beach_import PRIVATE beachdb_engine ${imported_engines})
set_target_properties(beach_import PROPERTIES SKIP_BUILD_RPATH ON)

if(BEACHDB_TESTS)
  add_executable(import_samples "${PROJECT_SOURCE_DIR}/tests/tools/importer/samples/main.cc")
  target_link_libraries(import_samples PRIVATE ${imported_engines})
  # This program only calls the other engines, so sanitizers would only slow down its build.
  target_compile_options(import_samples PRIVATE -O0 -fno-sanitize=all)
endif()
