// SPDX-License-Identifier: Apache-2.0

// An application for instances.py, with the defaults of net/http: SIGTERM ends it at once.
// It responds with VERSION after 5 ms. The version "broken" responds with 500 at once, except to
// its check.
package main

import (
	"io"
	"log"
	"net/http"
	"os"
	"time"
)

func main() {
	version := os.Getenv("VERSION")
	http.HandleFunc("/", func(response http.ResponseWriter, request *http.Request) {
		io.Copy(io.Discard, request.Body)
		if version == "broken" && request.URL.Path != "/" {
			response.WriteHeader(http.StatusInternalServerError)
		} else {
			time.Sleep(5 * time.Millisecond)
		}
		io.WriteString(response, version)
	})
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), nil))
}
