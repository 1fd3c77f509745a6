# Builds the static library of a Rust crate, without using the network.
#
#   cmake -D CRATE=folder -D TARGET_DIR=folder -D OUTPUT=libname.a [-D RUST_TARGET=triple]
#         -P RunCargo.cmake
cmake_minimum_required(VERSION 3.25)

find_program(cargo cargo PATHS "$ENV{HOME}/.cargo/bin")
find_program(protoc protoc HINTS /usr/bin)
if(NOT cargo OR NOT protoc)
  message(FATAL_ERROR "beachd needs cargo 1.85 or newer and protoc: run scripts/setup/install-rust")
endif()
set(ENV{PROTOC} "${protoc}")

# Several source trees may share the target directory. Cargo compares only modification times, so
# it could reuse the library of another tree. A digest of the sources in the options prevents that,
# and the lock keeps other builds from replacing the library before it is copied.
file(GLOB sources "${CRATE}/src/*.rs")
set(digest "")
foreach(source IN LISTS sources)
  file(SHA256 "${source}" source_digest)
  string(SHA256 digest "${digest}${source_digest}")
endforeach()
file(MAKE_DIRECTORY "${TARGET_DIR}")
file(REAL_PATH "${TARGET_DIR}" TARGET_DIR)
file(LOCK "${TARGET_DIR}" DIRECTORY)

set(target_option "")
if(RUST_TARGET)
  set(target_option --target "${RUST_TARGET}")
endif()
execute_process(
  COMMAND "${cargo}" rustc --quiet --frozen --release --lib --target-dir "${TARGET_DIR}"
          ${target_option} -- -C "metadata=${digest}"
  WORKING_DIRECTORY "${CRATE}" RESULT_VARIABLE result)
if(NOT result EQUAL 0)
  message(FATAL_ERROR "cargo could not build ${CRATE}. If a crate is missing or cargo is older "
                      "than 1.85, run scripts/setup/install-rust")
endif()
cmake_path(GET OUTPUT FILENAME name)
file(COPY_FILE "${TARGET_DIR}/${RUST_TARGET}/release/${name}" "${OUTPUT}")
