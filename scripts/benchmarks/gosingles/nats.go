// SPDX-License-Identifier: Apache-2.0

package main

import (
	"time"

	"github.com/nats-io/nats.go"
)

// Two servers of core NATS in a cluster. Each client has a connection of its own, as with pingd.
type natsPair struct {
	from, to string
	idle     chan *nats.Conn
}

func newNATS(from, to string) *natsPair {
	return &natsPair{from: from, to: to, idle: make(chan *nats.Conn, 64)}
}

// retry waits for servers that start, or find each other.
func retry(attempt func() error) {
	for attempt() != nil {
		time.Sleep(10 * time.Millisecond)
	}
}

func connect(address string) (connection *nats.Conn) {
	retry(func() (err error) {
		connection, err = nats.Connect("nats://"+address, nats.NoReconnect())
		return err
	})
	return connection
}

func (n *natsPair) asSender(work func(*nats.Conn)) {
	var connection *nats.Conn
	select {
	case connection = <-n.idle:
	default:
		connection = connect(n.from)
	}
	work(connection)
	n.idle <- connection
}

// listen returns when the first server knows the subscription, since it knows a later one.
func (n *natsPair) listen(subject, queue string, handle nats.MsgHandler) {
	connection, probe := connect(n.to), nats.NewInbox()
	_, err := connection.QueueSubscribe(subject, queue, handle)
	must(err)
	_, err = connection.Subscribe(probe, func(message *nats.Msg) { must(message.Respond(nil)) })
	must(err)
	must(connection.Flush())
	n.asSender(func(sender *nats.Conn) {
		retry(func() error {
			_, err := sender.Request(probe, nil, time.Second)
			return err
		})
	})
}

func (n *natsPair) publish(payload []byte) {
	n.asSender(func(sender *nats.Conn) {
		must(sender.Publish("event", payload))
		must(sender.Flush())
	})
}

func (n *natsPair) subscribe(heard func()) { n.listen("event", "", func(*nats.Msg) { heard() }) }

func (n *natsPair) call(body []byte) (reply []byte) {
	n.asSender(func(sender *nats.Conn) {
		message, err := sender.Request("call", body, 10*time.Second)
		must(err)
		reply = message.Data
	})
	return reply
}

func (n *natsPair) serve() {
	n.listen("call", "workers", func(message *nats.Msg) { must(message.Respond(message.Data)) })
}
