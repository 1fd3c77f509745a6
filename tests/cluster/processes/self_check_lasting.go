package main

import (
	"fmt"
	"regexp"
	"strconv"
	"syscall"
	"time"
)

func ms(milliseconds int) int64 { return int64(milliseconds) * int64(time.Millisecond) }

// checkEarlyLeasesAreFound fails the test if the checker of the leases misjudges an invented history,
// or accepts a real one in which a lock is deleted under its holder.
func checkEarlyLeasesAreFound(c cluster) {
	contested := lock{1, time.Second}
	first := lease{contested, 0, ms(1000), ms(1500)}
	for _, test := range []struct {
		name     string
		second   lease
		overlaps bool
	}{
		{"a second holder after 98.9% of the TTL", lease{contested, 1, ms(1980), ms(1989)}, true},
		{"a second holder after 99.1% of the TTL", lease{contested, 1, ms(1980), ms(1991)}, false},
		{"an earlier holder whose reply was late", lease{contested, 1, ms(0), ms(1600)}, false},
		{"a holder of another lock", lease{lock{2, time.Second}, 1, ms(1500), ms(1600)}, false},
	} {
		if (firstOverlap([]lease{first, test.second}) != "") != test.overlaps {
			fail("the checker of the leases misjudges %s", test.name)
		}
	}

	h, deleted := newHistory("deleted"), lock{ttl: time.Hour}
	holder := &client{address: c[0].address(), deadline: timeLimit, history: h}
	defer holder.disconnect()
	await("a deleted lock is granted again", func() error {
		if _, err := callOnce(holder.address, timeLimit, "DEL", h.lockName(deleted)); err == nil && holder.connect() {
			holder.askForLeases(deleted)
		}
		if len(h.leases) < 2 {
			return fmt.Errorf("%s has granted %d leases", c[0].name, len(h.leases))
		}
		return nil
	})
	if firstOverlap(h.leases) == "" {
		fail("the checker accepts a lock that was deleted under its holder")
	}
	fmt.Println("ok: the checker rejects a lease that ends early")
}

// everySecond returns an event for each second in the range, which includes both ends.
func everySecond(from, to int) (events []event) {
	for second := from; second <= to; second++ {
		events = append(events, event{ms(1000 * second), ms(1000*second + 1)})
	}
	return events
}

// checkUnavailabilityIsFound fails the test if the checker of the availability misjudges an invented
// period, or accepts a real one without a quorum.
func checkUnavailabilityIsFound(c cluster) {
	for _, test := range []struct {
		name, exceeds string
		change        func(p *period)
	}{
		{"a correct period", "", func(*period) {}},
		{"a late recovery", "outage", func(p *period) { p.healthy[1].served = everySecond(6, 19) }},
		{"a second outage", "outage", func(p *period) { p.healthy[0].served = append(everySecond(0, 5), everySecond(11, 19)...) }},
		{"an outage at the end", "outage", func(p *period) { p.healthy[0].served = everySecond(0, 14) }},
		{"a healthy node that fails /ready", "outage", func(p *period) { p.healthy[0].ready = nil }},
		{"a lock that never expires", "lease-gap", func(p *period) { p.shortLeases = everySecond(0, 1) }},
		{"a sick node that is ready again", "falsely-ready", func(p *period) { p.sick.unready = everySecond(3, 9) }},
		{"a sick node that fails /ready late", "unready-after", func(p *period) {
			p.sick = observation{served: everySecond(0, 5), unready: everySecond(6, 19)}
		}},
	} {
		working := observation{served: everySecond(4, 19), ready: everySecond(0, 19)}
		p := period{to: ms(20_000), healthy: []observation{working, working}, shortLeases: everySecond(4, 19),
			sick: observation{unready: everySecond(3, 19)}, mustFail: true}
		test.change(&p)
		exceeds := ""
		for _, m := range violations(p.measure(), strictBound) {
			exceeds += m.name
		}
		if exceeds != test.exceeds {
			fail("the checker of the availability misjudges %s: %s", test.name, describe(p.measure()))
		}
	}

	logEvent("pausing two nodes for the check of the availability")
	for _, n := range c[1:] {
		n.signal(syscall.SIGSTOP)
	}
	s := startSickness(lastingFault{}, c[2], c[:2], newHistory("no quorum"))
	measurements := s.observe(time.Second, time.Second/2)
	s.stopProbers()
	c.heal()
	if exceeding := violations(measurements, time.Second/2); exceeding == nil || exceeding[0].name != "outage" {
		fail("the checker accepts a cluster without a quorum: %s", describe(measurements))
	}
	fmt.Println("ok: the checker rejects an outage, and a sick node that stays ready")
}

var serverTime = regexp.MustCompile(`server_time_usec:(\d+)`)

// checkMachineFaultApplies fails the test unless the preloaded library has the intended effect on the
// node. A correct cluster hides a slow sync or a wrong clock, so no other check would notice that.
func checkMachineFaultApplies(n *node) {
	m := n.machine
	if m.syncDelayMs.Load()+m.tableSyncDelayMs.Load() > 0 && m.delayedSyncs.Load() == 0 {
		fail("no sync of %s was delayed", n.name)
	}
	offset := time.Duration(m.clockOffsetSeconds.Load()) * time.Second
	if offset == 0 {
		return
	}
	await("the clock of "+n.name+" is wrong", func() error {
		info, err := callOnce(n.address(), timeLimit, "INFO", "server")
		match := serverTime.FindStringSubmatch(info)
		if match == nil {
			return fmt.Errorf("INFO does not report the time: %v", err)
		}
		micros, err := strconv.ParseInt(match[1], 10, 64)
		if actual := time.Until(time.UnixMicro(micros)); err == nil && (actual-offset).Abs() > time.Minute {
			err = fmt.Errorf("its offset is %v instead of %v", actual, offset)
		}
		return err
	})
}
