// The classes of keyspace notifications. The option notify-keyspace-events holds a combination of
// them, and commands report their events with Call::Notify.
#pragma once

#include <cstdint>

namespace beachdb::service {

// The comments give the letters that select the classes in the option.
enum EventClass : std::uint16_t {
  kKeyspaceChannel = 1,   // K
  kKeyeventChannel = 2,   // E
  kGenericEvent = 4,      // g
  kStringEvent = 8,       // $
  kListEvent = 16,        // l
  kSetEvent = 32,         // s
  kHashEvent = 64,        // h
  kSortedSetEvent = 128,  // z
  kExpiredEvent = 256,    // x
  kEvictedEvent = 512,    // e; BeachDB never evicts a key.
  kStreamEvent = 1024,    // t
  kModuleEvent = 2048,    // d; BeachDB has no modules.
  kMissEvent = 4096,      // m
  kNewKeyEvent = 8192,    // n
};

}  // namespace beachdb::service
