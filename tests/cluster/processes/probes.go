package main

import (
	"net/http"
	"sync"
	"time"
)

const (
	probeInterval = 200 * time.Millisecond
	serveTimeout  = 5 * time.Second
	readyTimeout  = time.Second // A load balancer also treats a missing answer as a failure.
)

// An event is a request that began and ended at these times.
type event struct{ began, ended int64 }

// An observation holds the results of the probes of one node, in the order in which they ended.
type observation struct {
	served  []event // A write and then a read succeeded.
	ready   []event
	unready []event
}

// A prober observes one node as a new client and as a load balancer would. Its probes overlap, so
// one that hangs does not lengthen a measured outage. It is thread-safe.
type prober struct {
	mutex    sync.Mutex
	seen     observation
	stopping chan struct{}
}

var httpClient = http.Client{Timeout: readyTimeout, Transport: &http.Transport{DisableKeepAlives: true}}

func startProber(n *node) *prober {
	p := &prober{stopping: make(chan struct{})}
	go func() {
		ticker := time.NewTicker(probeInterval)
		defer ticker.Stop()
		for {
			select {
			case <-p.stopping:
				return
			case <-ticker.C:
				go p.probeService(n)
				go p.probeReadiness(n)
			}
		}
	}()
	return p
}

func (p *prober) stop() { close(p.stopping) }

func (p *prober) probeService(n *node) {
	began := now()
	for _, command := range [][]string{{"SET", "probe", n.name}, {"GET", "probe"}} {
		if _, err := callOnce(n.address(), serveTimeout, command...); err != nil {
			return
		}
	}
	p.record(&p.seen.served, began)
}

func (p *prober) probeReadiness(n *node) {
	began, events := now(), &p.seen.unready
	if response, err := httpClient.Get("http://" + n.host + ":8379/ready"); err == nil {
		response.Body.Close()
		if response.StatusCode == http.StatusOK {
			events = &p.seen.ready
		}
	}
	p.record(events, began)
}

func (p *prober) record(events *[]event, began int64) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	*events = append(*events, event{began, now()})
}

// observation returns the results so far.
func (p *prober) observation() observation {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.seen
}
