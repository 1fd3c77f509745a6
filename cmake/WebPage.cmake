# Builds the page of the inspector from web/, and embeds its files in the programs. A change in web/
# recompiles only the generated file web_files.cc.
set(web "${PROJECT_SOURCE_DIR}/web")
file(GLOB_RECURSE web_sources CONFIGURE_DEPENDS "${web}/src/*" "${web}/static/*")
set(web_files "${PROJECT_BINARY_DIR}/web_files.cc")
add_custom_command(OUTPUT "${web_files}"
  COMMAND "${PROJECT_SOURCE_DIR}/scripts/setup/build-web" "${PROJECT_BINARY_DIR}/web"
  COMMAND ${CMAKE_COMMAND} -D "FOLDER=${PROJECT_BINARY_DIR}/web" -D "OUT=${web_files}"
          -P "${PROJECT_SOURCE_DIR}/cmake/EmbedFiles.cmake"
  DEPENDS ${web_sources} "${web}/package-lock.json" "${web}/tsconfig.json"
          "${PROJECT_SOURCE_DIR}/scripts/setup/build-web" "${PROJECT_SOURCE_DIR}/cmake/EmbedFiles.cmake"
  COMMENT "Building the page of the inspector" VERBATIM)

add_library(beachdb_web_files STATIC "${web_files}")
target_include_directories(beachdb_web_files PRIVATE "${PROJECT_SOURCE_DIR}/src/server/inspection")
target_compile_features(beachdb_web_files PRIVATE cxx_std_20)
target_compile_options(beachdb_web_files PRIVATE -Wno-overlength-strings)
target_link_libraries(beachdb_inspector PRIVATE beachdb_web_files)
