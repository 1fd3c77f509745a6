// Shows how keyspaces divide one database, and how batches and transactions span them. The example
// leaves its database in ./shop.
#include <cstdio>
#include <string>

#include "beachdb/db.h"

namespace {

using beachdb::BatchBuilder;
using beachdb::Db;
using beachdb::Iterator;
using beachdb::Keyspace;
using beachdb::Result;
using beachdb::Status;
using beachdb::Transaction;

Status Order(Db& db, const Keyspace& cart, const Keyspace& orders) {
  return db.Transact([&](Transaction& txn) -> Status {
    Iterator it = cart.NewIteratorIn(txn);
    for (it.SeekToFirst(); it.Valid(); it.Next()) {
      if (Status put = txn.Put(orders.Key(it.key()), it.value()); !put.ok()) return put;
    }
    if (!it.status().ok()) return it.status();
    return txn.DeleteRange(cart.prefix(), cart.limit());
  });
}

Status Shop(Db& db) {
  Result<Keyspace> cart = db.GetKeyspace("cart");
  if (!cart.ok()) return cart.error();
  if (Status put = cart->Put("conch", "2"); !put.ok()) return put;

  Result<Keyspace> orders = db.GetKeyspace("orders");
  if (!orders.ok()) return orders.error();
  Status added =
      BatchBuilder().RequireAbsent(orders->Key("whelk")).Put(cart->Key("whelk"), "1").WriteTo(db);
  if (!added.ok()) return added;
  if (Status ordered = Order(db, *cart, *orders); !ordered.ok()) return ordered;

  std::string keys;
  Iterator it = orders->NewIterator();
  for (it.SeekToFirst(); it.Valid(); it.Next()) keys.append(it.key()).append(" ");
  if (!it.status().ok()) return it.status();
  std::printf("ordered: %s\n", keys.c_str());
  if (keys != "conch whelk ") return beachdb::Error(beachdb::Code::kConflict, "wrong orders");
  return orders->Clear();
}

}  // namespace

int main() {
  auto db = Db::Open("shop");
  const Status status = db.ok() ? Shop(*db) : db.error();
  if (!status.ok()) std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return status.ok() ? 0 : 1;
}
