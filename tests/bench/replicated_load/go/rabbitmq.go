package main

import (
	"context"
	"errors"
	"log"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// link is a connection to the first node, and after each failure to the next one.
type link struct {
	sync.Mutex
	dials      int
	connection *amqp.Connection
}

func (l *link) channel() (*amqp.Channel, error) {
	l.Lock()
	if l.connection == nil || l.connection.IsClosed() {
		var config amqp.Config
		if wary { // RabbitMQ advises against a shorter heartbeat.
			config = amqp.Config{Heartbeat: 5 * time.Second, Dial: amqp.DefaultDial(time.Second)}
		}
		insist(func() (err error) {
			scheme := "amqp://"
			if config.TLSClientConfig = tlsConfig(); config.TLSClientConfig != nil {
				scheme = "amqps://"
			}
			l.connection, err = amqp.DialConfig(scheme+nodes[l.dials%len(nodes)], config)
			l.dials++
			return err
		})
	}
	connection := l.connection
	l.Unlock()
	return connection.Channel()
}

// watch closes the connection unless done is called soon.
// A call that a node has forwarded to a frozen leader would wait for a minute.
func (l *link) watch() (done func() bool) {
	if !wary {
		return func() bool { return true }
	}
	l.Lock()
	defer l.Unlock()
	connection := l.connection
	return time.AfterFunc(2*time.Second, func() { connection.CloseDeadline(time.Now()) }).Stop
}

type rabbitQueue struct {
	producer link
	outbox   chan outgoing
}

type outgoing struct {
	queue   string
	body    []byte
	confirm *amqp.DeferredConfirmation
}

func newRabbitMQ() System {
	r := &rabbitQueue{outbox: make(chan outgoing, *window)}
	go r.publish()
	return r
}

func (r *rabbitQueue) Create(queues ...string) {
	insistOnEach(queues, func(queue string) error { _, err := r.declare(queue); return err })
}

// Left misses unacknowledged jobs, which AMQP does not count. The prefetch limits them.
func (r *rabbitQueue) Left(queue string) (int, error) { return r.declare(queue) }

func (r *rabbitQueue) declare(queue string) (int, error) {
	channel, err := r.producer.channel()
	if err != nil {
		return 0, err
	}
	defer channel.Close()
	arguments := amqp.Table{"x-queue-type": "quorum", "x-quorum-initial-group-size": 3}
	q, err := channel.QueueDeclare(queue, true, false, false, false, arguments)
	return q.Messages, err
}

// A queue is led by the node on which it was declared.
func (r *rabbitQueue) Attach(string) (int, error) { return 0, nil }

func (r *rabbitQueue) Send(queue string, body []byte) {
	r.outbox <- outgoing{queue: queue, body: body}
}

func (r *rabbitQueue) publish() {
	unconfirmed := make(chan outgoing, *window)
	go func() {
		for p := range unconfirmed {
			done := r.producer.watch()
			if p.confirm.Wait() {
				answered(p.body, nil)
			} else {
				answered(p.body, errors.New("not confirmed"))
			}
			done()
		}
	}()
	var channel *amqp.Channel
	for job := range r.outbox {
		if channel == nil || channel.IsClosed() {
			insist(func() (err error) {
				if channel, err = r.producer.channel(); err != nil {
					return err
				}
				return channel.Confirm(false)
			})
		}
		message := amqp.Publishing{Body: job.body, DeliveryMode: amqp.Persistent}
		confirm, err := channel.PublishWithDeferredConfirm("", job.queue, false, false, message)
		if err != nil {
			answered(job.body, err)
		} else {
			unconfirmed <- outgoing{job.queue, job.body, confirm}
		}
	}
}

func (r *rabbitQueue) Consume(ctx context.Context, queues []string) {
	var consumer link
	for ctx.Err() == nil {
		if err := consumeChannel(ctx, &consumer, queues); err != nil {
			log.Print("consuming again after: ", err)
			time.Sleep(100 * time.Millisecond)
		}
	}
	consumer.connection.Close()
}

// consumeChannel acknowledges all jobs so far, after each 100 or 10 ms.
func consumeChannel(ctx context.Context, consumer *link, queues []string) error {
	channel, err := consumer.channel()
	if err != nil {
		return err
	}
	defer channel.Close()
	closed := channel.NotifyClose(make(chan *amqp.Error, 1))
	// The prefetch also counts acks in flight.
	if err := channel.Qos(min(2**window, 2000), 0, false); err != nil {
		return err
	}
	var mutex sync.Mutex
	var done, told uint64 // Delivery tags. Those up to done are handled.
	early := map[uint64]bool{}
	acknowledge := func(atLeast uint64) {
		if done-told >= atLeast {
			channel.Ack(done, true)
			told = done
		}
	}
	for _, queue := range queues {
		subscribed := consumer.watch()
		deliveries, err := channel.Consume(queue, "", false, false, false, false, nil)
		subscribed()
		if err != nil {
			return err
		}
		go func() {
			for d := range deliveries {
				handle(d.Body)
				mutex.Lock()
				for early[d.DeliveryTag] = true; early[done+1]; done++ {
					delete(early, done+1)
				}
				acknowledge(100)
				mutex.Unlock()
			}
		}()
	}
	for ticks := time.Tick(10 * time.Millisecond); ; {
		select {
		case err := <-closed:
			return errors.Join(amqp.ErrClosed, err)
		case <-ticks:
		case <-ctx.Done():
		}
		mutex.Lock()
		acknowledge(1)
		mutex.Unlock()
		if ctx.Err() != nil {
			return nil
		}
	}
}
