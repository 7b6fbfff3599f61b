// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"fmt"
	"log"
	"net/http"
	"strconv"
)

// Requests of one consumer at once, so that its leases and acknowledgements share commits.
const consumers = 4

type pingd struct {
	mode, target, peer string
	batches            [variants][]byte
	client             http.Client
}

func newPingd(mode, shape, from, to string) *pingd {
	query := "wait=delivered&timeout=60s"
	if mode == "durable" {
		query += "&durable=true"
	}
	return &pingd{
		mode: mode, target: "http://" + from + "/send/batch?" + query, peer: "http://" + to,
		batches: batches(shape),
		client:  http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}},
	}
}

// ask sends a GET, or a POST if there is a body, and returns the response's body in the buffer.
func (p *pingd) ask(url, kind string, body []byte, buffer *bytes.Buffer) []byte {
	var response *http.Response
	var err error
	if body == nil {
		response, err = p.client.Get(url)
	} else {
		response, err = p.client.Post(url, kind, bytes.NewReader(body))
	}
	must(err)
	defer response.Body.Close()
	buffer.Reset()
	_, err = buffer.ReadFrom(response.Body)
	must(err)
	if response.StatusCode != http.StatusOK {
		log.Fatalf("%s: %d %.500s", url, response.StatusCode, buffer)
	}
	return buffer.Bytes()
}

// expect fails unless the end of a response, behind its messages, has this text.
func expect(body []byte, text string) {
	if len(body) > 200 {
		body = body[len(body)-200:]
	}
	if !bytes.Contains(body, []byte(text)) {
		log.Fatalf("no %s in %s", text, body)
	}
}

func (p *pingd) send(number int) {
	body := p.ask(p.target, "application/x-ndjson", p.batches[number%variants], new(bytes.Buffer))
	expect(body, fmt.Sprintf(`"delivered":%d,`, batchSize))
}

// numbers finds each value of a key; encoding/json would take more time than the nodes.
func numbers(body []byte, key string) (found [][]byte) {
	mark := []byte(`"` + key + `":`)
	for {
		start := bytes.Index(body, mark)
		if start < 0 {
			return found
		}
		body = body[start+len(mark):]
		found = append(found, body[:bytes.IndexByte(body, ',')])
	}
}

func (p *pingd) read(report func(int)) bool {
	switch p.mode {
	case "read":
		// A number that the node has not used gets the next one that it will use.
		body := p.ask(p.peer+"/messages?after=9000000000000000000", "", nil, new(bytes.Buffer))
		next, err := strconv.ParseUint(string(numbers(body, "next")[0]), 10, 64)
		must(err)
		go p.follow(next-1, report)
	case "consumed":
		p.register()
		for i := 0; i < consumers; i++ {
			go p.consume(report)
		}
	default:
		return false
	}
	return true
}

// register makes the consumer known, which gets the messages from now on.
func (p *pingd) register() {
	p.ask(p.peer+"/messages?consumer=bench&start=next", "", nil, new(bytes.Buffer))
}

func (p *pingd) follow(after uint64, report func(int)) {
	buffer := new(bytes.Buffer)
	for {
		url := fmt.Sprintf("%s/messages?limit=1000&wait=30s&after=%d", p.peer, after)
		body := p.ask(url, "", nil, buffer)
		expect(body, `"gap":false`)
		count := len(numbers(body, "seq"))
		after += uint64(count)
		report(count)
	}
}

func (p *pingd) consume(report func(int)) {
	buffer := new(bytes.Buffer)
	for {
		body := p.ask(p.peer+"/messages?consumer=bench&limit=1000&wait=30s", "", nil, buffer)
		expect(body, `"lost":0,`)
		seqs := numbers(body, "seq")
		if len(seqs) == 0 {
			continue
		}
		ack := fmt.Sprintf(`{"consumer":"bench","seqs":[%s]}`, bytes.Join(seqs, []byte(",")))
		body = p.ask(p.peer+"/messages/ack", "application/json", []byte(ack), buffer)
		expect(body, `"unknown":[]`)
		report(len(seqs))
	}
}
