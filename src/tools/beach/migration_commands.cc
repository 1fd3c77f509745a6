// Declares the commands follow, copy and compare.
#include <CLI/CLI.hpp>

#include "tools/beach/declarations.h"

namespace beachdb::tools {
namespace {

// Adds the argument REDIS and its options, and returns the argument.
CLI::Option* AddRedisSource(CLI::App& command, RedisSource& source) {
  command
      .add_option("--source-user", source.user,
                  "the user on Redis; the password is read from BEACH_SOURCE_PASSWORD")
      ->option_text("NAME");
  command.add_flag("--source-tls", source.tls, "connect to Redis with TLS");
  command.add_option("--source-tls-ca", source.tls_ca, "the CA certificate that verifies Redis")
      ->option_text("FILE");
  command.add_option("--source-tls-cert", source.tls_cert, "the client certificate for Redis")
      ->option_text("FILE");
  command.add_option("--source-tls-key", source.tls_key, "the private key of that certificate")
      ->option_text("FILE");
  return command.add_option("REDIS", source.address,
                            "the Redis or Valkey server: HOST:PORT or a Unix socket path");
}

void AddFollow(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "follow", "copy a running Redis to a beachd, and keep the copy up to date",
      "  beach --connect localhost:6380 follow localhost:6379\n"
      "  beach --connect localhost:6380 follow localhost:6379 --finish\n\n"
      "beach acts as a replica of Redis. It copies a snapshot of all databases, and then applies\n"
      "each write. It reconnects to both servers by itself, and a new run continues where the\n"
      "last one stopped. beachd refuses all other writers until the migration ends.\n\n"
      "Keys in BeachDB do not expire until the migration ends. To end it, stop the applications\n"
      "that write to Redis, and run the command with --finish. It takes over from a running\n"
      "follower, applies the last writes, starts the TTLs, and prints \"safe to switch\".\n\n"
      "A snapshot that replaces keys of beachd is first saved in $TMPDIR, or in /var/tmp.");
  FollowArguments& follow = line.follow;
  const CLI::Option* source = AddRedisSource(*command, follow.source);
  CLI::Option* finish = command->add_flag(
      "--finish", follow.finish, "end the migration once Redis has received no write for a second");
  command
      ->add_flag("--detach", follow.detach,
                 "end the migration now, without contacting Redis; later writes are not copied")
      ->excludes(finish);
  command->add_flag("--replace", follow.replace,
                    "allow deleting all keys and functions that beachd already has");
  command->add_flag("--skip-unsupported", follow.skip_unsupported,
                    "list and omit data and commands that BeachDB lacks, instead of stopping");
  command->callback([&line, source] {
    if (source->count() == 0 && !line.follow.detach) throw CLI::RequiredError("REDIS");
    line.run = [&line](Console& c) { return Follow(line.common, line.follow, c); };
  });
}

void AddCopy(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "copy", "copy a Redis or Redis Cluster to a beachd, or back, without replication",
      "  beach --connect localhost:6380 copy localhost:6379 --live\n"
      "  beach --connect localhost:6380 copy localhost:6379 --finish\n"
      "  beach --connect localhost:6380 copy localhost:6379 --back --live\n\n"
      "It reads all databases with SCAN and DUMP, so it works with services that allow no\n"
      "replicas. For a Redis Cluster, name any node. Without --live, stop the applications that\n"
      "write to the source first.\n\n"
      "With --live, it turns on the keyspace events of the source, and keeps copying the keys\n"
      "that change. To switch, stop the applications, and run the command with --finish. It takes\n"
      "over from a running copy, compares all keys, repairs those that differ, and prints \"safe "
      "to\n"
      "switch\". The exit code is 1 if the source was written in the meantime.\n\n"
      "The --source options always describe Redis, also with --back.");
  CopyArguments& copy = line.copy;
  AddRedisSource(*command, copy.source)->required();
  command->add_flag("--back", copy.back, "copy from beachd to Redis");
  command->add_flag("--live", copy.live, "keep the copy up to date while clients write");
  CLI::Option* finish = command->add_flag(
      "--finish", copy.finish,
      "end a live copy with a comparison, once the source has received no write for a second");
  command->add_flag("--detach", copy.detach, "end a live copy now, without a comparison")
      ->excludes(finish);
  command->add_flag("--replace", copy.replace,
                    "allow deleting all keys and functions that the target already has");
  command->add_flag("--skip-unsupported", copy.skip_unsupported,
                    "list and omit data that the target cannot store, instead of stopping");
  command->callback([&line, &copy] {
    const auto run = copy.back || copy.live || copy.finish || copy.detach ? CopyLive : CopyRedis;
    line.run = [&line, run](Console& c) { return run(line.common, line.copy, c); };
  });
}

void AddCompare(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "compare", "list the keys in which a running Redis and a beachd differ",
      "  beach --connect localhost:6380 compare localhost:6379\n\n"
      "It compares the types, values and TTLs of all keys in all databases, the groups and\n"
      "pending entries of streams, and the function libraries. The exit code is 1 if anything\n"
      "differs. A key that is written during the comparison may be reported, so stop the\n"
      "applications first. For a Redis Cluster, name any node.");
  AddRedisSource(*command, line.compare.source)->required();
  command
      ->add_option("--ttl-tolerance", line.compare.ttl_tolerance_ms,
                   "accept expiry times that differ by up to this many milliseconds")
      ->option_text("MS");
  command->callback([&line] {
    line.run = [&line](Console& c) { return Compare(line.common, line.compare, c); };
  });
}

}  // namespace

void AddMigrationCommands(CLI::App& app, CommandLine& line) {
  AddFollow(app, line);
  AddCopy(app, line);
  AddCompare(app, line);
}

}  // namespace beachdb::tools
