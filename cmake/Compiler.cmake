# Sets the compiler options that apply to every target in this repository.

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
# Only the tests and examples of the C API are written in C.
set(CMAKE_C_STANDARD 99)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
# In position-independent code, GCC assumes that another library may replace any function, and
# therefore does not inline it even within its own file. This flag removes that assumption.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT BEACHDB_SANITIZE)
  add_compile_options(-fno-semantic-interposition)
endif()

if(NOT CMAKE_BUILD_TYPE)
  if(PROJECT_IS_TOP_LEVEL)
    set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "" FORCE)
  else()
    set(CMAKE_BUILD_TYPE RelWithDebInfo)  # does not affect the embedding project
  endif()
endif()
# No build defines NDEBUG. A CHECK runs in every build, and expensive checks use INVARIANT instead.
foreach(language C CXX)
  set(CMAKE_${language}_FLAGS_RELEASE "-O3")
  set(CMAKE_${language}_FLAGS_RELWITHDEBINFO "-O1 -g1")
endforeach()
add_compile_definitions(BEACHDB_VERSION="${PROJECT_VERSION}")

# Use the same portable instruction set on every machine and in every build, so that bugs do not
# depend on the processor of the build machine.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  add_compile_options(-march=x86-64-v2)
  # Record the required instruction set in one object file that every program links. The loader then
  # rejects an older processor with a message, instead of crashing later on an illegal instruction.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 11)
    set_property(SOURCE "${PROJECT_SOURCE_DIR}/src/common/base/crc32c.cc" APPEND PROPERTY
                 COMPILE_OPTIONS -mneeded)
  endif()
