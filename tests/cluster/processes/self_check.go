package main

import (
	"fmt"
	"math/rand"
	"strings"

	"github.com/anishathalye/porcupine"
)

// A corruption imitates a bug. It receives an acknowledged write and a later read that saw the
// write's value. It changes one of them, or returns false if it does not apply to the write.
type corruption struct {
	name  string
	apply func(write, read *porcupine.Operation) bool
}

var corruptions = []corruption{
	{"a lost write", func(_, read *porcupine.Operation) bool {
		read.Output = output{}
		return true
	}},
	{"a refused write that was applied", func(write, read *porcupine.Operation) bool {
		*write = *read // A history does not contain refused writes.
		return true
	}},
	{"a write that was applied twice", func(write, read *porcupine.Operation) bool {
		in := write.Input.(input)
		read.Output = output{reply: strings.Replace(read.Output.(output).reply, in.value, in.value+in.value, 1)}
		return in.command == "APPEND"
	}},
	{"a compare-and-set that ignored a conflict", func(write, _ *porcupine.Operation) bool {
		in := write.Input.(input)
		in.expected = "another value"
		write.Input = in
		return in.command == "CAS"
	}},
}

// corrupt returns a corrupted copy of one key's operations, or nil if no key is suitable.
func corrupt(h *history, c corruption) []porcupine.Operation {
	for _, k := range h.keys {
		for w, write := range k.operations {
			for r, read := range k.operations {
				value := write.Input.(input).value
				if value == "" || write.Return >= read.Call || read.Input.(input).command != "GET" ||
					!strings.Contains(read.Output.(output).reply, value) {
					continue
				}
				operations := append([]porcupine.Operation(nil), k.operations...)
				if c.apply(&operations[w], &operations[r]) {
					return operations
				}
			}
		}
	}
	return nil
}

// checkCorruptionsAreFound fails the test if the checker accepts a corrupted copy of the history.
func checkCorruptionsAreFound(h *history) {
	for _, c := range corruptions {
		operations := corrupt(h, c)
		if operations == nil {
			fail("the history has no operations with which to imitate %s", c.name)
		}
		if isLinearizable(operations) {
			fail("the checker accepts %s", c.name)
		}
		fmt.Printf("ok: the checker rejects %s\n", c.name)
	}
}

// checkStaleReadsAreFound reads from an isolated follower after READONLY, and fails the test if the
// checker accepts the history.
func checkStaleReadsAreFound(c cluster, random *rand.Rand) {
	leader, _ := c.awaitLeader()
	follower := c.without(leader)[0]
	logEvent("isolating %s for the stale reads", follower.name)
	isolate(follower, c.without(follower))
	h := newHistory("stale")
	stop := startClients(c.without(follower), h, random)
	awaitAcknowledged(h, "SET")
	stop()
	readAllKeys(cluster{follower}, h, []string{"READONLY"})
	c.heal()
	if firstViolation(h) == nil {
		fail("the checker accepts the READONLY reads of an isolated node")
	}
	fmt.Println("ok: the checker rejects the READONLY reads of an isolated node")
}
