// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"log"
	"net/http"
)

type pingd struct {
	from, to string
	client   http.Client
}

func newPingd(from, to string) *pingd {
	client := http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}
	return &pingd{from: "http://" + from, to: "http://" + to, client: client}
}

func succeeded(response *http.Response, err error) io.ReadCloser {
	must(err)
	if response.StatusCode >= 300 {
		log.Fatalf("%s: %s", response.Request.URL, response.Status)
	}
	return response.Body
}

func whole(response *http.Response, err error) []byte {
	body := succeeded(response, err)
	defer body.Close()
	content, err := io.ReadAll(body)
	must(err)
	return content
}

func (p *pingd) post(url string, body []byte) []byte {
	return whole(p.client.Post(url, "application/octet-stream", bytes.NewReader(body)))
}

func (p *pingd) publish(payload []byte) { p.post(p.from+"/events/bench", payload) }

func (p *pingd) subscribe(heard func()) {
	lines := bufio.NewScanner(succeeded(p.client.Get(p.to + "/events/bench")))
	// Each subscription begins with a gap.
	for lines.Scan() && len(lines.Bytes()) > 0 {
	}
	go func() {
		for lines.Scan() && !bytes.Equal(lines.Bytes(), []byte("event: gap")) {
			if bytes.HasPrefix(lines.Bytes(), []byte("data:")) {
				heard()
			}
		}
		log.Fatal("a stream has ended or has a gap")
	}()
}

func (p *pingd) call(body []byte) []byte { return p.post(p.from+"/rpc/peer/bench", body) }

func (p *pingd) serve() {
	// The method exists from the first poll on.
	whole(p.client.Get(p.to + "/rpc/next?methods=bench"))
	go func() {
		for {
			var call struct{ ID, Text string }
			must(json.Unmarshal(whole(p.client.Get(p.to+"/rpc/next?methods=bench&wait=5m")), &call))
			p.post(p.to+"/rpc/"+call.ID+"/reply", []byte(call.Text))
		}
	}()
}
