// SPDX-License-Identifier: Apache-2.0

package main

import (
	"log"
	"sync/atomic"
	"time"
)

// store registers a consumer that reads nothing, and sends this many messages for it.
func (p *pingd) store(count int) {
	p.register()
	var batches int64
	inParallel(senders, func() {
		for {
			number := int(atomic.AddInt64(&batches, 1))
			if number*batchSize > count {
				return
			}
			p.send(number)
		}
	})
}

// drain returns when that consumer has acknowledged this many messages.
func (p *pingd) drain(count int) {
	pages := make(chan int)
	for i := 0; i < consumers; i++ {
		go p.consume(func(messages int) { pages <- messages })
	}
	for read := 0; read < count; {
		select {
		case messages := <-pages:
			read += messages
		case <-time.After(time.Minute):
			log.Fatalf("%d were stored and %d consumed", count, read)
		}
	}
}
