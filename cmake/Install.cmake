# Builds the libraries that other projects link, and defines the install rules:
#
#   lib/libbeachdb.a (beachdb::beachdb)        the static library; dependencies come from the system
#   lib/libbeachdb.so (beachdb::shared)        exports only the public API (cmake/ExportMap.cmake)
#   lib/libbeachdb-client.a (beachdb::client)  the client for beachd; needs the static library
#   include/beachdb/                           the public headers
#   lib/cmake/beachdb/                         the files for find_package(beachdb)
#   lib/pkgconfig/                             beachdb.pc (shared), beachdb-static.pc, beachdb-client.pc
#   bin/                                       the programs for users, without crash and bench
#   share/man, share/*completion*              manual pages and shell completions
#
# The install components are runtime (needed to run a linked program), dev (needed to link one),
# tools and server. tests/packages/install/ builds external projects against the installed files.
#
# On Debian, libraries go into the multi-arch folder under any prefix, because the linker and
# pkg-config search that folder in both /usr and /usr/local.
if(CMAKE_LIBRARY_ARCHITECTURE AND EXISTS /etc/debian_version)
  set(CMAKE_INSTALL_LIBDIR "lib/${CMAKE_LIBRARY_ARCHITECTURE}" CACHE PATH "Where libraries go")
endif()
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

# ---- the two libraries --------------------------------------------------------------------------

# Reuse the object files of the layers, so that nothing is compiled twice.
set(library_objects "")
set(library_packages "")
foreach(layer IN LISTS BEACHDB_BELOW_engine ITEMS engine backup c)
  get_target_property(type beachdb_${layer} TYPE)
  if(type STREQUAL "STATIC_LIBRARY")
    list(APPEND library_objects $<TARGET_OBJECTS:beachdb_${layer}>)
  endif()
  foreach(package IN LISTS BEACHDB_PACKAGES_${layer})
    if(BEACHDB_${package}_LIBRARY)
      list(APPEND library_packages ${package})
    endif()
  endforeach()
endforeach()
list(REMOVE_DUPLICATES library_packages)

add_library(beachdb_static STATIC ${library_objects})
add_library(beachdb_shared SHARED ${library_objects})
add_library(beachdb::shared ALIAS beachdb_shared)
foreach(library static shared)
  set_target_properties(beachdb_${library} PROPERTIES OUTPUT_NAME beachdb LINKER_LANGUAGE CXX)
  target_include_directories(beachdb_${library} INTERFACE
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
    $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
endforeach()
set_target_properties(beachdb_static PROPERTIES EXPORT_NAME beachdb)
set(export_map "${PROJECT_BINARY_DIR}/libbeachdb.map")
add_custom_command(OUTPUT "${export_map}"
  COMMAND ${CMAKE_COMMAND} -D "OUT=${export_map}" -D "HEADERS=${api_headers}"
          -P "${PROJECT_SOURCE_DIR}/cmake/ExportMap.cmake"
  DEPENDS ${api_headers} "${PROJECT_SOURCE_DIR}/cmake/ExportMap.cmake" VERBATIM)
target_sources(beachdb_shared PRIVATE "${export_map}")
# C programs that were linked with any release keep working, so the soname does not follow the version.
set_target_properties(beachdb_shared PROPERTIES
  EXPORT_NAME shared
  VERSION ${PROJECT_VERSION}
  SOVERSION 0.1
  LINK_DEPENDS "${export_map}")
target_link_options(beachdb_shared PRIVATE "-Wl,--version-script=${export_map}")

set(beachdb_system_libraries "")  # linker flags for the pkg-config files
foreach(package IN LISTS library_packages)
  target_link_libraries(beachdb_shared PRIVATE beachdb_pkg_${package})
  cmake_path(GET BEACHDB_${package}_LIBRARY STEM name)
  string(REGEX REPLACE "^lib" "-l" name "${name}")
  target_link_libraries(beachdb_static INTERFACE ${name})
  string(APPEND beachdb_system_libraries " ${name}")
endforeach()
target_link_libraries(beachdb_static INTERFACE Threads::Threads)
target_link_libraries(beachdb_shared PRIVATE Threads::Threads)

# The library installs a signal handler and starts threads, so it must never be unloaded.
target_link_options(beachdb_shared PRIVATE "-Wl,-z,nodelete")
# Make the loader reject a processor that lacks the instruction set chosen in Compiler.cmake,
# instead of crashing later on an illegal instruction. mold, which links debug builds, lacks the option.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64" AND
   (CMAKE_BUILD_TYPE STREQUAL "Release" OR NOT BEACHDB_FAST_LINKER))
  foreach(target IN ITEMS beachdb_shared beachd ${BEACHDB_TOOL_PROGRAMS})
    if(TARGET ${target})
      target_link_options(${target} PRIVATE "-Wl,-z,x86-64-v2")
    endif()
  endforeach()
endif()

# ---- install rules ------------------------------------------------------------------------------

