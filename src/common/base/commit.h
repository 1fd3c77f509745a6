// Tells a program which sources it was built from. The build generates the definition and links it
// only into programs, so that a new commit does not change the libraries or the tests.
#pragma once

namespace beachdb {

// Returns the text that --version prints after the name of the program, such as
// "0.4.0 (commit 1a2b3c4d)". The commit ends with "-dirty" if the checkout had uncommitted changes,
// and is "unknown" if the sources came neither from git nor from `git archive`.
const char* VersionAndCommit();

}  // namespace beachdb
