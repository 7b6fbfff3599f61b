// SPDX-License-Identifier: Apache-2.0

// Cancels downloads over HTTP/2 until its connection has been replaced twice, and meanwhile sends
// uploads that it cannot repeat. Fails if any request does.
//
// Usage: cancels ORIGIN HOST DOWNLOAD UPLOAD
package main

import (
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"net/http/httptrace"
	"os"
	"strings"
	"sync"
)

var client = http.Client{Transport: &http.Transport{
	TLSClientConfig:   &tls.Config{InsecureSkipVerify: true},
	ForceAttemptHTTP2: true,
}}

var lock sync.Mutex
var connections = map[string]bool{}

// Notes a connection, and returns how many have carried a request.
func note(address string) int {
	lock.Lock()
	defer lock.Unlock()
	if address != "" {
		connections[address] = true
	}
	return len(connections)
}

func ask(method, target string, body io.Reader) {
	request, err := http.NewRequest(method, os.Args[1]+target, body)
	if err != nil {
		log.Fatal(err)
	}
	request.Host = os.Args[2]
	trace := &httptrace.ClientTrace{
		GotConn: func(got httptrace.GotConnInfo) { note(got.Conn.LocalAddr().String()) },
	}
	response, err := client.Do(request.WithContext(httptrace.WithClientTrace(request.Context(), trace)))
	if err != nil {
		log.Fatal(err)
	}
	if response.StatusCode != 200 || response.ProtoMajor != 2 {
		log.Fatal(method, " got ", response.Proto, " ", response.Status)
	}
	response.Body.Close()
}

func main() {
	ask("GET", os.Args[3], nil)
	var workers sync.WaitGroup
	for worker := 0; worker < 20; worker++ {
		workers.Add(1)
		go func() {
			defer workers.Done()
			for round := 0; round < 500 && note("") < 3; round++ {
				ask("GET", os.Args[3], nil)
				ask("POST", os.Args[4], io.MultiReader(strings.NewReader("G")))
			}
		}()
	}
	workers.Wait()
	if note("") < 3 {
		log.Fatal("the connection was never retired")
	}
}
