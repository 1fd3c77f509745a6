# Adds the addon of the Node package to `make lint`. npm builds the addon, with
# bindings/node/CMakeLists.txt.
set(node_api_include "${PROJECT_SOURCE_DIR}/build/node-package/node_modules/node-api-headers/include")
if(NOT EXISTS "${node_api_include}")
  message(FATAL_ERROR "the headers of Node-API are missing: run scripts/setup/install-npm-packages")
endif()

file(GLOB node_sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/bindings/node/src/*.cc")
add_library(beachdb_node OBJECT EXCLUDE_FROM_ALL ${node_sources})
target_include_directories(beachdb_node SYSTEM PRIVATE "${node_api_include}")
target_compile_definitions(beachdb_node PRIVATE NAPI_VERSION=8)
target_link_libraries(beachdb_node PRIVATE beachdb_api)
beachdb_compile_together(beachdb_node)
beachdb_lint(beachdb_node)
beachdb_parse_alone(beachdb_node ${node_sources} "${PROJECT_SOURCE_DIR}/bindings/node/src/keys.h")
