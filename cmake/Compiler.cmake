# How every translation unit of this repository is compiled, whatever target it belongs to.

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
# C is for the tests and the examples of the C API alone.
set(CMAKE_C_STANDARD 99)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
# In position-independent code GCC expects any function to be replaced by another library's, and
# inlines none of them, not even into its neighbour.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT BEACHDB_SANITIZE)
  add_compile_options(-fno-semantic-interposition)
endif()

if(NOT CMAKE_BUILD_TYPE)
  if(PROJECT_IS_TOP_LEVEL)
    set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "" FORCE)
  else()
    set(CMAKE_BUILD_TYPE RelWithDebInfo)  # of this directory: the embedding project keeps its own
  endif()
endif()
# No NDEBUG anywhere: a check is either worth its cost in every build (CHECK) or it is an INVARIANT.
foreach(language C CXX)
  set(CMAKE_${language}_FLAGS_RELEASE "-O3")
  set(CMAKE_${language}_FLAGS_RELWITHDEBINFO "-O1 -g1")
endforeach()

# One portable baseline for every machine and every build, so that a bug does not hide behind
# the instruction set of the builder's processor.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  add_compile_options(-march=x86-64-v2)
  # One object of every program says so: the loader then refuses an older processor with a message,
  # where it would meet an illegal instruction later.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 11)
    set_property(SOURCE "${PROJECT_SOURCE_DIR}/src/common/base/crc32c.cc" APPEND PROPERTY
                 COMPILE_OPTIONS -mneeded)
    set_property(SOURCE "${PROJECT_SOURCE_DIR}/src/common/base/crc32c.cc" PROPERTY
                 SKIP_PRECOMPILE_HEADERS ON)
  endif()
endif()

# __FILE__ in messages reads "src/common/base/arena.cc", wherever the tree lies.
add_compile_options("-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=")

if(PROJECT_IS_TOP_LEVEL)  # a newer compiler's new warning must not stop an embedding project
  add_compile_options(-Werror)
endif()
add_compile_options(
  -Wall -Wextra -Wpedantic
  -Wshadow "$<$<COMPILE_LANGUAGE:CXX>:-Wnon-virtual-dtor;-Wdeprecated-copy-dtor;-Woverloaded-virtual;-Wold-style-cast>" -Wcast-qual
  -Wunused "$<$<COMPILE_LANGUAGE:CXX>:-Wextra-semi>" -Wvla -Wundef
  "$<$<COMPILE_LANGUAGE:C>:-Wstrict-prototypes;-Wmissing-prototypes>"
  # Designated initialisers leave out fields on purpose: the rest keep their defaults.
  -Wno-missing-field-initializers)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options(
    -Wlogical-op -Wduplicated-cond
    # GCC 12 reports std::string's own operator+ and assign (GCC bug 105651).
    -Wno-restrict
    # At -O3 GCC 12 thinks that fmt's own parser writes past its four bytes of fill characters.
    $<$<CONFIG:Release>:-Wno-stringop-overflow>)
  if(BEACHDB_SANITIZE)
    # Instrumented code hides the data flow that these warnings need: they only guess.
    add_compile_options(-Wno-maybe-uninitialized -Wno-stringop-overflow -Wno-array-bounds)
  endif()
elseif(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  add_compile_options("$<$<COMPILE_LANGUAGE:CXX>:-Wthread-safety>" -Wimplicit-fallthrough)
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
  # Each check has a record with addresses in it: to relocate them is half of a short program's run.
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
    # The link compiles once more, and guesses wrong about fmt again, and about the size of a varint.
    add_link_options("$<$<CXX_COMPILER_ID:GNU>:-Wno-stringop-overflow;-Wno-stringop-overread>")
  endif()
endif()

if(BEACHDB_SANITIZE OR BEACHDB_TIDY)
  set(BEACHDB_QUICK ON)
endif()

# What runs for a moment and compiles for long (command lines, JSON, tests): under a sanitizer
# several times as fast to compile without the optimiser.
function(beachdb_compile_fast target)
  if(BEACHDB_QUICK)
    target_compile_options(${target} PRIVATE -O0)
  endif()
endfunction()

# With GCC, these checks of pointers are half of the time that it takes to compile sanitized code.
# Code that casts no bytes does without them: the address sanitizer still finds its bad accesses.
function(beachdb_without_pointer_checks target)
  if(BEACHDB_SANITIZE MATCHES "undefined" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(${target} PRIVATE
                           -fno-sanitize=vptr,null,alignment,pointer-overflow,object-size)
  endif()
endfunction()

# mold links the large sanitized programs many times as fast as the default linker.
if(BEACHDB_QUICK AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT BEACHDB_LTO)
  find_program(BEACHDB_MOLD mold)
  if(BEACHDB_MOLD AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 12.1)
    add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-fuse-ld=mold>)
  endif()
endif()

# Two links at most at once: a sanitized link takes about a gigabyte.
if(PROJECT_IS_TOP_LEVEL)
  set_property(GLOBAL PROPERTY JOB_POOLS link_pool=2)
  set(CMAKE_JOB_POOL_LINK link_pool)
endif()

set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)

