// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"log"
	"sort"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// The pause in which a worker's request reaches the queue, and the last commits end.
const idle = 5 * time.Millisecond

func printPercentiles(name string, times []time.Duration) {
	sort.Slice(times, func(a, b int) bool { return times[a] < times[b] })
	for _, percent := range []int{50, 99} {
		fmt.Printf("%s-p%d %.3f\n", name, percent, times[len(times)*percent/100].Seconds()*1000)
	}
}

// timeJob returns the time from the start of the request that adds a job until the worker has it.
func timeJob(producer, worker client, number int, seen *tracker) time.Duration {
	arrival := make(chan time.Time, 1)
	go func() {
		payloads, err := worker.lease(0, 1)
		now := time.Now()
		must(err)
		seen.receive(payloads)
		arrival <- now
	}()
	time.Sleep(idle)
	begun := time.Now()
	must(producer.add(0, number, 1))
	elapsed := (<-arrival).Sub(begun)
	must(seen.check(number, 1))
	must(worker.acknowledge(0))
	return elapsed
}

// measureLatency passes one job at a time between all pairs of servers. Between two nodes of pingd,
// a durable message follows each job.
func measureLatency(system cluster, duration time.Duration) {
	var jobs, messages []time.Duration
	var seen tracker
	producers, workers := connectAll(system, servers), connectAll(system, servers)
	for begun := time.Now(); time.Since(begun) < duration; {
		for from, producer := range producers {
			for to, worker := range workers {
				jobs = append(jobs, timeJob(producer, worker, len(jobs), &seen))
				if node, isPingd := producer.(*pingdClient); isPingd && from != to {
					time.Sleep(idle)
					sent := time.Now()
					must(node.sendDurable(to, len(messages)))
					messages = append(messages, time.Since(sent))
				}
			}
		}
	}
	expectEnd(system, len(jobs), &seen)
	printPercentiles("job", jobs)
	if len(messages) > 0 {
		printPercentiles("message", messages)
	}
}

// A flow has producers and workers that go on after every failure.
type flow struct {
	seen tracker
	// The jobs that producers have begun to add.
	begun atomic.Int64
	// Has a job's number as key once the job is confirmed.
	confirmed sync.Map
	// The numbers of the jobs that workers have acknowledged.
	finished  chan int
	isStopped atomic.Bool
}

func (f *flow) produce(producer client) {
	for ; !f.isStopped.Load(); time.Sleep(10 * time.Millisecond) {
		if number := int(f.begun.Add(1)) - 1; producer.add(0, number, 1) == nil {
			f.confirmed.Store(number, true)
		}
	}
}

func (f *flow) work(worker client) {
	for {
		payloads, err := worker.lease(0, 1)
		if err != nil || len(payloads) == 0 {
			time.Sleep(10 * time.Millisecond)
		} else if number := f.seen.receive(payloads); worker.acknowledge(0) == nil {
			f.finished <- number
		}
	}
}

// waitForNewJob returns when a job that is added from now on has been acknowledged.
func (f *flow) waitForNewJob() {
	first, end := int(f.begun.Load()), time.After(time.Minute)
	for {
		select {
		case number := <-f.finished:
			if number >= first {
				return
			}
		case <-end:
			log.Fatal("no new job was done in a minute")
		}
	}
}

// measureCrash kills the server that serves the queue, while clients use the two others.
func measureCrash(system cluster, pids []string) {
	leader := system.leader()
	pid, err := strconv.Atoi(pids[leader])
	must(err)
	jobs := flow{finished: make(chan int, 1<<16)}
	for server := 0; server < servers; server++ {
		if server != leader {
			go jobs.produce(system.connect(server, shortTimeouts))
			go jobs.work(system.connect(server, shortTimeouts))
		}
	}
	time.Sleep(2 * time.Second)
	jobs.waitForNewJob()
	must(syscall.Kill(pid, syscall.SIGKILL))
	killed := time.Now()
	// A process may serve one more job while the signal is on its way.
	time.Sleep(20 * time.Millisecond)
	jobs.waitForNewJob()
	fmt.Printf("gap %.3f\n", time.Since(killed).Seconds())
	jobs.isStopped.Store(true)
	time.Sleep(shortTimeouts.request)
	jobs.confirmed.Range(func(number, _ any) bool {
		retry(func() error { return jobs.seen.check(number.(int), 1) })
		return true
	})
}
