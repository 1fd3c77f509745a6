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

# Lists the sources and the tests of one layer. A layer may have one level of subfolders.
function(beachdb_layer_files layer out_sources out_tests)
  set(folder "${PROJECT_SOURCE_DIR}/src/${BEACHDB_FOLDER_${layer}}")
  file(GLOB sources CONFIGURE_DEPENDS "${folder}/*.cc" "${folder}/*/*.cc")
  # x_test.cc is a test. x_test_util.h and x_test_util.cc are helpers for the tests of the layer.
  set(tests ${sources})
  list(FILTER tests INCLUDE REGEX "_test(_[a-z]+)?\\.cc$")
  list(FILTER sources EXCLUDE REGEX "_(test(_[a-z]+)?|main)\\.cc$")
  set(${out_sources} ${sources} PARENT_SCOPE)
  set(${out_tests} ${tests} PARENT_SCOPE)
endfunction()

# These layers spend their time in other layers, in libraries or in waiting, so a release compiles
# them with -O1. That saves about a quarter of their compile time.
set(cold_layers objects reports archive predecessor history undo http file_views inspector tools)

# Defines the static library `target` from the sources in the further arguments. The only compiler
# options that differ between the layers are set here.
function(beachdb_layer_library target layer)
  set(options "")
  if(CMAKE_BUILD_TYPE STREQUAL "Release" AND layer IN_LIST cold_layers)
    set(options -O1)
  elseif(CMAKE_BUILD_TYPE STREQUAL "Release" AND BEACHDB_UNITY AND
         BEACHDB_FOLDER_${layer} MATCHES "^storage/")
    # GCC limits the growth of a large unit, and would then not inline even tiny functions.
    set(options $<$<CXX_COMPILER_ID:GNU>:--param=inline-unit-growth=200>)
  elseif(BEACHDB_SANITIZE AND NOT BEACHDB_LIBFUZZER AND
         BEACHDB_FOLDER_${layer} MATCHES "^(server/|tools$)")
    # Optimising these layers with a sanitizer takes longer than it saves in the tests.
    set(options -O0)
  endif()
  add_library(${target} STATIC ${ARGN})
  beachdb_compile_by_folder(${target})
  target_compile_options(${target} PRIVATE ${options})
  string(MAKE_C_IDENTIFIER "layers${options}" kind)
  beachdb_precompile_headers(${target} ${kind})
endfunction()

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/src/LAYERS")
file(STRINGS "${PROJECT_SOURCE_DIR}/src/LAYERS" layer_lines REGEX "^[a-z]")
set(BEACHDB_LAYERS "")
foreach(line IN LISTS layer_lines)
  string(REGEX REPLACE "[()]" " " line "${line}")
  if(NOT line MATCHES "^(([a-z_]+/)*([a-z_]+)):([a-z_ ]*)$")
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
elseif(NOT TARGET beachdb_pkg_context)
  list(REMOVE_ITEM BEACHDB_LAYERS sim)
endif()

foreach(layer IN LISTS BEACHDB_LAYERS)
  set(below ${BEACHDB_BELOW_${layer}})
  beachdb_layer_files(${layer} sources BEACHDB_UNIT_TESTS_${layer})
  if(layer STREQUAL "tools")
    # Only the program crash and its tests need this folder, so it becomes a library of its own.
    set(crash_sources ${sources})
    list(FILTER crash_sources INCLUDE REGEX "/tools/crash/[^/]+$")
    list(REMOVE_ITEM sources ${crash_sources})
    beachdb_layer_library(beachdb_crash_harness tools ${crash_sources})
    target_link_libraries(beachdb_crash_harness PUBLIC beachdb_tools)
  endif()
  if(sources)
    beachdb_layer_library(beachdb_${layer} ${layer} ${sources})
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

# Applications link this target. It contains the whole engine and the C API, but exposes only the
# public headers.
add_library(beachdb INTERFACE)
add_library(beachdb::beachdb ALIAS beachdb)
target_link_libraries(beachdb INTERFACE beachdb_api $<LINK_ONLY:beachdb_c>)
