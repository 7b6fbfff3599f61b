// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"fmt"
	"log"
)

// Different batches that are sent in turn; they are made first, so that the client costs little.
const variants = 16

// The lines of a batch as applications write them. Each has a payload of 24 to 30 bytes.
var shapes = map[string]func(number int) string{
	"text": func(n int) string { return fmt.Sprintf(`{"to":"peer","text":"%s"}`, note(n)) },
	"swapped": func(n int) string {
		return fmt.Sprintf(`{"text":"%s","to":"peer"}`, note(n))
	},
	"json": func(n int) string {
		return fmt.Sprintf(`{"to":"peer","json":{"job":%d,"of":"u%d"}}`, 7*n, n%997)
	},
	"key": func(n int) string {
		return fmt.Sprintf(`{"to":"peer","key":"k%d","value":%d}`, n%997, 7*n)
	},
}

// note returns a text of 24 bytes.
func note(number int) string { return fmt.Sprintf("this is the note %07d", number) }

// batches returns the bodies of requests whose lines have this shape.
func batches(shape string) (bodies [variants][]byte) {
	line := shapes[shape]
	if line == nil {
		log.Fatalf("there is no shape %s", shape)
	}
	for i := range bodies {
		var body bytes.Buffer
		for n := i * batchSize; n < (i+1)*batchSize; n++ {
			body.WriteString(line(n) + "\n")
		}
		bodies[i] = body.Bytes()
	}
	return bodies
}

// notes returns the payloads of the batches for NATS, which does not read them.
func notes() (payloads [variants][batchSize][]byte) {
	for n := 0; n < variants*batchSize; n++ {
		payloads[n/batchSize][n%batchSize] = []byte(note(n))
	}
	return payloads
}
