package relay

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/api/holdfastv1"
)

// The cluster measures a dedup window from the job's arrival. So a row that is overdue gets only
// the rest of its window. The cluster may then forget the key before the row's duplicates arrive,
// so the relay drops those itself. See holders.go and ADR 0026. Times are in seconds.
const (
	// A row is overdue after this long. It is also the precision of all windows.
	onTime = 1
	// The cluster judges a duplicate if it will remember the key for at least this long.
	clusterMargin = 60
	// All jobs of a call arrive at one instant, so even this window merges their duplicates.
	shortestWindow = 1e-6
	defaultWindow  = 300
	longestWindow  = 30 * 24 * 3600
)

// hasKey is false for an expired row, which is sent without its key.
func (r row) hasKey() bool { return r.DedupKey != "" && !r.hasExpired() }

func (r row) hasOverdueKey() bool { return r.hasKey() && r.Age > onTime }

func (r row) ownWindow() float64 {
	if r.DedupWindow == nil {
		return 0
	}
	return *r.DedupWindow
}

// usesWindow is false for a plain replace, because a window would let the cluster drop its data.
func (r row) usesWindow() bool {
	return r.hasKey() && (r.DedupScope == "window" ||
		r.DedupScope == "" && (r.OnRepeat != "replace" || r.ownWindow() != 0))
}

// windows applies the dedup windows of one queue to the rows of one call.
type windows struct {
	ofQueue float64 // 0: unknown
	holders map[string]holder
}

// split returns the rows to send, with their remaining windows, and those to delete unsent. It
// stops before a row that would merge with an earlier one of the call although it is no duplicate.
func (w windows) split(rows []row) (send, duplicates []row) {
	endAges := map[string]float64{} // by key, the age at which its window in this call ends
	for _, next := range rows {
		endAge, isTaken := endAges[next.DedupKey]
		if isTaken && next.hasKey() && next.Age <= endAge {
			break
		}
		if w.isDuplicate(next) {
			duplicates = append(duplicates, next)
			continue
		}
		window := cmp.Or(next.ownWindow(), w.ofQueue)
		if next.hasOverdueKey() && next.usesWindow() && window > 0 && window <= longestWindow {
			next.DedupWindow = new(max(window-next.Age+onTime, shortestWindow))
			if !isTaken || next.OnRepeat == "replace" {
				// Each call covers a second of inserts, so the relay catches up even with tiny windows.
				endAges[next.DedupKey] = next.Age - max(window, onTime)
			}
		}
		send = append(send, next)
	}
	return send, duplicates
}

// isDuplicate is false for a replace, which has newer data than the job that the cluster has.
func (w windows) isDuplicate(r row) bool {
	h, isHeld := w.holders[r.DedupKey]
	window := cmp.Or(h.Window, w.ofQueue)
	return isHeld && r.hasOverdueKey() && r.OnRepeat != "replace" &&
		math.Abs(r.InsertedAt-h.InsertedAt) < window && window-h.Age < clusterMargin
}

// windowOfQueue returns 0 if the rows do not need the window, or if the relay may not read it.
func (r *relay) windowOfQueue(
	ctx context.Context, name string, rows []row, holders map[string]holder,
) (float64, error) {
	if !slices.ContainsFunc(rows, func(r row) bool {
		h, isHeld := holders[r.DedupKey]
		return r.hasOverdueKey() && (r.usesWindow() && r.ownWindow() == 0 || isHeld && h.Window == 0)
	}) {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	queue, err := r.jobs.GetQueue(ctx, &holdfastv1.GetQueueRequest{Name: name})
	switch {
	case err == nil, errors.Is(err, holdfast.ErrNotFound), errors.Is(err, holdfast.ErrInvalid):
		return cmp.Or(queue.GetDedupWindow().AsDuration().Seconds(), defaultWindow), nil
	case detailsOf(err).Reason == "NOT_PERMITTED":
		r.windowsHidden.Do(func() {
			r.log.Warn("rows with one dedup key can merge although they were inserted far apart; "+
				"give the relay's token the permission inspect", "queue", name)
		})
		return 0, nil
	}
	return 0, err
}
