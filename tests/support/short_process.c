// Sets the defaults of AddressSanitizer for the command-line tools, which the tests start thousands
// of times. Registering the global variables and searching for leaks would take 60% of a short run.
// The test programs, which link the same code, keep both checks.

// NOLINTBEGIN(bugprone-reserved-identifier): the sanitizer looks for this name
const char* __asan_default_options(void);
const char* __asan_default_options(void) { return "detect_leaks=0:report_globals=0"; }
// NOLINTEND(bugprone-reserved-identifier)
