// Shows the C++ client of beachd. Link it with beachdb::client, and run it as `client HOST:PORT`.
#include "beachdb/client.h"

#include <iostream>
#include <string>

beachdb::Status Visit(const std::string& address) {
  auto client = beachdb::Client::Connect(address);
  if (!client.ok()) return client.error();
  if (auto put = client->Put("conch", "spiral"); !put.ok()) return put;
  auto scan = client->Scan({.prefix = "co"});
  for (; scan.Valid(); scan.Next()) std::cout << scan.value() << "\n";
  return scan.status();
}

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: client HOST:PORT\n";
    return 2;
  }
  const beachdb::Status visited = Visit(argv[1]);
  if (!visited.ok()) std::cerr << visited.ToString() << "\n";
  return visited.ok() ? 0 : 1;
}
