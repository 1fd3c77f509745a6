# Chooses how much the compiler optimizes each source file in a release. Lower levels shorten
# the first `make run`.
#
#   -O3   the default
#   -O1   cold sources, which are not on the path of a request or a record
#   -Og   the cold sources of the tools. The linker may pick their copy of a template for a whole
#         program, so the library and the server do not use this level.

# These regular expressions match the names of the cold sources of a layer, without `.cc`.
set(BEACHDB_COLD_background
    "background_manual|background_space|database_directory|recovery|space_survey|version_finder")
set(BEACHDB_COLD_engine
    "checkpoint|explain.*|find_database|open_.*|read_only_environment|stats_json|.*_check")
foreach(layer backup file_views inspector)
  set(BEACHDB_COLD_${layer} ".*")
endforeach()
# All tools are cold, except those whose paths match this expression.
set(BEACHDB_HOT_TOOLS "/(import/[a-z_]+|beach/((load|export)[a-z_]*|(batch_)?records|scan))\\.cc$")

# Compiles the given sources of a target as one translation unit, with the option `level`.
function(beachdb_compile_cold target level)
  set(unit "${PROJECT_BINARY_DIR}/cold/${target}.cc")
  list(TRANSFORM ARGN REPLACE ".+" "#include \"\\0\"\n" OUTPUT_VARIABLE includes)
  string(JOIN "" includes ${includes})
  file(CONFIGURE OUTPUT "${unit}" CONTENT "${includes}")
  target_sources(${target} PRIVATE "${unit}")
  set_source_files_properties(${ARGN} PROPERTIES HEADER_FILE_ONLY ON)
  set_source_files_properties("${unit}" PROPERTIES COMPILE_OPTIONS ${level} SKIP_PRECOMPILE_HEADERS ON)
endfunction()

# Sets the optimization of a layer that is compiled as one unit. The other arguments are its sources.
function(beachdb_optimize_layer layer)
  set(cold "")
  set(cold_level -O1)
  if(layer STREQUAL "tools")
    set(cold_level -Og)
    set(cold ${ARGN})
    list(FILTER cold EXCLUDE REGEX "${BEACHDB_HOT_TOOLS}")
  elseif(DEFINED BEACHDB_COLD_${layer})
    set(cold ${ARGN})
    list(FILTER cold INCLUDE REGEX "/${layer}/(${BEACHDB_COLD_${layer}})\\.cc$")
  endif()
  if(cold)
    beachdb_compile_cold(beachdb_${layer} ${cold_level} ${cold})
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND layer MATCHES
     "^(cache|memtable|wal|sstable|compaction|tree|read|background|write|engine|protocol)$")
    # GCC limits the growth of a large unit, and would then not inline even tiny functions.
    # A precompiled header would silently restore the default limit.
    target_compile_options(beachdb_${layer} PRIVATE --param=inline-unit-growth=200)
    set_target_properties(beachdb_${layer} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  endif()
endfunction()
