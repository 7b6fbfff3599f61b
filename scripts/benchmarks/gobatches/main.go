// SPDX-License-Identifier: Apache-2.0

// Sends batches of small messages from one server to another, of pingd or of NATS, and prints how
// many arrive in a second. It fails if one is lost. scripts/benchmarks/batches.bash runs it.
package main

import (
	"flag"
	"fmt"
	"log"
	"sync"
	"sync/atomic"
	"time"
)

const (
	batchSize = 1000
	payload   = "twenty-four bytes a note"
	// Batches that are sent at once.
	senders = 4
	// Batches by which the senders may be ahead of a reader. A pingd keeps 10,000 messages, and
	// a NATS server drops what a subscriber does not take.
	lead = 8
)

// A system carries messages in one of the ways that the flag -mode names.
type system interface {
	// send returns when a batch has come as far as the mode asks.
	send()
	// read takes messages for ever and reports their number; it returns false at once in a mode
	// without a reader.
	read(report func(count int)) bool
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	kind := flag.String("kind", "pingd", "pingd or nats")
	mode := flag.String("mode", "delivered", "delivered, read, consumed or durable")
	from := flag.String("from", "", "HOST:PORT of the server that gets the batches")
	to := flag.String("to", "", "HOST:PORT of the server called peer, for which they are")
	duration := flag.Duration("for", 3*time.Second, "how long to send")
	flag.Parse()
	var carrier system
	if *kind == "nats" {
		carrier = newNATS(*mode, *from, *to)
	} else {
		carrier = newPingd(*mode, *from, *to)
	}
	fmt.Printf("%s-rate %.0f\n", *mode, measure(carrier, *duration))
}

// measure returns the messages per second, from the first that is sent to the last that is read.
func measure(carrier system, duration time.Duration) float64 {
	var sent, read int64
	ahead := make(chan struct{}, lead)
	hasReader := carrier.read(func(count int) {
		after := atomic.AddInt64(&read, int64(count))
		for n := (after - int64(count)) / batchSize; n < after/batchSize; n++ {
			<-ahead
		}
	})
	time.AfterFunc(duration+time.Minute, func() {
		log.Fatalf("%d were sent and %d read", atomic.LoadInt64(&sent), atomic.LoadInt64(&read))
	})
	begun := time.Now()
	var group sync.WaitGroup
	for i := 0; i < senders; i++ {
		group.Add(1)
		go func() {
			defer group.Done()
			for time.Since(begun) < duration {
				if hasReader {
					ahead <- struct{}{}
				}
				carrier.send()
				atomic.AddInt64(&sent, batchSize)
			}
		}()
	}
	group.Wait()
	for hasReader && atomic.LoadInt64(&read) != sent {
		time.Sleep(time.Millisecond)
	}
	return float64(sent) / time.Since(begun).Seconds()
}
