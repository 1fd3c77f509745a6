# Cross-compiles for ARM64 Linux with Debian's cross compiler. BEACHDB_SYSROOT is a folder with the
# ARM64 versions of the dependencies, such as the one that scripts/check/check-arm64 creates.
#
#   cmake -S . -B build/arm64 -G Ninja --toolchain cmake/Arm64Toolchain.cmake -D BEACHDB_SYSROOT=DIR
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_C_COMPILER aarch64-linux-gnu-gcc)
set(CMAKE_CXX_COMPILER aarch64-linux-gnu-g++)
set(BEACHDB_RUST_TARGET aarch64-unknown-linux-gnu)

if(NOT IS_DIRECTORY "${BEACHDB_SYSROOT}")
  message(FATAL_ERROR "set BEACHDB_SYSROOT to the absolute path of a folder with ARM64 libraries")
endif()
set(CMAKE_TRY_COMPILE_PLATFORM_VARIABLES BEACHDB_SYSROOT)
set(CMAKE_SYSROOT "${BEACHDB_SYSROOT}")
set(CMAKE_LIBRARY_ARCHITECTURE aarch64-linux-gnu)
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
foreach(kind LIBRARY INCLUDE PACKAGE)
  set(CMAKE_FIND_ROOT_PATH_MODE_${kind} ONLY)
endforeach()

# The tests, and the build steps that run our programs, use this emulator.
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64 -L "${BEACHDB_SYSROOT}")
