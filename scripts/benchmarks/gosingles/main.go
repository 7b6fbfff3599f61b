// SPDX-License-Identifier: Apache-2.0

// Sends single events or calls from one server to another, of pingd, NATS or Redis, and prints how
// many it has completed. It fails if one is lost. scripts/benchmarks/singles.bash runs it.
package main

import (
	"bytes"
	"flag"
	"fmt"
	"log"
	"sync"
	"sync/atomic"
	"time"
)

// Events by which the senders may be ahead of the slowest subscriber.
const lead = 64

// A system has two servers. Events and calls start at the first, and end at the second.
type system interface {
	// publish returns when the first server has accepted the event.
	publish(payload []byte)
	// subscribe returns when the second server passes events to this new subscriber.
	subscribe(heard func())
	call(body []byte) []byte
	// serve starts a worker that replies with the body of each call.
	serve()
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	kind := flag.String("kind", "pingd", "pingd, nats or redis")
	subscribers := flag.Int("subscribers", 0, "send events to so many; without any, make calls")
	size := flag.Int("size", 100, "bytes of an event, or of a call and its reply")
	senders := flag.Int("senders", 8, "clients that send at once")
	from := flag.String("from", "", "HOST:PORT of the first server")
	to := flag.String("to", "", "HOST:PORT of the second server, called peer")
	duration := flag.Duration("for", 3*time.Second, "how long to send")
	flag.Parse()
	time.AfterFunc(*duration+time.Minute, func() { log.Fatal("something has not arrived") })
	var servers system
	switch *kind {
	case "nats":
		servers = newNATS(*from, *to)
	case "redis":
		servers = newRedis(*from, *to)
	default:
		servers = newPingd(*from, *to)
	}
	payload := bytes.Repeat([]byte("0123456789"), *size/10)
	if *subscribers > 0 {
		fmt.Println(sendEvents(servers, payload, *senders, *subscribers, *duration))
	} else {
		fmt.Println(makeCalls(servers, payload, *senders, *duration))
	}
}

// repeat has each client work until the time is over, and returns how often they have done so.
func repeat(clients int, duration time.Duration, work func()) (count int64) {
	var group sync.WaitGroup
	end := time.Now().Add(duration)
	for i := 0; i < clients; i++ {
		group.Add(1)
		go func() {
			defer group.Done()
			for ; time.Now().Before(end); atomic.AddInt64(&count, 1) {
				work()
			}
		}()
	}
	group.Wait()
	return count
}

func makeCalls(servers system, body []byte, callers int, duration time.Duration) int64 {
	for i := 0; i < callers; i++ {
		servers.serve()
	}
	return repeat(callers, duration, func() {
		if !bytes.Equal(servers.call(body), body) {
			log.Fatal("a reply differs from its call")
		}
	})
}

func sendEvents(servers system, payload []byte, senders, readers int, limit time.Duration) int64 {
	ahead := make(chan struct{}, lead)
	// For each event on its way, the subscribers that have had it.
	var reached [lead]int64
	for i := 0; i < readers; i++ {
		next := 0
		servers.subscribe(func() {
			if atomic.AddInt64(&reached[next%lead], 1)%int64(readers) == 0 {
				<-ahead
			}
			next++
		})
	}
	count := repeat(senders, limit, func() {
		ahead <- struct{}{}
		servers.publish(payload)
	})
	for len(ahead) > 0 {
		time.Sleep(time.Millisecond)
	}
	return count
}
