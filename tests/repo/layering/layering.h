// Checks the sources against the dependencies that src/LAYERS allows. The check only reads files.
//
// The tests refer to these rules by number:
//   1. LAYERS is well formed, and a layer depends only on layers on earlier lines. The layers
//      therefore have no cycle.
//   2. Every folder in src/ is a layer or a group of layers, and every source file is in a layer.
//   3. A file may include only its own layer, the public API, and the layers that LAYERS lists for
//      it outside parentheses. A test (x_test.cc, x_test_util.h) may also include tests/support and
//      sim. Only tests may include test headers.
//   4. The public API and the examples include no BeachDB header outside the public API.
//   5. There is no include cycle between files.
//   6. Every layer has a README.md of 1 to 20 lines.
//   7. No layer below net includes a system header for networking.
//   8. Only base, io, sim, net and tools include system headers for threads and blocking. All other
//      layers wait through those, so that they can run in the simulation.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace beachdb {

// Returns one line per violation, in the form `path:line: what is wrong`. The result is empty if
// there are none.
std::vector<std::string> CheckLayering(const std::filesystem::path& root);

}  // namespace beachdb
