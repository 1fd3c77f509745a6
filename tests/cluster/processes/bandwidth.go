package main

import (
	"fmt"
	"os/exec"
	"regexp"
)

// limitBandwidth limits each link from the node to a peer. The rates are in Mbit/s, and a missing
// peer or a client is not limited. A link queues 30 ms of data, which is a tenth of the election
// timeout, and drops the rest.
func (n *node) limitBandwidth(rates map[*node]int) error {
	script, class := "qdisc add dev eth0 root handle 1: htb\n", 0
	for peer, rate := range rates {
		class++
		// The class only selects the link. Its tbf limits the rate, and also splits oversized packets.
		script += fmt.Sprintf("class add dev eth0 parent 1: classid 1:%[1]d htb rate 1gbit burst 1m quantum 1514\n"+
			"qdisc add dev eth0 parent 1:%[1]d tbf rate %[2]dmbit burst 8k latency 30ms\n"+
			"filter add dev eth0 parent 1: protocol ip u32 match ip dst %[3]s flowid 1:%[1]d\n", class, rate, peer.host)
	}
	err := run(script, n.enter("tc", "-batch", "-")...)
	n.limited = err == nil
	return err
}

func (c cluster) clearBandwidthLimits() {
	for _, n := range c {
		if n.limited {
			must(run("", n.enter("tc", "qdisc", "del", "dev", "eth0", "root")...))
			n.limited = false
		}
	}
}

// limitLinks limits the links of the sick node to sickRate, and the others to rate, in Mbit/s and in
// each direction. It returns an error if the kernel lacks the queueing disciplines.
func (c cluster) limitLinks(sick *node, sickRate, rate int) error {
	for _, sender := range c {
		rates := map[*node]int{}
		for _, receiver := range c.without(sender) {
			rates[receiver] = rate
			if sender == sick || receiver == sick {
				rates[receiver] = sickRate
			}
		}
		if err := sender.limitBandwidth(rates); err != nil {
			return err
		}
	}
	return nil
}

var throttledLink = regexp.MustCompile(`qdisc tbf .*\n.* overlimits [1-9]`)

// wasThrottled returns whether a limit has delayed any packet.
func (c cluster) wasThrottled() bool {
	for _, n := range c {
		command := n.enter("tc", "-statistics", "qdisc", "show", "dev", "eth0")
		output, err := exec.Command(command[0], command[1:]...).Output()
		must(err)
		if throttledLink.Match(output) {
			return true
		}
	}
	return false
}
