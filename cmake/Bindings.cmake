# Adds the C++ sources of the Node and Python packages to compile_commands.json, from which
# `make lint` takes the compiler options. npm and pip build them, with the projects in bindings/.
function(beachdb_binding name folder)
  file(GLOB sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/bindings/${folder}/*.cc")
  add_library(${name} OBJECT EXCLUDE_FROM_ALL ${sources})
  beachdb_compile_together(${name})
  target_include_directories(${name} SYSTEM PRIVATE ${ARGN})
  target_link_libraries(${name} PRIVATE beachdb_api)
endfunction()

beachdb_binding(beachdb_node node/src
                "${PROJECT_SOURCE_DIR}/build/node-package/node_modules/node-api-headers/include")
target_compile_definitions(beachdb_node PRIVATE NAPI_VERSION=8)

execute_process(
  COMMAND "${PROJECT_SOURCE_DIR}/build/python-tools/bin/python" -c
          "import nanobind, sysconfig; print(nanobind.include_dir(), sysconfig.get_path('include'), sep=';', end='')"
  OUTPUT_VARIABLE python_includes COMMAND_ERROR_IS_FATAL ANY)
beachdb_binding(beachdb_python python/native ${python_includes})
