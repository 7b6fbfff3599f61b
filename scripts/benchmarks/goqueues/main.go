// SPDX-License-Identifier: Apache-2.0

// Adds, leases and acknowledges jobs with pingd, NATS or PostgreSQL, and prints figures as
// "NAME NUMBER". It fails if a confirmed job reaches no worker, or stays in its queue.
// scripts/benchmarks/queues.bash runs it.
package main

import (
	"flag"
	"fmt"
	"log"
	"strings"
	"sync"
	"time"
)

// A cluster is three servers, called node0 to node2.
type cluster interface {
	// prepare returns when every server can use the queue 0.
	prepare()
	connect(server int, limits timeouts) client
	// leader returns the server that serves the queue 0.
	leader() int
	// unfinished counts the jobs that the servers still have.
	unfinished() (int, error)
}

// A client has one connection to one server.
type client interface {
	// add returns when the cluster has confirmed the jobs with these numbers.
	add(queue, first, count int) error
	// lease waits for jobs, and returns their payloads. They are valid until the next call.
	lease(queue, limit int) ([][]byte, error)
	// acknowledge returns when the cluster has confirmed the end of the last lease's jobs.
	acknowledge(queue int) error
}

// The times for the response to a request, and for a wait for jobs.
type timeouts struct{ request, wait time.Duration }

const (
	servers = 3
	// The default of pingd and of NATS.
	leaseTime = 30 * time.Second
)

var (
	// No request runs out in a cluster without faults.
	longTimeouts = timeouts{time.Minute, 10 * time.Second}
	// A client that waits for a dead server would measure its own timeout.
	shortTimeouts = timeouts{250 * time.Millisecond, 200 * time.Millisecond}
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func serverCalled(name string) (server int) {
	_, err := fmt.Sscanf(name, "node%d", &server)
	must(err)
	return server
}

// retry waits for servers that start, find each other, or choose a leader.
func retry(attempt func() error) {
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		if err := attempt(); err == nil || time.Now().After(end) {
			must(err)
			return
		}
	}
}

// inParallel returns when this many calls of work have returned.
func inParallel(count int, work func(index int)) {
	var group sync.WaitGroup
	for i := 0; i < count; i++ {
		group.Add(1)
		go func(index int) {
			defer group.Done()
			work(index)
		}(i)
	}
	group.Wait()
}

func main() {
	kind := flag.String("kind", "pingd", "pingd, sqs, nats or postgres")
	mode := flag.String("mode", "cycle", "prepare, cycle, latency, crash, store, drain or poll")
	addresses := flag.String("servers", "", "HOST:PORT of the three servers, with commas")
	pids := flag.String("pids", "", "their process ids, with commas; crash kills one")
	replicas := flag.Int("replicas", 2, "the replicas of the stream of NATS")
	var size load
	flag.IntVar(&size.clients, "clients", 6, "connections, spread over the servers")
	flag.IntVar(&size.batch, "batch", 1000, "the jobs of one request")
	flag.IntVar(&size.queues, "queues", 1, "the queues of pingd to store in, or to drain")
	flag.IntVar(&size.jobs, "count", 0, "the jobs to store or to drain, in whole batches")
	flag.DurationVar(&size.duration, "for", 3*time.Second, "how long to add jobs")
	flag.BoolVar(&hasKeys, "keys", false, "add jobs with idempotency keys")
	flag.Parse()
	var system cluster = pingdCluster(strings.Split(*addresses, ","))
	if *kind == "nats" {
		system = &natsCluster{strings.Split(*addresses, ","), *replicas}
	} else if *kind == "sqs" {
		system = sqsCluster{strings.Split(*addresses, ",")}
	} else if *kind == "postgres" {
		system = postgresCluster(strings.Split(*addresses, ",")[0])
	}
	switch *mode {
	case "prepare":
		system.prepare()
		cycle(system, load{clients: servers, batch: 1, duration: 200 * time.Millisecond})
	case "cycle":
		jobs, elapsed := cycle(system, size)
		fmt.Printf("rate %.0f\njobs %d\n", float64(jobs)/elapsed.Seconds(), jobs)
	case "latency":
		measureLatency(system, size.duration)
	case "crash":
		measureCrash(system, strings.Split(*pids, ","))
	case "poll":
		system.(sqsCluster).pollIdly(size)
	case "store":
		store(system, size)
	case "drain":
		drain(system, size)
	default:
		log.Fatalf("there is no mode %s", *mode)
	}
}
