// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"time"

	"github.com/nats-io/nats.go"
)

// Two NATS servers in a cluster. The modes are:
//
//	read      core NATS: published at one server, counted by a subscriber of the other
//	consumed  a stream in the files of the server peer, with a consumer that acknowledges
//	durable   a stream in the files of both servers
type natsPair struct {
	mode     string
	from, to *nats.Conn
	streams  nats.JetStreamContext
	payloads [variants][batchSize][]byte
}

func newNATS(mode, from, to string) *natsPair {
	pair := &natsPair{mode: mode, from: connect(from), to: connect(to), payloads: notes()}
	if mode == "read" {
		return pair
	}
	var err error
	pair.streams, err = pair.from.JetStream(nats.PublishAsyncMaxPending(2 * senders * batchSize))
	must(err)
	stream := &nats.StreamConfig{
		Name: mode, Subjects: []string{mode}, Storage: nats.FileStorage, Replicas: 2,
	}
	if mode == "consumed" {
		stream.Replicas, stream.Placement = 1, &nats.Placement{Tags: []string{"peer"}}
	}
	retry(func() error {
		_, err := pair.streams.AddStream(stream, nats.MaxWait(2*time.Second))
		return err
	})
	return pair
}

// retry waits for servers that start, find each other, or choose a leader.
func retry(attempt func() error) {
	for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		if err := attempt(); err == nil || time.Now().After(end) {
			must(err)
			return
		}
	}
}

func connect(address string) (connection *nats.Conn) {
	retry(func() (err error) {
		connection, err = nats.Connect("nats://"+address, nats.NoReconnect())
		return err
	})
	return connection
}

func (n *natsPair) send(number int) {
	payloads := &n.payloads[number%variants]
	if n.mode == "read" {
		for i := 0; i < batchSize; i++ {
			must(n.from.Publish(n.mode, payloads[i]))
		}
		must(n.from.Flush())
		return
	}
	futures := make([]nats.PubAckFuture, batchSize)
	for i := range futures {
		var err error
		futures[i], err = n.streams.PublishAsync(n.mode, payloads[i])
		must(err)
	}
	for _, future := range futures {
		select {
		case <-future.Ok():
		case err := <-future.Err():
			must(err)
		}
	}
}

func (n *natsPair) read(report func(int)) bool {
	switch n.mode {
	case "read":
		_, err := n.to.Subscribe(n.mode, func(*nats.Msg) { report(1) })
		must(err)
		// The sender's server knows that subscription once it knows a later one.
		_, err = n.to.Subscribe("ready", func(message *nats.Msg) { must(message.Respond(nil)) })
		must(err)
		retry(func() error {
			_, err := n.from.Request("ready", nil, time.Second)
			return err
		})
	case "consumed":
		streams, err := n.to.JetStream()
		must(err)
		// One acknowledgement covers a batch, as one request does with pingd.
		consumer, err := streams.PullSubscribe(
			n.mode, "bench", nats.AckAll(), nats.MaxAckPending(lead*batchSize))
		must(err)
		go consume(consumer, report)
	default:
		return false
	}
	return true
}

func consume(consumer *nats.Subscription, report func(int)) {
	for {
		messages, err := consumer.Fetch(batchSize)
		if errors.Is(err, nats.ErrTimeout) {
			continue
		}
		must(err)
		must(messages[len(messages)-1].AckSync())
		report(len(messages))
	}
}
