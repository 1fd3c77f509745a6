// Runs a fuzz target on files without libFuzzer, so that a build with any compiler can replay the
// committed corpus. The empty input is always run as well.
//
//   fuzz_replay TARGET [FILE or FOLDER...]      TARGET is a name such as table
//
// The exit code is 0 if all inputs ran, and 2 if the target is unknown or an argument cannot be
// read. A failing input crashes the process.
#include <dlfcn.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

namespace {

namespace fs = std::filesystem;

using Target = int (*)(const std::uint8_t* data, std::size_t size);

// Returns the target's LLVMFuzzerTestOneInput, which CMakeLists.txt has renamed, or nullptr.
Target FindTarget(const std::string& name) {
  return reinterpret_cast<Target>(::dlsym(RTLD_DEFAULT, ("beachdb_fuzz_" + name).c_str()));
}

// Returns the files under `root` in sorted order, so that the output is reproducible.
std::vector<fs::path> FilesUnder(const fs::path& root) {
  if (!fs::is_directory(root)) return {root};
  std::vector<fs::path> files;
  for (const auto& entry : fs::recursive_directory_iterator(root)) {
    if (entry.is_regular_file()) files.push_back(entry.path());
  }
  std::sort(files.begin(), files.end());
  return files;
}

// Runs the target on one file, and returns false if it cannot be read. The buffer has exactly the
// size of the input, so that ASan detects a read of even one byte past its end.
bool ReplayFile(Target target, const fs::path& path) {
  std::ifstream in(path, std::ios::binary);
  if (!in) {
    std::fprintf(stderr, "cannot read %s\n", path.c_str());
    return false;
  }
  const std::string text{std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
  const std::vector<std::uint8_t> bytes(text.begin(), text.end());
  std::fprintf(stderr, "replaying %s (%zu bytes)\n", path.c_str(), bytes.size());
  target(bytes.data(), bytes.size());
  return true;
}

}  // namespace

int main(int argc, char** argv) {
  const Target target = argc > 1 ? FindTarget(argv[1]) : nullptr;
  if (target == nullptr) {
    std::fprintf(stderr,
                 "the first argument must name a target, such as table for table_fuzz.cc\n");
    return 2;
  }
  const std::vector<std::string> arguments(argv + 2, argv + argc);
  target(nullptr, 0);
  std::size_t replayed = 1;
  for (const std::string& argument : arguments) {
    if (!fs::exists(argument)) {
      std::fprintf(stderr, "no such file or folder: %s\n", argument.c_str());
      return 2;
    }
    for (const fs::path& file : FilesUnder(argument)) {
      if (!ReplayFile(target, file)) return 2;
      ++replayed;
    }
  }
  std::printf("%zu inputs replayed\n", replayed);
  return 0;
}
