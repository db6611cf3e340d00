package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/netutil"
)

const (
	httpConnectionsMax = 128
	httpTimeout        = 30 * time.Second
	totalsLifetime     = time.Second
)

// totals describes the whole outbox table.
type totals struct {
	Waiting, Refused int64
	LagSeconds       float64
}

// monitor serves the metrics and the health checks.
type monitor struct {
	*relay
	counting sync.Mutex // Concurrent scrapes share one count, which reads the whole table.
	counted  time.Time
	totals   []totals // empty if the count failed
}

// serve starts the probes and the HTTP server. The probes end with ctx, but the server responds
// until stop is called.
func (r *relay) serve(ctx context.Context, listener net.Listener) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	m, routes := &monitor{relay: r}, http.NewServeMux()
	routes.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "ok")
	})
	routes.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if problems := r.health.problems(ctx); len(problems) > 0 {
			http.Error(w, strings.Join(problems, "\n"), http.StatusServiceUnavailable)
		} else {
			fmt.Fprintln(w, "ok")
		}
		for _, line := range *r.health.details.Load() {
			fmt.Fprintln(w, line)
		}
	})
	routes.HandleFunc("GET /metrics", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		m.writeMetrics(ctx, w)
	})
	server := &http.Server{
		Handler: routes, ReadTimeout: httpTimeout, WriteTimeout: httpTimeout, MaxHeaderBytes: 16 << 10,
	}
	r.health.isWatched = true
	r.health.details.Store(new([]string))
	var running sync.WaitGroup
	running.Go(func() { r.health.database.watch(ctx, r.probeDatabase) })
	running.Go(func() { r.health.cluster.watch(ctx, r.probeCluster) })
	running.Go(func() { r.watchOvertaken(ctx) })
	running.Go(func() { r.health.forgetFailures(ctx) })
	running.Go(func() {
		err := server.Serve(netutil.LimitListener(listener, httpConnectionsMax))
		if !errors.Is(err, http.ErrServerClosed) {
			r.log.Error("the HTTP port has failed", "error", err)
		}
	})
	r.log.Info("serving metrics and health checks", "address", listener.Addr().String())
	return func() {
		cancel()
		server.Close()
		running.Wait()
	}
}

func (m *monitor) count(ctx context.Context) []totals {
	m.counting.Lock()
	defer m.counting.Unlock()
	if time.Since(m.counted) < totalsLifetime {
		return m.totals
	}
	limited, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	found, err := query[totals](limited, m.store, repeatable, `
		SELECT count(*) - count(refusal), count(refusal),
			greatest(extract(epoch FROM clock_timestamp()
				- min(created_at) FILTER (WHERE refusal IS NULL)), 0)::float8
		FROM holdfast_outbox HAVING NOT (`+seesNoRows+`)`)
	if err != nil && ctx.Err() == nil {
		m.health.database.errors.Add(1)
	}
	m.totals, m.counted = found, time.Now()
	return found
}

func (m *monitor) writeMetrics(ctx context.Context, w io.Writer) {
	// samples alternate between the labels and the value.
	write := func(name, kind, help string, samples ...any) {
		name = "holdfast_relay_" + name
		fmt.Fprintf(w, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, kind)
		for i := 0; i < len(samples); i += 2 {
			fmt.Fprintf(w, "%s%s %v\n", name, samples[i], samples[i+1])
		}
	}
	// An unknown backlog is left out, because a zero or an old value would silence alerts.
	for _, table := range m.count(ctx) {
		write("waiting_rows", "gauge", "Rows that have yet to reach the cluster.", "", table.Waiting)
		write("lag_seconds", "gauge", "The age of the oldest waiting row.", "", table.LagSeconds)
		write("refused_rows", "gauge", "Rows in the table that are set aside.", "", table.Refused)
	}
	const database, cluster = `{dependency="database"}`, `{dependency="cluster"}`
	h, bit := &m.health, map[bool]int{true: 1}
	write("relayed_rows_total", "counter", "Rows that this relay has moved to the cluster.",
		"", h.relayed.Load())
	write("set_aside_rows_total", "counter", "Rows that this relay has set aside.",
		"", h.setAside.Load())
	write("errors_total", "counter", "Failed statements, calls and checks.",
		database, h.database.errors.Load(), cluster, h.cluster.errors.Load())
	write("dependency_up", "gauge", "1 if the latest check has passed.",
		database, bit[h.database.problem() == ""], cluster, bit[h.cluster.problem() == ""])
	write("ready", "gauge", "1 if /readyz responds with 200.", "", bit[len(h.problems(ctx)) == 0])
}
