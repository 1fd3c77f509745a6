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

# Use the same portable instruction set on every machine and in every build, so that bugs do not
# depend on the processor of the build machine.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  add_compile_options(-march=x86-64-v2)
  # Record the required instruction set in one object file that every program links. The loader then
  # rejects an older processor with a message, instead of crashing later on an illegal instruction.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 11)
    set_property(SOURCE "${PROJECT_SOURCE_DIR}/src/common/base/crc32c.cc" APPEND PROPERTY
                 COMPILE_OPTIONS -mneeded)
    set_property(SOURCE "${PROJECT_SOURCE_DIR}/src/common/base/crc32c.cc" PROPERTY
                 SKIP_PRECOMPILE_HEADERS ON)
  endif()
elseif(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64|arm64")
  # Compute the same results as on x86-64, where char is signed and multiplications are not fused
  # with additions. GCC's notes about the calling conventions of its older versions do not apply.
  add_compile_options(-fsigned-char -ffp-contract=off $<$<CXX_COMPILER_ID:GNU>:-Wno-psabi>)
endif()

# Make __FILE__ relative, such as "src/common/base/arena.cc", wherever the source tree is located.
add_compile_options("-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=")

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
      -Wno-restrict)
    if(BEACHDB_SANITIZE)
      # Sanitizer instrumentation hides the data flow that these warnings need, which causes false
      # positives.
      add_compile_options(-Wno-maybe-uninitialized -Wno-stringop-overflow -Wno-array-bounds)
    endif()
  elseif(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    add_compile_options("$<$<COMPILE_LANGUAGE:CXX>:-Wthread-safety>" -Wimplicit-fallthrough)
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

if(BEACHDB_SANITIZE OR BEACHDB_TIDY)
  set(BEACHDB_QUICK ON)
endif()

# GCC's garbage collector takes a twentieth of the time of a large unit, so run it less often if the
# machine has the memory.
cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
if(BEACHDB_SANITIZE AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND memory_mib GREATER 12000)
  add_compile_options(--param=ggc-min-heapsize=1000000)
endif()

# Disables optimisation for a target in quick builds. Use it for code that runs briefly but compiles
# slowly, such as option parsing, JSON and tests. With a sanitizer, it then compiles several times
# faster.
function(beachdb_compile_fast target)
  if(BEACHDB_QUICK)
    target_compile_options(${target} PRIVATE -O0)
  endif()
endfunction()

# Disables UBSan's pointer checks for a target. With GCC, they take half of the compile time of
# sanitized code. Use it for code that does not cast raw bytes. The address sanitizer still detects
# its invalid accesses.
function(beachdb_without_pointer_checks target)
  if(BEACHDB_SANITIZE MATCHES "undefined" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(${target} PRIVATE
                           -fno-sanitize=vptr,null,alignment,pointer-overflow,object-size)
  endif()
endfunction()

# mold links the large sanitized programs many times faster than the default linker.
if(BEACHDB_QUICK AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT BEACHDB_LTO AND
   NOT CMAKE_CROSSCOMPILING)
  find_program(BEACHDB_MOLD mold)
  if(BEACHDB_MOLD AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 12.1)
    add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-fuse-ld=mold>)
  endif()
endif()

# Run at most two links at once, because a sanitized link needs about a gigabyte of memory.
if(PROJECT_IS_TOP_LEVEL)
  set_property(GLOBAL PROPERTY JOB_POOLS link_pool=2)
  set(CMAKE_JOB_POOL_LINK link_pool)
endif()

set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)

# clang-tidy runs in place of each compilation, so ninja repeats it only for changed files. The
# object files are empty, so nothing is linked. The hash of .clang-tidy is on the command line, so
# that changing the rules rechecks every file.
if(BEACHDB_TIDY)
  find_program(BEACHDB_CLANG_TIDY_22 clang-tidy-22 REQUIRED)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
               "${PROJECT_SOURCE_DIR}/.clang-tidy")
  file(SHA256 "${PROJECT_SOURCE_DIR}/.clang-tidy" tidy_rules)
  set(BEACHDB_LINT_FILE "${PROJECT_SOURCE_DIR}/scripts/check/lint-file")
  set(CMAKE_CXX_LINK_EXECUTABLE "<CMAKE_COMMAND> -E touch <TARGET>")
endif()

# Adds a target to `make lint`. Further arguments are options for clang-tidy.
function(beachdb_lint target)
  if(BEACHDB_TIDY)
    set(launcher "${BEACHDB_LINT_FILE}" "${BEACHDB_CLANG_TIDY_22}"
                 --extra-arg=-DTIDY_RULES=${tidy_rules} ${ARGN} --)
    set_target_properties(${target} PROPERTIES CXX_COMPILER_LAUNCHER "${launcher}")
  endif()
  set_property(GLOBAL APPEND PROPERTY BEACHDB_LINTED ${target})
endfunction()

# Compiles all files of a target as one translation unit (a unity build) in quick builds. This helps
# because compilers and clang-tidy spend most of their time on third-party headers. Other builds
# compile each file separately, unless the argument ALWAYS follows the target.
function(beachdb_compile_together target)
  if(BEACHDB_QUICK OR "ALWAYS" IN_LIST ARGN)
    set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
    # GCC treats an included .cc file as a header, and would warn about its file-local types.
    target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  endif()
endfunction()

# Makes a unity build of the target compile each folder of its sources as a unit of its own.
function(beachdb_compile_by_folder target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  foreach(source IN LISTS ARGN)
    get_filename_component(folder "${source}" DIRECTORY)
    get_filename_component(folder "${folder}" NAME)
    set_source_files_properties("${source}" PROPERTIES UNITY_GROUP "${folder}")
  endforeach()
endfunction()

# Builds with many translation units can precompile the system headers that nearly all files
# include.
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
  if(BEACHDB_TIDY OR BEACHDB_UNITY)
    # Most files include these slow headers through beachdb/result.h and base/mutex.h.
    target_precompile_headers(beachdb_common_headers PRIVATE <chrono> <condition_variable> <mutex>
                              <variant>)
  endif()
  if(BEACHDB_UNITY AND NOT BEACHDB_TIDY)
    target_precompile_headers(beachdb_common_headers PRIVATE <atomic> <charconv> <deque> <list>
                              <map> <set> <span> <unordered_map>)
  endif()
endif()
function(beachdb_precompile target)
  if(BEACHDB_PRECOMPILE)
    target_precompile_headers(${target} REUSE_FROM beachdb_common_headers)
    # With a precompiled header, GCC 12 reports false overflows inside std::string.
    if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
      target_compile_options(${target} PRIVATE -Wno-array-bounds -Wno-stringop-overread)
    endif()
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
    CXX_COMPILER_LAUNCHER "${BEACHDB_LINT_FILE};--"
    INCLUDE_DIRECTORIES $<TARGET_PROPERTY:${target},INCLUDE_DIRECTORIES>
    COMPILE_DEFINITIONS $<TARGET_PROPERTY:${target},COMPILE_DEFINITIONS>)
  target_compile_options(${target}_alone PRIVATE ${BEACHDB_PARSE_OPTIONS})
  beachdb_precompile(${target}_alone)
  set_property(GLOBAL APPEND PROPERTY BEACHDB_PARSED_ALONE ${target}_alone)
endfunction()
