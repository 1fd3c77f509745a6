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

# Of the copies of an inline function or a template, mold keeps the first on its command line. The
# libraries therefore come first, so that the product does not call the tests' unoptimised copies. In
# the other builds, that would prefer GoogleTest's copies, which have no sanitizer and no assertions.
if(BEACHDB_FAST_LINKER AND CMAKE_BUILD_TYPE STREQUAL "Release" AND NOT BEACHDB_SANITIZE)
  string(REPLACE "<OBJECTS>" "<LINK_LIBRARIES> <OBJECTS>"
         CMAKE_CXX_LINK_EXECUTABLE "${CMAKE_CXX_LINK_EXECUTABLE}")
endif()

set(programs beachd ${BEACHDB_TOOL_PROGRAMS})
foreach(group engine server cluster tools packages repo)
  add_subdirectory(${group})
endforeach()
