# Empties DIRECTORY and runs PROGRAM in it, so that a database from an earlier run does no harm. If
# the file NEEDS does not exist, it prints REMEDY and skips the program.
#
#   cmake -D PROGRAM=... -D DIRECTORY=... [-D INTERPRETER=...] [-D NEEDS=... -D REMEDY=...]
#         -P RunInEmptyDirectory.cmake
if(NEEDS AND NOT EXISTS "${NEEDS}")
  message(STATUS "skipped: there is no ${NEEDS}: ${REMEDY}")
  return()
endif()
file(REMOVE_RECURSE "${DIRECTORY}")
file(MAKE_DIRECTORY "${DIRECTORY}")
execute_process(COMMAND ${INTERPRETER} "${PROGRAM}" WORKING_DIRECTORY "${DIRECTORY}"
                RESULT_VARIABLE result)
if(NOT result EQUAL 0)
  message(FATAL_ERROR "${PROGRAM} ended with ${result}")
endif()
