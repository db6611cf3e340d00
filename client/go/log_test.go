package holdfast_test

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/holdfasttest"
)

type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(line)
}

func (b *logBuffer) count(text string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Count(b.text.String(), text)
}

func (b *logBuffer) logger() *slog.Logger { return slog.New(slog.NewTextHandler(b, nil)) }

// This test changes the default logger, so it must not be parallel.
func TestDefaultLoggerMayBeSetAfterConnect(t *testing.T) {
	node := holdfasttest.Start(t, "--shards", "1")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	f := fixture{t, ctx, node, node.Client()}
	var log logBuffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(log.logger())
	_, _ = f.outcome("q", 1, holdfast.WorkerOptions{}, func(context.Context, *intJob) error {
		return errors.New("smtp is down")
	})
	equal(t, log.count(`level=WARN msg="holdfast: job failed"`), 1)
}

// Connect opens no connection, so nothing is sent to these addresses.
func TestPlainTokenForAnotherMachineLogsOneWarning(t *testing.T) {
	warnings := func(endpoints string, options ...holdfast.ClientOption) int {
		var log logBuffer
		holdfast.MustConnect(endpoints, append(options, holdfast.WithLogger(log.logger()))...).Close()
		equal(t, log.count("secret"), 0)
		return log.count("plain text")
	}
	token, encrypt := holdfast.WithToken("secret"), holdfast.WithTLS(&tls.Config{})
	source := holdfast.WithTokenFunc(func(context.Context) (string, error) { return "secret", nil })
	equal(t, warnings("127.0.0.1,192.0.2.1,node.invalid", token), 1)
	equal(t, warnings("localhost.invalid", source), 1)
	equal(t, warnings("127.0.0.2,[::1],[::ffff:127.0.0.1],LocalHost", token), 0)
	equal(t, warnings("node.invalid", holdfast.WithToken("")), 0)
	equal(t, warnings("node.invalid", token, encrypt), 0)
	equal(t, warnings("127.0.0.1", token, holdfast.WithTLS(nil)), 1)
	equal(t, warnings("node.invalid", holdfast.WithTLS(nil), source), 1)
	equal(t, warnings("127.0.0.1", holdfast.WithTLS(nil)), 0)
	equal(t, warnings("127.0.0.1", token, encrypt, holdfast.WithTLS(nil)), 0)
}

func TestRequestForTLSNeverGivesPlainText(t *testing.T) {
	f := start(t)
	for _, endpoint := range []string{"https://", "grpcs://"} {
		_, err := holdfast.Connect(endpoint + f.node.Endpoint)
		is(t, err, holdfast.ErrInvalid, endpoint)
	}
	_, err := holdfast.Connect(f.node.Endpoint, holdfast.WithCAFile(""))
	is(t, err, holdfast.ErrInvalid, "CA file")
	client := f.node.Client(
		holdfast.WithTLS(&tls.Config{}), holdfast.WithTLS(nil), holdfast.WithTimeout(time.Second))
	_, err = client.Enqueue(f.ctx, "q", 1)
	is(t, err, holdfast.ErrUnavailable) // The node serves plain text.
}

func TestDelayWithoutAUnitWorksAndLogsOneWarning(t *testing.T) {
	f := start(t)
	var log logBuffer
	f.hf = f.node.Client(holdfast.WithLogger(log.logger()))
	f.add(1, holdfast.Delay(0))
	f.add(1, holdfast.Delay(time.Millisecond))
	equal(t, log.count("unit"), 0)
	f.add(1, holdfast.Delay(3600))
	f.add(1, holdfast.Delay(1))
	equal(t, log.count("queue q: Delay is 3.6µs"), 1)
	equal(t, log.count("unit"), 1)
	got, _ := f.outcome("other", 1, holdfast.WorkerOptions{}, func(context.Context, *intJob) error {
		return holdfast.Snooze(60)
	})
	equal(t, got, holdfast.Snoozed)
	equal(t, log.count("After is 60ns"), 1)
}
