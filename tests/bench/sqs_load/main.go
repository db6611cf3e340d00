// Command sqs_load is the client of tests/bench/sqs:
//
//	sqs_load HOST:PORT CONNECTIONS BATCH SECONDS
//
// It sends messages to a new queue for SECONDS, then receives them all, and then deletes them all.
// It checks each digest and body, that each message arrives once, and the queue's counts after each
// phase. For each phase, it prints its name, messages per second, and its own share of one core.
package main

import (
	"bytes"
	"crypto/md5"
	"encoding/hex"
	"fmt"
	"log"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	messagesMax = 2_000_000
	digits      = 8 // A body is the message's number, and then padding.
)

var padding = strings.Repeat("x", 100-digits)

type load struct {
	connections []*connection
	batch       int
	opening     string     // of each request: the brace and the queue's URL
	digests     [][16]byte // by message number
	handles     []string   // the same
}

// phase calls step with the first number of each batch, until `total` or the timeout. It returns
// the number of messages.
func (l *load) phase(name string, total int, timeout time.Duration, step func(*connection, int)) int {
	var next atomic.Int64
	var group sync.WaitGroup
	begin, cpu := time.Now(), cpuSeconds()
	for _, c := range l.connections {
		group.Go(func() {
			for time.Since(begin) < timeout {
				first := int(next.Add(int64(l.batch))) - l.batch
				if first >= total {
					return
				}
				step(c, first)
			}
		})
	}
	group.Wait()
	count, seconds := min(int(next.Load()), total), time.Since(begin).Seconds()
	fmt.Println(name, float64(count)/seconds, (cpuSeconds()-cpu)/seconds)
	return count
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// callForEach calls the action or its batch form. `add` appends the member's value for an entry.
func (l *load) callForEach(c *connection, action, member string, add func([]byte, int) []byte) []byte {
	body := append(make([]byte, 0, 256*l.batch), l.opening...)
	member = `,"` + member + `":"`
	if l.batch == 1 {
		return c.call(action, append(add(append(body, member...), 0), `"}`...))
	}
	body = append(body, `,"Entries":[`...)
	for i := range l.batch {
		body = append(append(body, `{"Id":"`...), byte('0'+i), '"')
		body = append(add(append(body, member...), i), `"},`...)
	}
	answer := c.call(action+"Batch", append(body[:len(body)-1], "]}"...))
	require(len(values(answer, "Id")) == l.batch && len(values(answer, "Code")) == 0, "entries", answer)
	return answer
}

func require(ok bool, what string, answer []byte) {
	if !ok {
		log.Fatalf("wrong %s in %s", what, answer)
	}
}

func (l *load) isDigestOf(number int, text []byte) bool {
	var expected [2 * md5.Size]byte
	hex.Encode(expected[:], l.digests[number][:])
	return bytes.Equal(expected[:], text)
}

func (l *load) send(c *connection, first int) {
	answer := l.callForEach(c, "SendMessage", "MessageBody", func(to []byte, i int) []byte {
		longer := append(fmt.Appendf(to, "%0*d", digits, first+i), padding...)
		l.digests[first+i] = md5.Sum(longer[len(to):])
		return longer
	})
	digests := values(answer, "MD5OfMessageBody")
	require(len(digests) == l.batch, "number of digests", answer)
	for i, digest := range digests {
		require(l.isDigestOf(first+i, digest), "digest", answer)
	}
}

func (l *load) receive(c *connection, _ int) {
	request := fmt.Appendf(nil, `%s,"MaxNumberOfMessages":%d}`, l.opening, l.batch)
	answer := c.call("ReceiveMessage", request)
	bodies, digests := values(answer, "Body"), values(answer, "MD5OfBody")
	handles := values(answer, "ReceiptHandle")
	require(len(bodies) == l.batch, "number of messages", answer)
	for i, body := range bodies {
		number := must(strconv.Atoi(string(body[:digits])))
		require(string(body[digits:]) == padding && l.isDigestOf(number, digests[i]), "body", answer)
		require(l.handles[number] == "", "second delivery", answer)
		l.handles[number] = string(handles[i])
	}
}

func (l *load) delete(c *connection, first int) {
	l.callForEach(c, "DeleteMessage", "ReceiptHandle", func(to []byte, i int) []byte {
		return append(to, l.handles[first+i]...)
	})
}

func (l *load) requireCounts(ready, inFlight int) {
	// ElasticMQ counts a message as delayed during the millisecond in which it was sent.
	time.Sleep(20 * time.Millisecond)
	request := []byte(l.opening + `,"AttributeNames":["All"]}`)
	answer := l.connections[0].call("GetQueueAttributes", request)
	for suffix, count := range map[string]int{"": ready, "NotVisible": inFlight} {
		value := values(answer, "ApproximateNumberOfMessages"+suffix)[0]
		require(string(value) == strconv.Itoa(count), "counts", answer)
	}
}

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: sqs_load HOST:PORT CONNECTIONS BATCH SECONDS")
	}
	// One thread leaves the other cores to the server.
	runtime.GOMAXPROCS(1)
	l := &load{batch: must(strconv.Atoi(os.Args[3])), digests: make([][16]byte, messagesMax)}
	for range must(strconv.Atoi(os.Args[2])) {
		l.connections = append(l.connections, connect(os.Args[1]))
	}
	created := l.connections[0].call("CreateQueue", fmt.Appendf(nil,
		`{"QueueName":"shop-%d","Attributes":{"VisibilityTimeout":"3600"}}`, os.Getpid()))
	l.opening = fmt.Sprintf(`{"QueueUrl":"%s"`, values(created, "QueueUrl")[0])

	sent := l.phase("send", messagesMax, must(time.ParseDuration(os.Args[4]+"s")), l.send)
	l.requireCounts(sent, 0)
	l.handles = make([]string, sent)
	l.phase("receive", sent, connectionLifetime, l.receive)
	l.requireCounts(0, sent)
	l.phase("delete", sent, connectionLifetime, l.delete)
	l.requireCounts(0, 0)
	l.connections[0].call("DeleteQueue", []byte(l.opening+"}"))
}
