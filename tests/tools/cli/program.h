// Runs a program of this repository as a user would, and captures its output.
#pragma once

#include <string>
#include <vector>

namespace beachdb {

struct ProgramResult {
  int exit_code = -1;  // 128 plus the signal number if a signal killed the program
  std::string out;
  std::string err;
};

// Runs the built program `name`, such as "beach", with `input` as its standard input.
ProgramResult RunProgram(const std::string& name, const std::vector<std::string>& arguments,
                         const std::string& input = "");

// Starts `beach load` with the TSV lines, waits until all are acknowledged, and kills it with
// SIGKILL. This leaves a WAL, which a clean shutdown would have flushed to tables. The number of
// lines must be a multiple of the batch size, 1000.
void LoadAndKill(const std::string& database, const std::string& lines);

// A temporary directory for the current test, which is removed when the test ends.
class TestFolder {
 public:
  TestFolder();
  ~TestFolder();
  TestFolder(const TestFolder&) = delete;
  TestFolder& operator=(const TestFolder&) = delete;

  std::string Path(const std::string& name) const { return path_ + "/" + name; }
  // Writes a file in the directory and returns its path.
  std::string Write(const std::string& name, const std::string& contents) const;

 private:
  std::string path_;
};

std::string ReadWholeFile(const std::string& path);

}  // namespace beachdb
