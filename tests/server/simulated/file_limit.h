// Restarts a SimServer with a limit on open files, from which it derives its connection limits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {

// An environment that forwards every call to the simulation, except for OpenFilesMax. Its
// destructor stops the server, because the server refers to it.
class FileLimit final : private Environment, private FileSystem {
 public:
  FileLimit(SimServer& sim, std::size_t files) : sim_(sim), fs_(sim.fs), files_(files) {
    sim.server.emplace(
        sim.settings,
        server::ServerContext{
            *this, sim.network, sim.log, {}, [] {}, [] { return service::ProcessUsage(); }});
    EXPECT_TRUE(sim.server->Start(sim.access).ok());
  }
  ~FileLimit() override { sim_.server.reset(); }

  void Set(std::size_t files) { files_ = files; }

 private:
  using Path = const std::string&;

  FileSystem& file_system() override { return *this; }
  Clock& clock() override { return sim_.world.clock(); }
  Result<std::unique_ptr<Executor>> MakeExecutor(int threads) override {
    return sim_.world.MakeExecutor(threads);
  }
  std::uint64_t Seed() override { return sim_.world.Seed(); }

  std::size_t OpenFilesMax() const override { return files_; }
  Result<std::shared_ptr<FileSystem>> Enter(Path path) override { return fs_.Enter(path); }
  Result<std::unique_ptr<File>> Open(Path path, OpenMode mode, IoMode io) override {
    return fs_.Open(path, mode, io);
  }
  Result<std::vector<std::string>> List(Path path) override { return fs_.List(path); }
  Result<bool> Exists(Path path) override { return fs_.Exists(path); }
  Result<NameKind> KindOf(Path path) override { return fs_.KindOf(path); }
  Result<bool> HasOtherNames(Path path) override { return fs_.HasOtherNames(path); }
  Result<std::uint64_t> FileSize(Path path) override { return fs_.FileSize(path); }
  Status CreateDirectory(Path path) override { return fs_.CreateDirectory(path); }
  Status RemoveDirectory(Path path) override { return fs_.RemoveDirectory(path); }
  Status SyncDirectory(Path path) override { return fs_.SyncDirectory(path); }
  Status Rename(Path from, Path to) override { return fs_.Rename(from, to); }
  Status RemoveFile(Path path) override { return fs_.RemoveFile(path); }
  Status Link(Path from, Path to) override { return fs_.Link(from, to); }
  Status LinkInto(FileSystem& there, Path from, Path to) override {
    return fs_.LinkInto(there, from, to);
  }
  Result<std::unique_ptr<FileLock>> Lock(Path path) override { return fs_.Lock(path); }
  Result<std::uint64_t> FreeSpace(Path path) override { return fs_.FreeSpace(path); }

  SimServer& sim_;
  FileSystem& fs_;
  std::size_t files_;
};

}  // namespace beachdb::server_test
