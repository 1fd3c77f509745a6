# Defines the tests of the layers. cmake/Layers.cmake defines the layers themselves.
#
#   <layer>/*_test.cc   become <layer>_test, which links that layer and the simulation
#   <layer>/*_test.c    each becomes a C99 program that runs in an empty directory

# The tests of these layers start real threads, so they also run under the thread sanitizer.
set(threaded_layers base io net sim cache memtable wal sstable tree write engine backup c peers daemon)

foreach(layer IN LISTS BEACHDB_LAYERS)
  set(labels ${layer} unit release asan)
  if(layer IN_LIST threaded_layers)
    list(APPEND labels tsan)
  endif()
  if(BEACHDB_UNIT_TESTS_${layer})
    beachdb_google_test(${layer}_test "${labels}" ${BEACHDB_UNIT_TESTS_${layer}})
    target_link_libraries(${layer}_test PRIVATE beachdb_${layer} beachdb_sim)
  endif()
  file(GLOB c_tests CONFIGURE_DEPENDS "${BEACHDB_FOLDER_${layer}}/*_test.c")
  foreach(source IN LISTS c_tests)
    cmake_path(GET source STEM name)
    add_executable(${layer}_${name} "${source}")
    beachdb_test_code(${layer}_${name})
    target_link_libraries(${layer}_${name} PRIVATE beachdb_${layer})
    beachdb_build_for_labels("${labels}" ${layer}_${name})
    beachdb_program_test(${layer}/${name} "${labels}" $<TARGET_FILE:${layer}_${name}>)
  endforeach()
endforeach()

target_sources(search_test PRIVATE server/data/types/memory_records_test_util.cc)

# c_test replaces operator new, so it cannot also link the one of Clang's thread sanitizer.
if(BEACHDB_SANITIZE STREQUAL "thread")
  target_link_options(c_test PRIVATE $<$<CXX_COMPILER_ID:Clang>:-fno-sanitize-link-c++-runtime>)
endif()
