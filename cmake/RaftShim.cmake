# Defines beachdb_pkg_raft, the static library of the Rust crate in src/server/raft/consensus/shim.
# RunCargo.cmake looks for the Rust tools at build time, so all targets that do not use the layer
# consensus configure and build without them.

set(cargo_target_dir "${PROJECT_SOURCE_DIR}/build/cargo")
if(NOT "$ENV{CARGO_TARGET_DIR}" STREQUAL "")
  set(cargo_target_dir "$ENV{CARGO_TARGET_DIR}")
elseif(NOT PROJECT_IS_TOP_LEVEL)
  set(cargo_target_dir "${PROJECT_BINARY_DIR}/cargo")
endif()
set(BEACHDB_CARGO_TARGET_DIR "${cargo_target_dir}" CACHE PATH
    "Where cargo keeps the compiled crates, which all presets share")

add_library(beachdb_pkg_raft INTERFACE)

set(shim_folder "${PROJECT_SOURCE_DIR}/src/server/raft/consensus/shim")
set(shim_library "${PROJECT_BINARY_DIR}/libbeachdb_raft_shim.a")
file(GLOB shim_sources CONFIGURE_DEPENDS "${shim_folder}/Cargo.*" "${shim_folder}/src/*.rs")
add_custom_command(OUTPUT "${shim_library}"
  COMMAND ${CMAKE_COMMAND} -D "CRATE=${shim_folder}" -D "TARGET_DIR=${BEACHDB_CARGO_TARGET_DIR}"
          -D "RUST_TARGET=${BEACHDB_RUST_TARGET}" -D "OUTPUT=${shim_library}"
          -P "${PROJECT_SOURCE_DIR}/cmake/RunCargo.cmake"
  DEPENDS ${shim_sources} "${PROJECT_SOURCE_DIR}/cmake/RunCargo.cmake"
  COMMENT "Building the Rust crate around raft-rs"
  VERBATIM)
add_custom_target(beachdb_raft_shim DEPENDS "${shim_library}")
add_dependencies(beachdb_pkg_raft beachdb_raft_shim)
target_link_libraries(beachdb_pkg_raft INTERFACE "${shim_library}" Threads::Threads ${CMAKE_DL_LIBS} m)
