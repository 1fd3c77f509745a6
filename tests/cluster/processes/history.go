package main

import (
	"fmt"
	"math"
	"math/rand"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
)

// The checker's work grows with the factorial of the number of concurrent writes to a key, and a
// write with an unknown outcome is concurrent with everything after it. A key is therefore replaced
// by a new one when it reaches one of these limits.
const (
	activeKeys          = 4
	operationsPerKeyMax = 100
	openWritesPerKeyMax = 5
)

type outcome string

const (
	acknowledged outcome = "acknowledged"
	refused      outcome = "refused"  // TRYAGAIN or NOSPACE
	conflict     outcome = "conflict" // a null reply to EXEC
	unknown      outcome = "unknown"  // UNKNOWN, a timeout or a lost connection
)

// A key holds the operations on one key of the database. The history's mutex guards its fields.
type key struct {
	name       string
	started    int
	openWrites int // in flight, or with an unknown outcome
	operations []porcupine.Operation
}

// A history chooses keys and records the operations on them. It is thread-safe.
type history struct {
	mutex  sync.Mutex
	prefix string
	keys   []*key
	active [activeKeys]*key
	leases []lease
	counts map[string]int // by outcome, and by command for acknowledged operations
}

func newHistory(prefix string) *history { return &history{prefix: prefix, counts: map[string]int{}} }

func now() int64 { return int64(time.Since(startTime)) }

// chooseKey returns the key for an operation with this command.
func (h *history) chooseKey(random *rand.Rand, command string) *key {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	slot := &h.active[random.Intn(activeKeys)]
	if k := *slot; k == nil || k.started >= operationsPerKeyMax || k.openWrites >= openWritesPerKeyMax {
		*slot = &key{name: fmt.Sprintf("%s:%d", h.prefix, len(h.keys))}
		h.keys = append(h.keys, *slot)
	}
	(*slot).started++
	if command != "GET" {
		(*slot).openWrites++
	}
	return *slot
}

// record adds an operation that has just ended. An operation that was not applied is left out, so
// the check fails if its unique value is ever read. A write with an unknown outcome never ends.
func (h *history) record(client int, k *key, in input, calledAt int64, result outcome, reply string) {
	operation := porcupine.Operation{ClientId: client, Input: in, Call: calledAt,
		Output: output{reply: reply}, Return: now()}
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.counts[string(result)]++
	isWrite := in.command != "GET"
	if isWrite && result != unknown {
		k.openWrites--
	}
	if result == acknowledged {
		h.counts[in.command]++
		k.operations = append(k.operations, operation)
	} else if result == unknown && isWrite {
		operation.Output, operation.Return = output{unknown: true}, math.MaxInt64
		k.operations = append(k.operations, operation)
	}
}

func (h *history) lockName(l lock) string {
	return fmt.Sprintf("%s:lock:%v:%d", h.prefix, l.ttl, l.number)
}

func (h *history) recordLease(l lease) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.leases = append(h.leases, l)
	h.counts["leases"]++
}

// leaseEvents returns the requests that obtained the lock.
func (h *history) leaseEvents(wanted lock) (events []event) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	for _, l := range h.leases {
		if l.lock == wanted {
			events = append(events, event{l.asked, l.granted})
		}
	}
	return events
}

func (h *history) count(name string) int {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	return h.counts[name]
}