elseif(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64|arm64")
  # Compute the same results as on x86-64, where char is signed and multiplications are not fused
  # with additions. GCC's notes about the calling conventions of its older versions do not apply.
  add_compile_options(-fsigned-char -ffp-contract=off $<$<CXX_COMPILER_ID:GNU>:-Wno-psabi>)
endif()

# Make __FILE__ relative, such as "src/common/base/arena.cc", wherever the source tree is located.
add_compile_options("-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=")

# The first configuration of a build folder decides whether it uses ccache, because a later change
# would recompile everything. Paths are made relative, so that all clones share the cache.
if(PROJECT_IS_TOP_LEVEL)
  add_compile_options("-fdebug-prefix-map=${PROJECT_SOURCE_DIR}/=")
  find_program(BEACHDB_CCACHE_PROGRAM ccache)
  set(BEACHDB_CCACHE "${BEACHDB_CCACHE_PROGRAM}" CACHE STRING "The ccache program, or OFF")
  if(BEACHDB_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
    # The cache has room for all presets. GCC never writes the same precompiled header twice, so
    # evicting one would make every object that uses it compile again.
    set(CMAKE_CXX_COMPILER_LAUNCHER
        env "CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}" CCACHE_NOHASHDIR=1 CCACHE_MAXSIZE=20G
        CCACHE_SLOPPINESS=pch_defines,time_macros "${BEACHDB_CCACHE}")
    add_compile_options(-fmacro-prefix-map=../../=)
  endif()
endif()

# A release enables no warnings. Searching for them takes time, a user cannot act on them, and GCC's
# optimizer warns about correct code. A warning must not break an embedding project either.
if(NOT CMAKE_BUILD_TYPE STREQUAL "Release")
  if(PROJECT_IS_TOP_LEVEL)
    add_compile_options(-Werror)
  endif()
  add_compile_options(
    -Wall -Wextra -Wpedantic
    -Wshadow "$<$<COMPILE_LANGUAGE:CXX>:-Wnon-virtual-dtor;-Wdeprecated-copy-dtor;-Woverloaded-virtual;-Wold-style-cast>" -Wcast-qual
    -Wunused "$<$<COMPILE_LANGUAGE:CXX>:-Wextra-semi>" -Wvla -Wundef
    "$<$<COMPILE_LANGUAGE:C>:-Wstrict-prototypes;-Wmissing-prototypes>"
    # Designated initialisers omit fields on purpose, so that those fields keep their defaults.
    -Wno-missing-field-initializers)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_compile_options(
      -Wlogical-op -Wduplicated-cond
      # GCC 12 gives false warnings inside std::string's operator+ and assign (GCC bug 105651).
      -Wno-restrict
      # GCC treats a .cc file in a unity build as a header, and would warn about its local types.
      $<$<COMPILE_LANGUAGE:CXX>:-Wno-subobject-linkage>
      # With optimisation, GCC reports the unused value of an empty std::optional (GCC bug 80635).
      -Wno-maybe-uninitialized)
    if(BEACHDB_SANITIZE)
      # Sanitizer instrumentation hides the data flow that these warnings need, which causes false
      # positives.
      add_compile_options(-Wno-stringop-overflow -Wno-array-bounds)
    endif()
  elseif(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    add_compile_options("$<$<COMPILE_LANGUAGE:CXX>:-Wthread-safety>" -Wimplicit-fallthrough)
    if(CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 22)
      # Clang 22 reports __COUNTER__, which all compilers have, and a deprecated call inside
      # std::stable_sort of libstdc++ 12.
      add_compile_options(-Wno-c2y-extensions -Wno-deprecated-declarations)
    endif()
  endif()
else()
  add_compile_options(-w)
endif()

if(BEACHDB_INVARIANTS)
  add_compile_definitions(BEACHDB_INVARIANTS=1 _GLIBCXX_ASSERTIONS)
else()
  add_compile_definitions(BEACHDB_INVARIANTS=0)
endif()

if(BEACHDB_SANITIZE)
  add_compile_definitions(BEACHDB_SANITIZED=1)
  add_compile_options(
    -fsanitize=${BEACHDB_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${BEACHDB_SANITIZE})
endif()
if(BEACHDB_SANITIZE MATCHES "undefined")
  # Each UBSan check has a record that contains addresses. Relocating them would take half of a
  # short program's run time, so link executables at a fixed address.
  add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie>)
endif()
if(BEACHDB_LIBFUZZER)
  if(NOT CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    message(FATAL_ERROR "libFuzzer comes with clang; configure with --preset fuzz")
  endif()
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

if(BEACHDB_LTO)
  include(CheckIPOSupported)
  check_ipo_supported(RESULT lto_works LANGUAGES CXX)
  if(lto_works)
    set(CMAKE_INTERPROCEDURAL_OPTIMIZATION ON)
    # Link-time optimisation compiles again, and gives false warnings about fmt and the size of a
    # varint.
    add_link_options("$<$<CXX_COMPILER_ID:GNU>:-Wno-stringop-overflow;-Wno-stringop-overread>")
  endif()
endif()

# Run at most two links at once, because a sanitized link needs about a gigabyte of memory.
if(PROJECT_IS_TOP_LEVEL)
  set_property(GLOBAL PROPERTY JOB_POOLS link_pool=2)
  set(CMAKE_JOB_POOL_LINK link_pool)
endif()

# mold links the tests and the large debug programs many times faster than the default linker. The
# programs of a release do not use it.
set(BEACHDB_FAST_LINKER "")
find_program(BEACHDB_MOLD mold)
if(PROJECT_IS_TOP_LEVEL AND BEACHDB_MOLD AND NOT BEACHDB_LTO AND NOT CMAKE_CROSSCOMPILING AND
   CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 12.1)
  set(BEACHDB_FAST_LINKER $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-fuse-ld=mold>)
endif()
if(NOT CMAKE_BUILD_TYPE STREQUAL "Release")
  add_link_options(${BEACHDB_FAST_LINKER})
endif()

set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)

# Compiles the sources of a target as one translation unit (a unity build). The compiler then parses
# each header once, and can inline across files.
function(beachdb_compile_together target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD ${BEACHDB_UNITY} UNITY_BUILD_BATCH_SIZE 0)
endfunction()

# Compiles the sources of a target as one translation unit for each folder.
function(beachdb_compile_by_folder target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD ${BEACHDB_UNITY} UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  foreach(source IN LISTS sources)
    cmake_path(GET source PARENT_PATH folder)
    cmake_path(GET folder FILENAME folder)
    set_source_files_properties("${source}" PROPERTIES UNITY_GROUP "${folder}")
  endforeach()
endfunction()

# Lets a target use precompiled standard headers, and the headers in the further arguments. The first
# target of a `kind` compiles them for all others, which must have the same compiler options. Only a
# release with GCC uses them, so that the other builds still notice a missing #include.
function(beachdb_precompile_headers target kind)
  if(NOT (PROJECT_IS_TOP_LEVEL AND BEACHDB_UNITY AND CMAKE_BUILD_TYPE STREQUAL "Release" AND
          CMAKE_CXX_COMPILER_ID STREQUAL "GNU"))
    return()
  endif()
  target_compile_options(${target} PRIVATE -fpch-preprocess)  # ccache needs this option.
  get_property(first GLOBAL PROPERTY beachdb_precompiled_${kind})
  if(first)
    target_precompile_headers(${target} REUSE_FROM ${first})
  else()
    set_property(GLOBAL PROPERTY beachdb_precompiled_${kind} ${target})
    target_precompile_headers(${target} PRIVATE <algorithm> <atomic> <chrono> <deque> <functional>
      <map> <memory> <mutex> <optional> <set> <span> <string> <vector> <fmt/format.h> ${ARGN})
  endif()
endfunction()
