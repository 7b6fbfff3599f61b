// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"errors"
	"fmt"
	"log"
	"net"
	"strings"
)

// A Redis server and its replica, which passes the server's events to its own subscribers.
type redisPair struct {
	from, to string
	idle     chan *redisClient
}

type redisClient struct {
	net.Conn
	lines *bufio.Scanner
}

func dial(address string) *redisClient {
	var connection net.Conn
	retry(func() (err error) {
		connection, err = net.Dial("tcp", address)
		return err
	})
	return &redisClient{connection, bufio.NewScanner(connection)}
}

// ask sends an inline command, and skips the reply up to its first line with this beginning.
func (c *redisClient) ask(command, beginning string) string {
	_, err := fmt.Fprintf(c, "%s\r\n", command)
	must(err)
	for c.lines.Scan() {
		if strings.HasPrefix(c.lines.Text(), beginning) {
			return c.lines.Text()
		}
	}
	log.Fatal("Redis has closed a connection")
	return ""
}

func newRedis(from, to string) *redisPair {
	server := dial(from)
	retry(func() error {
		if server.ask("SET probe 1\r\nWAIT 1 1000", ":") != ":1" {
			return errors.New("the replica is not there yet")
		}
		return nil
	})
	return &redisPair{from: from, to: to, idle: make(chan *redisClient, 64)}
}

func (r *redisPair) publish(payload []byte) {
	var client *redisClient
	select {
	case client = <-r.idle:
	default:
		client = dial(r.from)
	}
	client.ask("PUBLISH event "+string(payload), ":")
	r.idle <- client
}

func (r *redisPair) subscribe(heard func()) {
	client := dial(r.to)
	client.ask("SUBSCRIBE event", ":")
	go func() {
		for client.lines.Scan() {
			if string(client.lines.Bytes()) == "message" {
				heard()
			}
		}
		log.Fatal("a subscription has ended")
	}()
}

func (r *redisPair) call([]byte) []byte { panic("Redis has no calls") }
func (r *redisPair) serve()             { panic("Redis has no calls") }
