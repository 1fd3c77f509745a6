# Turns src/LAYERS into libraries. The line `storage/sstable: base io kv cache` becomes the static
# library beachdb_sstable, which is built from src/storage/sstable/*.cc and linked to exactly those
# four layers. A layer without a .cc file is an INTERFACE library. With BEACHDB_LIBRARY_ALONE, only
# the layer c and the layers below it are built.

# This target holds the public headers, which every layer may include.
file(GLOB api_headers CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/include/beachdb/*.h")
add_library(beachdb_api INTERFACE)
target_sources(beachdb_api INTERFACE FILE_SET HEADERS
               BASE_DIRS "${PROJECT_SOURCE_DIR}/include" FILES ${api_headers})
target_include_directories(beachdb_api INTERFACE "${PROJECT_SOURCE_DIR}/include")
target_compile_features(beachdb_api INTERFACE cxx_std_20)

# Lists the sources, headers and tests of one layer. A layer may have one level of subfolders.
function(beachdb_layer_files layer out_sources out_headers out_tests)
  set(folder "${PROJECT_SOURCE_DIR}/src/${BEACHDB_FOLDER_${layer}}")
  file(GLOB sources CONFIGURE_DEPENDS "${folder}/*.cc" "${folder}/*/*.cc")
  file(GLOB headers CONFIGURE_DEPENDS "${folder}/*.h" "${folder}/*/*.h")
  # x_test.cc is a test. x_test_util.h and x_test_util.cc are helpers for the tests of the layer.
  set(tests ${sources})
  list(FILTER tests INCLUDE REGEX "_test(_[a-z]+)?\\.cc$")
  list(FILTER sources EXCLUDE REGEX "_(test(_[a-z]+)?|main)\\.cc$")
  list(FILTER headers EXCLUDE REGEX "_test_[a-z]+\\.h$")
  # A header with its own .cc file needs no separate check that it is self-contained, because that
  # file includes it first.
  list(TRANSFORM sources REPLACE "\\.cc$" ".h" OUTPUT_VARIABLE included_first)
  list(REMOVE_ITEM headers ${included_first})
  set(${out_sources} ${sources} PARENT_SCOPE)
  set(${out_headers} ${headers} PARENT_SCOPE)
  set(${out_tests} ${tests} PARENT_SCOPE)
endfunction()

# Lowers the optimisation of the sources of a layer that are not on the path of a request or a record.
function(beachdb_mark_cold_sources layer)
  if(layer MATCHES "^(file_views|inspector)$")
    beachdb_compile_cold(beachdb_${layer} ${ARGN})
  elseif(layer STREQUAL "tools")
    set(cold "")
    foreach(source IN LISTS ARGN)
      file(STRINGS "${source}" parses_options REGEX "^#include <CLI/")
      if(parses_options OR source MATCHES "/(crash|inspect)/[^/]*$" OR
         source MATCHES "/beach/(backup|cluster|stats)\\.cc$")
        list(APPEND cold "${source}")
      endif()
    endforeach()
    beachdb_compile_cold(beachdb_tools ${cold})
  endif()
endfunction()

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/src/LAYERS")
file(STRINGS "${PROJECT_SOURCE_DIR}/src/LAYERS" layer_lines REGEX "^[a-z]")
set(BEACHDB_LAYERS "")
foreach(line IN LISTS layer_lines)
  string(REGEX REPLACE "[()]" " " line "${line}")
  if(NOT line MATCHES "^(([a-z_]+/)?([a-z_]+)):([a-z_ ]*)$")
    message(FATAL_ERROR "src/LAYERS: cannot read the line '${line}'")
  endif()
  set(layer "${CMAKE_MATCH_3}")
  set(BEACHDB_FOLDER_${layer} "${CMAKE_MATCH_1}")
  separate_arguments(below UNIX_COMMAND "${CMAKE_MATCH_4}")
  foreach(lower IN LISTS below)
    if(NOT lower IN_LIST BEACHDB_LAYERS)
      message(FATAL_ERROR "src/LAYERS: ${layer} stands on ${lower}, which is not below it")
    endif()
  endforeach()
  list(APPEND BEACHDB_LAYERS ${layer})
  set(BEACHDB_BELOW_${layer} ${below})
endforeach()

if(BEACHDB_LIBRARY_ALONE)
  set(needed c)
  foreach(round IN LISTS BEACHDB_LAYERS)  # enough rounds to reach all indirect dependencies
    foreach(layer IN LISTS needed)
      list(APPEND needed ${BEACHDB_BELOW_${layer}})
    endforeach()
    list(REMOVE_DUPLICATES needed)
  endforeach()
  foreach(layer IN LISTS BEACHDB_LAYERS)
    if(NOT layer IN_LIST needed)
      list(REMOVE_ITEM BEACHDB_LAYERS ${layer})
    endif()
  endforeach()
endif()

foreach(layer IN LISTS BEACHDB_LAYERS)
  set(below ${BEACHDB_BELOW_${layer}})
  beachdb_layer_files(${layer} sources headers BEACHDB_UNIT_TESTS_${layer})
  if(sources)
    add_library(beachdb_${layer} STATIC ${sources})
    if(BEACHDB_UNITY AND (BEACHDB_LTO OR CMAKE_BUILD_TYPE STREQUAL "Release"))
      # The headers of these files take most of the time, and the compiler can inline across them.
      beachdb_compile_together(beachdb_${layer} ALWAYS)
      beachdb_mark_cold_sources(${layer} ${sources})
      if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND layer MATCHES
         "^(cache|memtable|wal|sstable|compaction|tree|read|background|write|engine|protocol)$")
        # GCC limits the growth of a large unit, and would then not inline even tiny functions.
        # A precompiled header would silently restore the default limit.
        target_compile_options(beachdb_${layer} PRIVATE --param=inline-unit-growth=200)
        set_target_properties(beachdb_${layer} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
      endif()
    else()
      beachdb_compile_together(beachdb_${layer})
    endif()
    if(layer MATCHES "^(types|commands)$")
      beachdb_compile_by_folder(beachdb_${layer} ${sources})
    endif()
    if(layer STREQUAL "c")
      # In a unity build, clang-tidy treats these .cc files as headers and would reject their global
      # using-declarations.
      beachdb_lint(beachdb_c --checks=-google-global-names-in-headers)
    else()
      beachdb_lint(beachdb_${layer})
    endif()
    if(layer MATCHES "^(backup|c|text|stream|protocol|rdb|rdb_keys|client|cluster|raft_store|consensus|peers|snapshots|replication|types|scripts|service|commands|http|file_views|inspector|daemon|tools)$")
      beachdb_parse_alone(beachdb_${layer} ${sources} ${headers})
    elseif(BEACHDB_TIDY)
      # bench-instructions already compiles these layers' sources separately. Parse them together,
      # to check that clang 14, which builds the fuzzers, accepts them.
      set(together "${PROJECT_BINARY_DIR}/alone/${layer}.cc")
      list(TRANSFORM sources REPLACE ".+" "#include \"\\0\"\n" OUTPUT_VARIABLE includes)
      string(JOIN "" includes ${includes})
      file(CONFIGURE OUTPUT "${together}" CONTENT "${includes}")
      beachdb_parse_alone(beachdb_${layer} ${headers} "${together}")
    endif()
    if(NOT BEACHDB_QUICK)
      beachdb_precompile(beachdb_${layer})
    endif()
    if(layer MATCHES "^(text|net|protocol|rdb|rdb_keys|client|cluster|raft_store|consensus|peers|snapshots|replication|types|scripts|service|commands|http|file_views|inspector|daemon)$")
      beachdb_compile_fast(beachdb_${layer})
    endif()
    if(layer MATCHES "^(text|rdb_keys|client|cluster|raft_store|consensus|peers|snapshots|replication|types|scripts|service|commands|http|file_views|inspector|daemon|tools)$")
      beachdb_without_pointer_checks(beachdb_${layer})
    endif()
    if(layer STREQUAL "tools")
      beachdb_compile_fast(beachdb_tools)
      if(NOT BEACHDB_PROGRAMS)  # then only the tests need it, if they are built
        set_target_properties(beachdb_tools PROPERTIES EXCLUDE_FROM_ALL ON)
      endif()
    endif()
    set(visibility PUBLIC)
  else()
    add_library(beachdb_${layer} INTERFACE)
    set(visibility INTERFACE)
  endif()
  get_filename_component(include_root "${PROJECT_SOURCE_DIR}/src/${BEACHDB_FOLDER_${layer}}" DIRECTORY)
  target_include_directories(beachdb_${layer} ${visibility} "${include_root}")
  list(TRANSFORM below PREPEND beachdb_)
  target_link_libraries(beachdb_${layer} ${visibility} beachdb_api ${below} Threads::Threads)
  foreach(package IN LISTS BEACHDB_PACKAGES_${layer})
    target_link_libraries(beachdb_${layer} ${visibility} beachdb_pkg_${package})
  endforeach()
endforeach()

set_property(SOURCE "${PROJECT_SOURCE_DIR}/src/c/library.cc" APPEND PROPERTY
             COMPILE_DEFINITIONS "BEACHDB_VERSION=\"${PROJECT_VERSION}\"")
if(TARGET beachdb_service)
  target_compile_definitions(beachdb_service PRIVATE BEACHDB_VERSION="${PROJECT_VERSION}")
endif()

# Applications link this target. It contains the whole engine and the C API, but exposes only the
# public headers.
add_library(beachdb INTERFACE)
add_library(beachdb::beachdb ALIAS beachdb)
target_link_libraries(beachdb INTERFACE beachdb_api $<LINK_ONLY:beachdb_c>)
