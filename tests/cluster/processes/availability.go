package main

import (
	"fmt"
	"sort"
	"strings"
	"time"
)

// The product promises strictBound. The suite judges with generousBound, which also holds under a
// sanitizer on a busy machine, and still detects an outage that lasts as long as the fault.
const (
	strictBound   = 5 * time.Second
	generousBound = time.Minute
)

// A period is a time in which exactly one node is sick, with everything that was observed in it.
type period struct {
	from, to    int64
	healthy     []observation
	sick        observation
	shortLeases []event
	mustFail    bool  // The sick node must fail /ready.
	metFaultAt  int64 // The time of that failure is counted from here.
}

// A measurement is a time that must not exceed the bound plus the allowance.
type measurement struct {
	name      string
	value     time.Duration
	allowance time.Duration
	open      bool // The awaited event has not happened yet, so the value may still grow.
}

// endTimes returns the sorted times at which the events ended. It omits an event that began before
// the given time, because its result may describe the state before the fault.
func endTimes(from int64, lists ...[]event) (times []int64) {
	for _, events := range lists {
		for _, e := range events {
			if e.began >= from {
				times = append(times, e.ended)
			}
		}
	}
	sort.Slice(times, func(i, j int) bool { return times[i] < times[j] })
	return times
}

// widen raises the measurement to the period's longest time without any of the events.
func (m *measurement) widen(p period, lists ...[]event) {
	previous := p.from
	for _, t := range append(endTimes(p.from, lists...), p.to) {
		if gap := time.Duration(t - previous); gap > m.value {
			m.value = gap
		}
		m.open = m.open || (t == p.to && time.Duration(t-previous) > time.Second)
		previous = t
	}
}

// measure returns the times by which a period is judged. README.md explains their names.
func (p period) measure() []measurement {
	outage := measurement{name: "outage"}
	for _, o := range p.healthy {
		outage.widen(p, o.served)
		outage.widen(p, o.ready)
	}
	// After an outage, the lock may be held by its old lease and then by one whose reply was lost.
	leaseGap := measurement{name: "lease-gap", allowance: 2 * shortLeaseTTL}
	leaseGap.widen(p, p.shortLeases)
	falselyReady := measurement{name: "falsely-ready"}
	falselyReady.widen(p, p.sick.served, p.sick.unready)
	if !p.mustFail {
		return []measurement{outage, leaseGap, falselyReady}
	}
	failures := append(endTimes(p.metFaultAt, p.sick.unready), p.to)
	unready := measurement{name: "unready-after", value: time.Duration(failures[0] - p.metFaultAt), open: len(failures) == 1}
	return []measurement{outage, leaseGap, falselyReady, unready}
}

func (m measurement) String() string {
	if m.open {
		return fmt.Sprintf("%s>=%.1fs", m.name, m.value.Seconds())
	}
	return fmt.Sprintf("%s=%.1fs", m.name, m.value.Seconds())
}

func describe(measurements []measurement) string {
	return strings.Trim(fmt.Sprint(measurements), "[]")
}

// violations returns the measurements that exceed the bound.
func violations(measurements []measurement, bound time.Duration) (exceeding []measurement) {
	for _, m := range measurements {
		if m.value > bound+m.allowance {
			exceeding = append(exceeding, m)
		}
	}
	return exceeding
}

// isDecided returns whether every measurement has either ended or exceeded the bound.
func isDecided(measurements []measurement, bound time.Duration) bool {
	for _, m := range measurements {
		if m.open && m.value <= bound+m.allowance {
			return false
		}
	}
	return true
}
