# Builds the extension module beachdb._native. pip runs this file through pyproject.toml at the root
# of the repository. The engine is linked statically, so the package needs no libbeachdb.so.
cmake_minimum_required(VERSION 3.25)
project(beachdb_python LANGUAGES C CXX)

set(BEACHDB_PREFIX "" CACHE PATH "Link the BeachDB that is installed here, instead of compiling it")
set(BEACHDB_LICENSES "" CACHE PATH "A folder with the licences of the libraries that the wheel contains")

find_package(Python 3.11 COMPONENTS Interpreter Development.Module)
if(NOT Python_FOUND)
  message(FATAL_ERROR "The headers of Python 3.11 or newer are missing: install the Debian package "
                      "python3-dev")
endif()
find_package(nanobind CONFIG REQUIRED)

if(BEACHDB_PREFIX)
  find_package(beachdb CONFIG REQUIRED PATHS "${BEACHDB_PREFIX}" NO_DEFAULT_PATH)
else()
  add_subdirectory(../.. beachdb EXCLUDE_FROM_ALL)
endif()

# The module and nanobind's library are each compiled as one translation unit, to save time.
set(CMAKE_UNITY_BUILD ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
add_compile_options($<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-subobject-linkage>)

file(GLOB sources CONFIGURE_DEPENDS native/*.cc)
nanobind_add_module(_native NOMINSIZE NB_SUPPRESS_WARNINGS ${sources})
target_compile_options(_native PRIVATE -Wall -Wextra -Wno-missing-field-initializers)
target_link_libraries(_native PRIVATE beachdb::beachdb)
# Hide the engine's symbols, so that the process can also load another copy of the library. The
# engine installs a signal handler and starts threads, so the module must never be unloaded.
target_link_options(_native PRIVATE LINKER:--exclude-libs,ALL LINKER:-z,nodelete)
install(TARGETS _native LIBRARY DESTINATION beachdb)
if(BEACHDB_LICENSES)
  install(DIRECTORY "${BEACHDB_LICENSES}/" DESTINATION "${SKBUILD_METADATA_DIR}/licenses")
endif()
