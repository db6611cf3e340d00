package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

type natsQueue struct {
	producer     jetstream.JetStream
	leader       int
	allowBatches bool
}

func newNATS() System { return &natsQueue{producer: dialNATS(0)} }

func dialNATS(first int) jetstream.JetStream {
	options, timeout := []nats.Option{nats.DontRandomize(), nats.MaxReconnects(-1)}, 30*time.Second
	if wary {
		options, timeout = append(options, nats.PingInterval(time.Second)), time.Second
	}
	if config := tlsConfig(); config != nil {
		options = append(options, nats.Secure(config))
	}
	servers := strings.Join(slices.Concat(nodes[first:], nodes[:first]), ",")
	onAck := func(_ jetstream.JetStream, m *nats.Msg, _ *jetstream.PubAck) { answered(m.Data, nil) }
	onError := func(_ jetstream.JetStream, m *nats.Msg, err error) { answered(m.Data, err) }
	return must(jetstream.New(must(nats.Connect(servers, options...)),
		jetstream.WithPublishAsyncMaxPending(2**window), jetstream.WithPublishAsyncTimeout(timeout),
		jetstream.WithPublishAsyncAckHandler(onAck), jetstream.WithPublishAsyncErrHandler(onError)))
}

func (n *natsQueue) Create(queues ...string) { insistOnEach(queues, n.create) }

func (n *natsQueue) create(queue string) error {
	stream, err := n.producer.CreateStream(background, jetstream.StreamConfig{
		Name: queue, Retention: jetstream.WorkQueuePolicy, Replicas: 3,
		AllowBatchPublish: n.allowBatches,
	})
	if err == nil { // MaxAckPending also counts acks in flight, so it must not be the limit.
		config := jetstream.ConsumerConfig{Durable: "work", MaxAckPending: 4 * *window}
		_, err = stream.CreateConsumer(background, config)
	}
	return err
}

func (n *natsQueue) Attach(queue string) (int, error) {
	stream, err := n.producer.Stream(background, queue)
	if err != nil {
		return 0, err
	}
	if _, err = fmt.Sscanf(stream.CachedInfo().Cluster.Leader, "node%d", &n.leader); err == nil {
		n.producer.Conn().Close()
		n.producer = dialNATS(n.leader)
	}
	return n.leader, err
}

func (n *natsQueue) Send(queue string, body []byte) {
	var options []jetstream.PublishOpt
	if wary { // Ids prevent repeats, but cost time and memory.
		options = append(options, jetstream.WithMsgID(strconv.Itoa(number(body))))
	}
	if _, err := n.producer.PublishAsync(queue, body, options...); err != nil {
		answered(body, err)
	}
}

// A work-queue stream needs one acknowledgement for each job. The client does not wait for them.
func (n *natsQueue) Consume(ctx context.Context, queues []string) {
	js := dialNATS(n.leader)
	defer js.Conn().Close()
	options := []jetstream.PullConsumeOpt{jetstream.PullMaxMessages(*window)}
	if wary {
		options = append(options,
			jetstream.PullExpiry(time.Second), jetstream.PullHeartbeat(500*time.Millisecond))
	}
	var consumers sync.WaitGroup
	for _, queue := range queues {
		consumers.Go(func() {
			var consumer jetstream.Consumer
			insist(func() (err error) {
				consumer, err = js.Consumer(background, queue, "work")
				return err
			})
			handler := func(m jetstream.Msg) { handle(m.Data()); m.Ack() }
			running := must(consumer.Consume(handler, options...))
			<-ctx.Done()
			running.Stop()
		})
	}
	consumers.Wait()
}

func (n *natsQueue) Left(queue string) (int, error) {
	stream, err := n.producer.Stream(background, queue)
	if err != nil {
		return 0, err
	}
	return int(stream.CachedInfo().State.Msgs), nil
}
