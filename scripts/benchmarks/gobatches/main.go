// SPDX-License-Identifier: Apache-2.0

// Sends batches of small messages from one server to another, of pingd or of NATS, and prints how
// many arrive in a second. It also stores and drains a backlog. It fails if a message is lost.
// scripts/benchmarks/batches.bash runs it.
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
	// Batches that are sent at once.
	senders = 4
	// Batches by which the senders may be ahead of a reader, with -paced. A pingd keeps 10,000
	// messages in memory, and a NATS server drops what a subscriber does not take.
	lead = 8
)

// A system carries messages in one of the ways that the flag -mode names.
type system interface {
	// send returns when the batch of this number has come as far as the mode asks.
	send(number int)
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
	mode := flag.String("mode", "delivered", "delivered, read, consumed, durable, store or drain")
	shape := flag.String("shape", "text", "the lines for pingd: text, swapped, json or key")
	isPaced := flag.Bool("paced", false, "the senders wait for the reader")
	count := flag.Int("count", 0, "the messages to store or to drain, in whole batches")
	from := flag.String("from", "", "HOST:PORT of the server that gets the batches")
	to := flag.String("to", "", "HOST:PORT of the server called peer, for which they are")
	duration := flag.Duration("for", 3*time.Second, "how long to send")
	flag.Parse()
	switch {
	case *kind == "nats":
		measure(newNATS(*mode, *from, *to), *duration, *isPaced)
	case *mode == "store":
		newPingd(*mode, *shape, *from, *to).store(*count)
	case *mode == "drain":
		newPingd(*mode, *shape, *from, *to).drain(*count)
	default:
		measure(newPingd(*mode, *shape, *from, *to), *duration, *isPaced)
	}
}

// inParallel returns when this many calls of work have returned.
func inParallel(count int, work func()) {
	var group sync.WaitGroup
	for i := 0; i < count; i++ {
		group.Add(1)
		go func() {
			defer group.Done()
			work()
		}()
	}
	group.Wait()
}

// measure prints the messages per second, from the first that is sent to the last that is read, and
// their number.
func measure(carrier system, duration time.Duration, isPaced bool) {
	var sent, read int64
	ahead := make(chan struct{}, lead)
	hasReader := carrier.read(func(count int) {
		after := atomic.AddInt64(&read, int64(count))
		for n := (after - int64(count)) / batchSize; isPaced && n < after/batchSize; n++ {
			<-ahead
		}
	})
	time.AfterFunc(duration+time.Minute, func() {
		log.Fatalf("%d were sent and %d read", atomic.LoadInt64(&sent), atomic.LoadInt64(&read))
	})
	begun := time.Now()
	inParallel(senders, func() {
		for time.Since(begun) < duration {
			if hasReader && isPaced {
				ahead <- struct{}{}
			}
			carrier.send(int(atomic.AddInt64(&sent, batchSize) / batchSize))
		}
	})
	for hasReader && atomic.LoadInt64(&read) != sent {
		time.Sleep(time.Millisecond)
	}
	fmt.Printf("%.0f %d\n", float64(sent)/time.Since(begun).Seconds(), sent)
}
