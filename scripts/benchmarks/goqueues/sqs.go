// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"net"
	"strconv"
	"time"
)

// The distance from the port of a node's API to that of its --sqs.
const toSQS = 20

// The same nodes, whose jobs go through the protocol of SQS.
type sqsCluster struct{ pingdCluster }

type sqsClient struct{ pingdClient }

func (s sqsCluster) connect(server int, limits timeouts) client {
	host, text, err := net.SplitHostPort(s.pingdCluster[server])
	must(err)
	port, err := strconv.Atoi(text)
	must(err)
	one := &sqsClient{pingdClient{address: fmt.Sprintf("%s:%d", host, port+toSQS), limits: limits}}
	must(one.dial())
	return one
}

// batch sends an action whose entries have one member beside their id.
func (c *sqsClient) batch(action, fields string, queue, count int, member func(index int)) error {
	c.body = fmt.Appendf(c.body[:0], `{"QueueUrl":"http://localhost/0/q%d","Entries":[`, queue)
	for index := 0; index < count; index++ {
		c.body = fmt.Appendf(c.body, `{"Id":"%d",`, index)
		member(index)
		c.body = append(c.body, `"},`...)
	}
	c.body = append(c.body[:len(c.body)-1], "]}"...)
	return c.act(action, fields, `"Failed":[]`)
}

func (c *sqsClient) act(action, fields, expected string) error {
	return c.post("/", "x-amz-json-1.0", "X-Amz-Target: AmazonSQS."+action+"\r\n"+fields, expected)
}

func (c *sqsClient) add(queue, first, count int) error {
	fields := ""
	if hasKeys {
		fields = "amz-sdk-invocation-id: " + keyOf(first) + "\r\n"
	}
	return c.batch("SendMessageBatch", fields, queue, count, func(index int) {
		c.body = appendPayload(append(c.body, `"MessageBody":"`...), first+index)
	})
}

func (c *sqsClient) lease(queue, limit int) ([][]byte, error) {
	c.body = fmt.Appendf(c.body[:0], `{"QueueUrl":"http://localhost/0/q%d",`+
		`"MaxNumberOfMessages":%d,"WaitTimeSeconds":%.0f}`, queue, limit, c.limits.wait.Seconds())
	if err := c.act("ReceiveMessage", "", "{"); err != nil {
		return nil, err
	}
	c.tokens = texts(c.response.Bytes(), "ReceiptHandle")
	return texts(c.response.Bytes(), "Body"), nil
}

func (c *sqsClient) acknowledge(queue int) error {
	return c.batch("DeleteMessageBatch", "", queue, len(c.tokens), func(index int) {
		c.body = append(append(c.body, `"ReceiptHandle":"`...), c.tokens[index]...)
	})
}

// pollIdly keeps long polls open at the node that does not hold the empty queue.
func (s sqsCluster) pollIdly(size load) {
	var state queueState
	must(s.get(0, "/queues/q0", &state))
	server := servers - serverCalled(state.Holders[0]) - serverCalled(state.Holders[1])
	end := time.Now().Add(size.duration)
	inParallel(size.clients, func(index int) {
		time.Sleep(time.Duration(index) * time.Millisecond)
		poller := s.connect(server, timeouts{time.Minute, 20 * time.Second})
		for time.Now().Before(end) {
			_, err := poller.lease(0, 10)
			must(err)
		}
	})
}
