# Runs each example as a test, in an empty directory. The examples in C++ and C are compiled against
# only the public headers.
set(labels examples release asan)
file(GLOB examples CONFIGURE_DEPENDS examples/*.cc examples/*.c)
foreach(source IN LISTS examples)
  cmake_path(GET source FILENAME file)
  string(MAKE_C_IDENTIFIER "example_${file}" target)
  add_executable(${target} "${source}")
  beachdb_test_code(${target})
  target_link_libraries(${target} PRIVATE beachdb::beachdb)
  # tests/engine/os/listed_calls_test.sh runs the examples too.
  beachdb_build_for_labels("${labels};engine/os" ${target})
  beachdb_program_test(examples/${file} "${labels}" $<TARGET_FILE:${target}>)
endforeach()

# This example needs a server, so tests/server/processes/clients_test.sh runs it.
add_executable(client_example examples/client/client.cc)
beachdb_test_code(client_example)
target_link_libraries(client_example PRIVATE beachdb_client)

# The examples in Python and JavaScript load libbeachdb.so.
if(BEACHDB_INSTALL)
  set(node_modules "${PROJECT_SOURCE_DIR}/build/node/node_modules")
  set(options.py -D INTERPRETER=python3)
  set(options.cjs -D INTERPRETER=node -D "NEEDS=${node_modules}/koffi"
                  -D "REMEDY=run scripts/setup/install-npm-packages")
  set(tier.py release)
  set(tier.cjs extra)
  beachdb_build_for_labels("examples;release;extra" beachdb_shared)
  file(GLOB examples CONFIGURE_DEPENDS examples/*.py examples/node/*.cjs)
  foreach(source IN LISTS examples)
    cmake_path(GET source FILENAME file)
    cmake_path(GET source EXTENSION extension)
    beachdb_program_test(examples/${file} "examples;${tier${extension}}" "${source}"
                         ${options${extension}})
    set_tests_properties(examples/${file} PROPERTIES
      ENVIRONMENT "BEACHDB_LIBRARY=$<TARGET_FILE:beachdb_shared>;NODE_PATH=${node_modules}")
  endforeach()
endif()
