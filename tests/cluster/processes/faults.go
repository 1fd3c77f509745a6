package main

import (
	"math/rand"
	"syscall"
	"time"
)

// A fault affects the target, and lasts until cluster.heal. The other nodes are in random order.
type fault struct {
	name   string
	inject func(target *node, others cluster)
}

var faults = []fault{
	{"isolations", isolate},
	{"cut-links", func(target *node, others cluster) { isolate(target, others[:1]) }},
	{"inbound-partitions", dropInbound},
	{"outbound-partitions", dropOutbound},
	{"connection-resets", func(target *node, others cluster) {
		target.filter(others[0].namespace, resetConnections)
		others[0].filter(target.namespace, resetConnections)
	}},
	{"kills", func(target *node, _ cluster) { target.stop(syscall.SIGKILL) }},
	{"kills-of-all-nodes", func(target *node, others cluster) {
		all := append(cluster{target}, others...)
		for _, n := range all {
			n.signal(syscall.SIGSTOP)
		}
		for _, n := range all {
			n.stop(syscall.SIGKILL)
		}
	}},
	{"pauses", func(target *node, _ cluster) { target.signal(syscall.SIGSTOP) }},
	{"restarts", func(target *node, _ cluster) { target.stop(syscall.SIGTERM) }},
	{"transfers", func(target *node, _ cluster) {
		// Another fault can make the transfer fail, which is allowed.
		if _, err := callOnce(target.address(), 2*time.Second, "BEACH.CLUSTER", "TRANSFER"); err != nil {
			logEvent("the transfer failed: %v", err)
		}
	}},
	{"full-disks", func(target *node, _ cluster) { target.fillDisk() }},
}

func dropInbound(target *node, others cluster) {
	for _, other := range others {
		target.filter(other.namespace, dropPackets)
	}
}

func dropOutbound(target *node, others cluster) {
	for _, other := range others {
		other.filter(target.namespace, dropPackets)
	}
}

func isolate(target *node, others cluster) {
	dropInbound(target, others)
	dropOutbound(target, others)
}

// injectFaults injects every kind of fault once, in random order, and counts them. A second fault
// overlaps a quarter of them. In the first round, every kind hits the leader. The seed fixes the
// faults, their durations and the roles of their targets, but not the timing of the processes.
func injectFaults(c cluster, round int, random *rand.Rand, counts map[string]int) {
	for _, index := range random.Perm(len(faults)) {
		leader, term := c.awaitLeader()
		logEvent("%s leads in term %d", leader.name, term)
		chosen := []fault{faults[index]}
		if random.Intn(4) == 0 {
			chosen = append(chosen, faults[random.Intn(len(faults))])
		}
		for i, f := range chosen {
			target := leader
			if (round > 1 || i > 0) && random.Intn(3) == 0 {
				target = c.without(leader)[random.Intn(2)]
			}
			others := c.without(target)
			random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
			logEvent("%s: the target is %s, and the first other node is %s", f.name, target.name, others[0].name)
			f.inject(target, others)
			counts[f.name]++
			time.Sleep(faultDuration(random))
		}
		logEvent("healing")
		c.heal()
	}
}

// faultDuration returns a time around the election timeout. A few faults instead outlast the three
// seconds after which a node without a leader closes its connections.
func faultDuration(random *rand.Rand) time.Duration {
	if random.Intn(16) == 0 {
		return 4 * time.Second
	}
	return time.Duration(100+random.Intn(900)) * time.Millisecond
}
