// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"log"
	"sync/atomic"
	"time"
)

type load struct {
	clients, batch, queues, jobs int
	duration                     time.Duration
}

func connectAll(system cluster, count int) []client {
	clients := make([]client, count)
	for i := range clients {
		clients[i] = system.connect(i%servers, longTimeouts)
	}
	return clients
}

// work leases and acknowledges this many jobs, which the queue has already.
func work(worker client, queue, count int, seen *tracker) {
	for count > 0 {
		payloads, err := worker.lease(queue, count)
		must(err)
		if len(payloads) == 0 {
			log.Fatalf("%d confirmed jobs have not come in %s", count, longTimeouts.wait)
		}
		seen.receive(payloads)
		count -= len(payloads)
		must(worker.acknowledge(queue))
	}
}

// expectEnd fails unless the workers have had all jobs, and the servers have finished them.
func expectEnd(system cluster, jobs int, seen *tracker) {
	must(seen.check(0, jobs))
	retry(func() error {
		left, err := system.unfinished()
		if left > 0 {
			return fmt.Errorf("%d acknowledged jobs are still in their queue", left)
		}
		return err
	})
}

// cycle has each client add a batch, and then do as many jobs, until the time is over.
func cycle(system cluster, size load) (jobs int, elapsed time.Duration) {
	var added atomic.Int64
	var seen tracker
	clients := connectAll(system, size.clients)
	begun := time.Now()
	inParallel(len(clients), func(i int) {
		for time.Since(begun) < size.duration {
			must(clients[i].add(0, int(added.Add(int64(size.batch)))-size.batch, size.batch))
			work(clients[i], 0, size.batch, &seen)
		}
	})
	jobs, elapsed = int(added.Load()), time.Since(begun)
	expectEnd(system, jobs, &seen)
	return jobs, elapsed
}

// eachBatch divides the batches among the clients. The queues get them in turn.
func eachBatch(system cluster, size load, handle func(one client, queue, first int)) {
	var taken atomic.Int64
	clients := connectAll(system, size.clients)
	inParallel(len(clients), func(i int) {
		for {
			batch := int(taken.Add(1)) - 1
			if batch*size.batch >= size.jobs {
				return
			}
			handle(clients[i], batch%size.queues, batch*size.batch)
		}
	})
}

func store(system cluster, size load) {
	eachBatch(system, size, func(one client, queue, first int) {
		must(one.add(queue, first, size.batch))
	})
}

func drain(system cluster, size load) {
	var seen tracker
	eachBatch(system, size, func(one client, queue, _ int) { work(one, queue, size.batch, &seen) })
	expectEnd(system, size.jobs, &seen)
}
