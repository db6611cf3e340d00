package relay

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestAFailingScanShowsAlthoughTheProbesPass(t *testing.T) {
	ctx := t.Context()
	// The folder has no socket, so every scan fails.
	config := Config{Database: "user=app host=" + t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	r, err := newRelay(ctx, nil, config)
	if err != nil {
		t.Fatal(err)
	}
	passed := &finding{at: time.Now().Add(time.Hour)}
	r.health.database.probed.Store(passed)
	r.health.cluster.probed.Store(passed)
	r.running.Go(func() { r.schedule(ctx, ctx, time.Second) })
	t.Cleanup(func() { r.running.Wait(); r.pool.Close() })
	for deadline := time.Now().Add(time.Minute); ; pause(ctx, 10*time.Millisecond) {
		problems := strings.Join(r.health.problems(ctx), "\n")
		if strings.HasPrefix(problems, "database: could not look for rows: ") {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the problems are %q", problems)
		}
	}
}