install(TARGETS beachdb_shared EXPORT beachdb
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT runtime NAMELINK_COMPONENT dev)
install(TARGETS beachdb_static EXPORT beachdb
  ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT dev)
install(FILES ${api_headers} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/beachdb COMPONENT dev)
set(pkg_configs beachdb beachdb-static)
if(BEACHDB_PROGRAMS)
  add_library(beachdb_client_archive STATIC $<TARGET_OBJECTS:beachdb_client>
    $<TARGET_OBJECTS:beachdb_net> $<TARGET_OBJECTS:beachdb_protocol> $<TARGET_OBJECTS:beachdb_text>)
  set_target_properties(beachdb_client_archive PROPERTIES
    OUTPUT_NAME beachdb-client EXPORT_NAME client LINKER_LANGUAGE CXX)
  target_link_libraries(beachdb_client_archive INTERFACE beachdb_static -lssl -lcrypto)
  install(TARGETS beachdb_client_archive EXPORT beachdb
    ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT dev)
  list(APPEND pkg_configs beachdb-client)
  install(TARGETS beachd RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT server)
  install(FILES packaging/monitoring/beachdb-alerts.yml packaging/monitoring/beachdb-dashboard.json
    DESTINATION ${CMAKE_INSTALL_DATADIR}/beachdb/monitoring COMPONENT server)
  set(user_programs ${BEACHDB_TOOL_PROGRAMS})
  list(REMOVE_ITEM user_programs crash)
  install(TARGETS ${user_programs} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT tools)
  # Generate the manual pages and shell completions by running the programs.
  set(said "${PROJECT_BINARY_DIR}/said")
  file(MAKE_DIRECTORY "${said}")
  set(pages "")
  foreach(program IN LISTS user_programs ITEMS beachd)
    add_custom_command(OUTPUT "${said}/${program}.1"
      COMMAND ${program} --man > "${said}/${program}.1" DEPENDS ${program} VERBATIM)
    list(APPEND pages "${said}/${program}.1")
  endforeach()
  set(completions "")
  foreach(shell_file bash=beach zsh=_beach fish=beach.fish)
    string(REPLACE "=" ";" pair "${shell_file}")
    list(GET pair 0 shell)
    list(GET pair 1 file)
    add_custom_command(OUTPUT "${said}/${file}"
      COMMAND beach completion ${shell} > "${said}/${file}" DEPENDS beach VERBATIM)
    list(APPEND completions "${said}/${file}")
  endforeach()
  add_custom_target(said ALL DEPENDS ${pages} ${completions})
  list(POP_BACK pages server_page)
  install(FILES ${server_page} DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT server)
  install(FILES ${pages} DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT tools)
  install(FILES "${said}/beach" COMPONENT tools
    DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/bash-completion/completions)
  install(FILES "${said}/_beach" COMPONENT tools
    DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/zsh/vendor-completions)
  install(FILES "${said}/beach.fish" COMPONENT tools
    DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/fish/vendor_completions.d)
endif()

set(package_folder ${CMAKE_INSTALL_LIBDIR}/cmake/beachdb)
install(EXPORT beachdb NAMESPACE beachdb:: FILE beachdbTargets.cmake
  DESTINATION ${package_folder} COMPONENT dev)
configure_package_config_file(cmake/beachdbConfig.cmake.in
  "${PROJECT_BINARY_DIR}/beachdbConfig.cmake" INSTALL_DESTINATION ${package_folder})
write_basic_package_version_file("${PROJECT_BINARY_DIR}/beachdbConfigVersion.cmake"
  COMPATIBILITY SameMajorVersion)
install(FILES "${PROJECT_BINARY_DIR}/beachdbConfig.cmake"
              "${PROJECT_BINARY_DIR}/beachdbConfigVersion.cmake"
  DESTINATION ${package_folder} COMPONENT dev)

# Generate the .pc files at install time, because they contain the installation prefix. They are
# generated in the build folder, so simultaneous installations from that folder take turns.
file(TOUCH "${PROJECT_BINARY_DIR}/install.lock")
install(CODE "file(LOCK \"${PROJECT_BINARY_DIR}/install.lock\")" COMPONENT dev)
foreach(name IN LISTS pkg_configs)
  install(CODE "
    set(BEACHDB_PREFIX \"\${CMAKE_INSTALL_PREFIX}\")
    set(BEACHDB_LIBDIR \"${CMAKE_INSTALL_LIBDIR}\")
    set(BEACHDB_INCLUDEDIR \"${CMAKE_INSTALL_INCLUDEDIR}\")
    set(BEACHDB_VERSION \"${PROJECT_VERSION}\")
    set(BEACHDB_SYSTEM_LIBRARIES \"${beachdb_system_libraries}\")
    configure_file(\"${PROJECT_SOURCE_DIR}/cmake/${name}.pc.in\"
                   \"${PROJECT_BINARY_DIR}/${name}.pc\" @ONLY)"
    COMPONENT dev)
  install(FILES "${PROJECT_BINARY_DIR}/${name}.pc"
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT dev)
endforeach()
