package main

import (
	"encoding/json"
	"fmt"
	"log"
	"sync"

	"github.com/nats-io/nats.go"
)

const (
	natsBatchMax = 250 // Several batches fit into the window.

	natsStart, natsAppend, natsCommit = 0, 1, 2
)

// natsBatches sends the jobs that are waiting as a fast batch, which gets one acknowledgement.
// nats.go has no call for that, so this writes the reply subjects that the server expects.
// It serves one queue, and does not survive a change of leader.
type natsBatches struct {
	*natsQueue
	outbox  chan []byte
	start   sync.Once
	pending sync.Map // The bodies of each batch, by its id.
}

func newNATSBatches() System {
	queue := &natsQueue{producer: dialNATS(0), allowBatches: true}
	return &natsBatches{natsQueue: queue, outbox: make(chan []byte, *window)}
}

func (n *natsBatches) Send(queue string, body []byte) {
	n.start.Do(func() { go n.publish(queue) })
	n.outbox <- body
}

func (n *natsBatches) publish(queue string) {
	connection, inbox := n.producer.Conn(), nats.NewInbox()
	must(connection.Subscribe(inbox+".>", n.receive))
	for first := range n.outbox {
		bodies := [][]byte{first}
		for len(bodies) < natsBatchMax && len(n.outbox) > 0 {
			bodies = append(bodies, <-n.outbox)
		}
		if len(bodies) == 1 {
			n.natsQueue.Send(queue, first)
			continue
		}
		id := fmt.Sprint(number(first))
		n.pending.Store(id, bodies)
		for i, body := range bodies {
			operation := natsAppend
			if i == 0 {
				operation = natsStart
			} else if i == len(bodies)-1 {
				operation = natsCommit
			}
			reply := fmt.Sprintf("%s.%s.%d.fail.%d.%d.$FI", inbox, id, natsBatchMax, i+1, operation)
			check(connection.PublishRequest(queue, reply, body))
		}
	}
}

func (n *natsBatches) receive(m *nats.Msg) {
	var response struct {
		Type, Batch string
		Count       int
	}
	check(json.Unmarshal(m.Data, &response))
	if response.Type == "ack" { // This is flow control, and the window is the stricter limit.
		return
	}
	bodies, found := n.pending.LoadAndDelete(response.Batch)
	if !found || len(bodies.([][]byte)) != response.Count {
		log.Fatalf("a batch failed: %s", m.Data)
	}
	for _, body := range bodies.([][]byte) {
		answered(body, nil)
	}
}
