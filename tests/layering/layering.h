// Holds the sources against the floor plan in src/LAYERS. Reads files only; builds nothing.
//
// What must hold, each with the number that the tests cite:
//   1. LAYERS is readable, and a layer stands only on layers above its own line, so there is no
//      circle of them.
//   2. Every folder of src/ is a layer or a group of layers, and every source is in a layer.
//   3. A file of src/<layer> includes, in quotes, only its own layer, those listed outside of
//      brackets, and the public API. A test (x_test.cc, x_test_util.h) may also include
//      tests/support and sim; nothing else may include a test's header.
//   4. The public API and the examples include nothing of ours but the public API.
//   5. No file includes itself over others: no circle of files.
//   6. Every layer has a README.md of 1 to 20 lines.
//   7. Nothing below the layer net includes what speaks to a network.
//   8. Only base, io, sim, net and tools include what makes a thread wait: whoever else waits does
//      it through them, so that all of it can run in the simulated world.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace beachdb {

// One line per fault, `path:line: what is wrong`; empty when all is well.
std::vector<std::string> CheckLayering(const std::filesystem::path& root);

}  // namespace beachdb
