# Defines the helpers in support/, which tests include as "tests/support/<file>.h", and the suites.

# Only this file knows where the checkout is, so that ccache can share all others between clones.
add_library(beachdb_test_paths STATIC support/paths.cc)
beachdb_test_code(beachdb_test_paths)
target_compile_definitions(beachdb_test_paths PRIVATE
  BEACHDB_SOURCE_DIR="${PROJECT_SOURCE_DIR}" BEACHDB_BIN_DIR="${BEACHDB_BIN_DIR}")

file(GLOB support_sources CONFIGURE_DEPENDS support/*.cc)
list(FILTER support_sources EXCLUDE REGEX "/paths\\.cc$")
add_library(beachdb_test_support STATIC ${support_sources})
beachdb_test_code(beachdb_test_support)
target_link_libraries(beachdb_test_support PUBLIC beachdb_backup beachdb_sim GTest::gtest)

set(programs beachd ${BEACHDB_TOOL_PROGRAMS})
foreach(group engine server cluster tools packages repo)
  add_subdirectory(${group})
endforeach()
