# Defines beachdb_pkg_lua, a static library of Lua 5.1.5 with the patches in
# src/server/requests/scripts/lua_patches. Debian's cjson and bitop link no Lua of their own, so they call
# this one. PrepareLua.cmake looks for cargo at build time, so all targets that do not use the layer
# scripts build without it.

set(lua_folder "${PROJECT_BINARY_DIR}/lua")
set(lua_crate "${PROJECT_SOURCE_DIR}/src/server/raft/consensus/shim")
set(lua_patch_folder "${PROJECT_SOURCE_DIR}/src/server/requests/scripts/lua_patches")
file(GLOB lua_patches CONFIGURE_DEPENDS "${lua_patch_folder}/*.patch")
set(lua_outputs lua_all.c lua.hpp lua.h luaconf.h lauxlib.h lualib.h)
list(TRANSFORM lua_outputs PREPEND "${lua_folder}/")
add_custom_command(OUTPUT ${lua_outputs}
  COMMAND ${CMAKE_COMMAND} -D "CRATE=${lua_crate}" -D "PATCHES=${lua_patch_folder}"
          -D "OUT=${lua_folder}" -P "${PROJECT_SOURCE_DIR}/cmake/PrepareLua.cmake"
  DEPENDS ${lua_patches} "${lua_crate}/Cargo.lock" "${PROJECT_SOURCE_DIR}/cmake/PrepareLua.cmake"
  COMMENT "Patching the sources of Lua"
  VERBATIM)
add_custom_target(beachdb_lua_sources DEPENDS ${lua_outputs})

add_library(beachdb_pkg_lua STATIC EXCLUDE_FROM_ALL "${lua_folder}/lua_all.c")
add_dependencies(beachdb_pkg_lua beachdb_lua_sources)
# Like the other third-party libraries, Lua is optimised and has no sanitizer in every build.
target_compile_options(beachdb_pkg_lua PRIVATE -O2 -w -fno-sanitize=all)
set_target_properties(beachdb_pkg_lua PROPERTIES C_EXTENSIONS ON INTERPROCEDURAL_OPTIMIZATION OFF)
target_compile_definitions(beachdb_pkg_lua PRIVATE LUA_USE_POSIX)
target_include_directories(beachdb_pkg_lua SYSTEM INTERFACE "${lua_folder}")
target_link_libraries(beachdb_pkg_lua INTERFACE m)
