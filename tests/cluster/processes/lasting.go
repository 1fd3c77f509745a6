package main

import (
	"fmt"
	"math/rand"
	"syscall"
	"time"
)

// downtimeMax is the longest time for which a scenario stops a healthy node.
const downtimeMax = 8 * time.Second

// A sickness is a scenario in progress.
type sickness struct {
	fault   lastingFault
	sick    *node
	others  cluster
	history *history
	probers map[*node]*prober
}

// startSickness starts to observe the nodes. It does not inject the fault.
func startSickness(fault lastingFault, sick *node, others cluster, h *history) *sickness {
	s := &sickness{fault, sick, others, h, map[*node]*prober{sick: startProber(sick)}}
	for _, n := range others {
		s.probers[n] = startProber(n)
	}
	return s
}

func (s *sickness) stopProbers() {
	for _, p := range s.probers {
		p.stop()
	}
}

// observe lets the fault last for the duration, and then until the measurements are decided.
func (s *sickness) observe(duration, bound time.Duration) []measurement {
	p := period{from: now(), mustFail: s.fault.disables}
	p.metFaultAt = p.from
	hasDelayedSync := false
	for {
		polledAt := now()
		time.Sleep(50 * time.Millisecond)
		if s.fault.renews {
			s.fault.inject(s.sick, s.others)
		}
		// A node meets a fault of its syncs only when it next syncs such a file.
		if !hasDelayedSync && s.sick.machine.delayedSyncs.Load() > 0 {
			hasDelayedSync, p.metFaultAt = true, polledAt
		}
		if time.Duration(now()-p.from) < duration {
			continue
		}
		p.sick, p.healthy, p.shortLeases = s.probers[s.sick].observation(), nil, s.history.leaseEvents(shortLock)
		for _, n := range s.others {
			p.healthy = append(p.healthy, s.probers[n].observation())
		}
		p.to = now()
		if measurements := p.measure(); isDecided(measurements, bound) {
			return measurements
		}
	}
}

// restartHealthyNode stops the leader, or another node if the sick one leads, and starts it again.
// Two nodes are impaired meanwhile, so the cluster need not serve.
func (s *sickness) restartHealthyNode(signal syscall.Signal, downtime time.Duration) {
	target := s.others[0]
	if status, err := s.others[1].status(); err == nil && status.Role == "leader" {
		target = s.others[1]
	}
	logEvent("stopping %s with the signal %q", target.name, signal)
	target.stop(signal)
	time.Sleep(downtime)
	logEvent("starting %s", target.name)
	target.start()
}

// runScenario keeps one node sick for the duration both before and after a restart of another node.
// It checks the availability in both periods, and returns the checked history.
func runScenario(c cluster, plan scenario, duration, bound time.Duration, random *rand.Rand) *history {
	leader, _ := c.awaitLeader()
	sick, others := leader, c.without(leader)
	if plan.role == "follower" {
		sick, others = others[0], cluster{leader, others[1]}
	}
	if plan.slowLink {
		must(c.limitLinks(sick, sickRate, limitedRate))
	} else if plan.limited {
		must(c.limitLinks(sick, limitedRate, limitedRate))
	}
	h := newHistory(plan.String())
	stopClients := startClients(c, h, random)
	awaitAcknowledged(h, "SET")
	s := startSickness(plan.lastingFault, sick, others, h)
	judge := func(when string) {
		measurements := s.observe(duration, bound)
		fmt.Printf("%v, %s: %s\n", plan, when, describe(measurements))
		if exceeding := violations(measurements, bound); exceeding != nil {
			report("%v, %s: the bound of %v is exceeded: %s", plan, when, bound, describe(exceeding))
		}
	}

	logEvent("%v: the sick node is %s, and %s leads", plan, sick.name, leader.name)
	plan.inject(sick, others)
	judge("at first")
	checkMachineFaultApplies(sick)
	downtime := duration / 2
	if downtime > downtimeMax {
		downtime = downtimeMax
	}
	s.restartHealthyNode([]syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}[random.Intn(2)], downtime)
	judge("after a restart")
	s.stopProbers()
	if plan.limited && !c.wasThrottled() {
		fmt.Printf("%v: the clients were too slow to reach the limit of the links\n", plan)
	}

	logEvent("healing")
	if plan.limited && !plan.slowLink {
		// The sick node must catch up through the limited links. The clients fill those, so it need
		// not do so before they have stopped.
		c.endFaults()
	} else {
		c.heal()
	}
	finishHistory(c, h, stopClients)
	c.heal()
	return h
}