# clang-tidy runs as a part of compiling, so ninja repeats it only for what has changed. The hash
# of the rules is on the command line: other rules, another command, a new run.
if(BEACHDB_TIDY)
  find_program(BEACHDB_CLANG_TIDY clang-tidy-14 REQUIRED)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
               "${PROJECT_SOURCE_DIR}/.clang-tidy")
  file(SHA256 "${PROJECT_SOURCE_DIR}/.clang-tidy" tidy_rules)
  set(BEACHDB_TIDY_COMMAND "${BEACHDB_CLANG_TIDY}" --quiet --extra-arg=-DTIDY_RULES=${tidy_rules})
endif()
function(beachdb_lint target)
  if(BEACHDB_TIDY)
    set_target_properties(${target} PROPERTIES CXX_CLANG_TIDY "${BEACHDB_TIDY_COMMAND}")
  endif()
  set_property(GLOBAL APPEND PROPERTY BEACHDB_LINTED ${target})
endfunction()

# Compilers and clang-tidy spend most of their time on the headers of others, so a quick build takes
# the files of a target as one (a unity build). Every other build compiles each file by itself.
function(beachdb_compile_together target)
  if(BEACHDB_QUICK)
    set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
    # GCC takes an included .cc file for a header, in which a local type would be a mistake.
    target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  endif()
endfunction()

# Builds that compile every file by itself can share the system headers that nearly all files get.
set(BEACHDB_PARSE_OPTIONS -w -fdelayed-template-parsing)
if(BEACHDB_PRECOMPILE)
  file(CONFIGURE OUTPUT "${PROJECT_BINARY_DIR}/common_headers.cc" CONTENT "")
  add_library(beachdb_common_headers OBJECT EXCLUDE_FROM_ALL
              "${PROJECT_BINARY_DIR}/common_headers.cc")
  target_precompile_headers(beachdb_common_headers PRIVATE <algorithm> <functional> <memory>
                            <optional> <string> <vector> <fmt/format.h>)
  if(BEACHDB_TIDY)
    target_compile_options(beachdb_common_headers PRIVATE ${BEACHDB_PARSE_OPTIONS})
  endif()
endif()
function(beachdb_precompile target)
  if(BEACHDB_PRECOMPILE)
    target_precompile_headers(${target} REUSE_FROM beachdb_common_headers)
  endif()
endfunction()

# In a unity build, a file may depend on the #include lines of another. `make lint` therefore parses
# each of the given sources and headers of a target by itself.
function(beachdb_parse_alone target)
  if(NOT BEACHDB_TIDY OR NOT ARGN)
    return()
  endif()
  set(sources "")
  foreach(file IN LISTS ARGN)
    if(file MATCHES "\\.h$")
      file(RELATIVE_PATH name "${PROJECT_SOURCE_DIR}" "${file}")
      set(header "${file}")
      set(file "${PROJECT_BINARY_DIR}/alone/${name}.cc")
      file(CONFIGURE OUTPUT "${file}" CONTENT "#include \"${header}\"\n")
    endif()
    list(APPEND sources "${file}")
  endforeach()
  add_library(${target}_alone OBJECT EXCLUDE_FROM_ALL ${sources})
  set_target_properties(${target}_alone PROPERTIES
    INCLUDE_DIRECTORIES $<TARGET_PROPERTY:${target},INCLUDE_DIRECTORIES>
    COMPILE_DEFINITIONS $<TARGET_PROPERTY:${target},COMPILE_DEFINITIONS>)
  target_compile_options(${target}_alone PRIVATE ${BEACHDB_PARSE_OPTIONS} -fsyntax-only)
  beachdb_precompile(${target}_alone)
  set_property(GLOBAL APPEND PROPERTY BEACHDB_LINTED ${target}_alone)
endfunction()
