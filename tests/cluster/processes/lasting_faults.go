package main

import (
	"math"
	"syscall"
	"time"
)

// These are the bandwidths of a limited link, in Mbit/s. The clients can write more than either.
const (
	limitedRate = 10
	sickRate    = 1
)

// A lastingFault makes one node sick until the scenario ends. If the sick node is a follower, the first
// of the other nodes is the leader.
type lastingFault struct {
	name     string
	inject   func(sick *node, others cluster)
	disables bool // The node cannot serve, so it must fail /ready.
	renews   bool // The fault is injected repeatedly, because the node can undo it.
	slowLink bool // The node's links have sickRate.
}

var lastingFaults = []lastingFault{
	{name: "paused", disables: true, inject: func(sick *node, _ cluster) { sick.signal(syscall.SIGSTOP) }},
	{name: "cut-off", disables: true, inject: isolate},
	{name: "deaf", disables: true, inject: dropInbound},
	{name: "half-connected", inject: func(sick *node, others cluster) { isolate(sick, others[:1]) }},
	{name: "slow-link", slowLink: true, inject: func(*node, cluster) {}},
	{name: "hanging-sync", disables: true, inject: func(sick *node, _ cluster) {
		sick.machine.syncDelayMs.Store(math.MaxInt64)
	}},
	{name: "hanging-engine", disables: true, inject: func(sick *node, _ cluster) {
		sick.machine.tableSyncDelayMs.Store(math.MaxInt64)
	}},
	{name: "slow-sync", inject: func(sick *node, _ cluster) { sick.machine.syncDelayMs.Store(100) }},
	{name: "full-disk", disables: true, renews: true, inject: func(sick *node, _ cluster) { sick.fillDisk() }},
	{name: "clock-behind", inject: func(sick *node, _ cluster) { sick.machine.clockOffsetSeconds.Store(-3600) }},
	{name: "clock-ahead", inject: func(sick *node, _ cluster) { sick.machine.clockOffsetSeconds.Store(3600) }},
}

// A scenario is a lasting fault of the leader or of a follower.
type scenario struct {
	lastingFault
	role    string
	limited bool // All links between the nodes have limitedRate.
}

func (s scenario) String() string {
	if s.limited {
		return s.name + "/" + s.role + "/limited"
	}
	return s.name + "/" + s.role
}

// Without the flag -lasting, only these scenarios run, and their periods have this duration.
const (
	suiteScenarios = "^(hanging-sync/leader|clock-behind/follower|cut-off/leader/limited)$"
	suiteDuration  = 4 * time.Second
)

// allScenarios returns every fault for both roles. Limited links are combined with the leader's
// faults of the network and the process, after which a node must catch up through those links.
func allScenarios() (scenarios []scenario) {
	for _, f := range lastingFaults {
		scenarios = append(scenarios, scenario{f, "leader", f.slowLink}, scenario{f, "follower", f.slowLink})
		if f.name == "paused" || f.name == "cut-off" {
			scenarios = append(scenarios, scenario{f, "leader", true})
		}
	}
	return scenarios
}
