# Copies the sources of Lua 5.1.5 from the crate lua-src and patches them, without using the
# network. Cargo has checked the crate against the checksum in the lock file of CRATE.
#
#   cmake -D CRATE=folder -D PATCHES=folder -D OUT=folder -P PrepareLua.cmake
cmake_minimum_required(VERSION 3.25)

find_program(cargo cargo PATHS "$ENV{HOME}/.cargo/bin")
if(cargo)
  execute_process(COMMAND "${cargo}" metadata --frozen --format-version 1
                  WORKING_DIRECTORY "${CRATE}" OUTPUT_VARIABLE metadata)
endif()
if(NOT "${metadata}" MATCHES "\"manifest_path\":\"([^\"]*/lua-src[-.0-9]*)/Cargo\\.toml\"")
  message(FATAL_ERROR "beachd needs cargo and the crate lua-src: run scripts/setup/install-rust")
endif()
file(GLOB sources "${CMAKE_MATCH_1}/lua-5.1.5/*")

file(REMOVE_RECURSE "${OUT}")
file(COPY ${sources} DESTINATION "${OUT}" NO_SOURCE_PERMISSIONS)
# The copies keep the modification times of the crate, and would seem older than their inputs.
file(GLOB copies "${OUT}/*")
file(TOUCH ${copies})
file(GLOB patches "${PATCHES}/*.patch")
foreach(patch IN LISTS patches)
  execute_process(COMMAND patch --silent --batch --fuzz=0 --strip=1 "--input=${patch}"
                  WORKING_DIRECTORY "${OUT}" COMMAND_ERROR_IS_FATAL ANY)
endforeach()

file(WRITE "${OUT}/lua.hpp" [[
#pragma once
extern "C" {
#include "lauxlib.h"
#include "lua.h"
#include "lualib.h"
}
]])
# One translation unit lets the compiler inline across Lua's files. The libraries io, os, debug and
# package are left out. stdio.h comes first, because Lua has a macro getline.
set(unit "#include <stdio.h>\n#define luaall_c\n")
foreach(name api code debug do dump func gc lex mem object opcodes parser state string table tm
             undump vm zio auxlib baselib mathlib strlib tablib)
  string(APPEND unit "#include \"l${name}.c\"\n")
endforeach()
file(WRITE "${OUT}/lua_all.c" "${unit}")
