# Defines the suites of the command-line tools. cmake/Tests.cmake explains the arguments.
beachdb_suite(cli LINKS tools NEEDS ${programs} recovery_example)
beachdb_suite(golden LINKS tools SOURCES cli/program.cc NEEDS ${BEACHDB_TOOL_PROGRAMS})
beachdb_suite(kaitai LINKS tools SOURCES cli/program.cc NEEDS ${BEACHDB_TOOL_PROGRAMS} TIERS extra asan)
beachdb_suite(object_store LINKS objects net TIERS release asan tsan)

if(BEACHDB_IMPORTED_ENGINES)
  add_executable(import_samples importer/samples/main.cc)
  beachdb_test_code(import_samples)
  target_link_libraries(import_samples PRIVATE ${BEACHDB_IMPORTED_ENGINES})
  beachdb_suite(importer NEEDS beach beach_import import_samples)
else()
  beachdb_suite(importer)  # The test says which libraries are missing.
endif()
