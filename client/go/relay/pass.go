package relay

import (
	"context"
	"fmt"
	"slices"
	"time"

	"holdfast.example/holdfast/api/holdfastv1"
)

const (
	callRowsMax  = 1000
	callBytesMax = 1 << 20
	// A relay that loses a race leaves the queue to the winner for this long. Otherwise all relays
	// would read every row.
	yieldTime = 500 * time.Millisecond
)

// pass moves the rows of a queue whose ids are in (after, last]. With that cursor, it never walks
// over the dead rows that it leaves behind.
//
// Ids can commit out of order, so rows can appear behind the cursor, and each pass starts at 0.
// If the scan saw a row, it also saw every row that must precede it, so the cursor has skipped
// none of them. A row that committed later may have one behind the cursor, and ends the pass.
type pass struct {
	queue       string
	snapshot    string // of the scan that found last
	after, last int64
	skipped     []string // groups that are full. See full_groups.go
}

func (p *pass) end() { p.after = p.last }

// step takes the queue's claim through one cycle, and returns how long the queue should then wait.
// Errors are those of the database.
func (r *relay) step(ctx context.Context, p *pass) (time.Duration, error) {
	c, err := r.claimOf(ctx, p.queue)
	if err != nil || !c.Due {
		p.end()
		return yieldTime, err
	}
	if c.RowIDs != nil {
		p.end()
		return r.takeOver(ctx, p, c)
	}
	if keptAt, _ := r.kept.Load(c.Queue); c.isInherited() && keptAt != c.home {
		return r.adopt(ctx, p, c)
	}
	rows, err := r.read(ctx, p, c.RowsMax, callBytesMax)
	if err != nil {
		return 0, err
	}
	if len(rows) > 0 && rows[0].Size > callBytesMax {
		return r.moveLarge(ctx, p, c, rows[0])
	}
	return r.move(ctx, p, c, rows)
}

// takeOver settles a claim that was left open.
func (r *relay) takeOver(ctx context.Context, p *pass, c claim) (time.Duration, error) {
	o, err := r.resolve(ctx, c, nil)
	if err != nil {
		return r.stall(ctx, c, err)
	}
	doubtful, err := r.recall(ctx, &c)
	if err != nil {
		return 0, err
	}
	o.distrust(doubtful)
	return r.record(ctx, p, c, o)
}

// moveLarge reads a large row only if the cluster can take a message of its size.
func (r *relay) moveLarge(ctx context.Context, p *pass, c claim, large row) (time.Duration, error) {
	call, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	node, err := r.admin.GetNodeInfo(call, &holdfastv1.GetNodeInfoRequest{})
	if err != nil {
		return r.stall(ctx, c, err)
	}
	const besideBodyMax = 48 << 10 // A message has room for 64 KiB beside the largest body.
	if large.Size > int64(node.BodyBytesMax)+besideBodyMax {
		reason := fmt.Sprintf("INVALID_FIELD: the row has %d bytes, and a body can have at most %d",
			large.Size, node.BodyBytesMax)
		// The claim proves that no other relay has sent the row since it was read.
		open, err := r.open(ctx, c, []row{large})
		if open == nil {
			p.end()
			return yieldTime, err
		}
		var o outcome
		o.refuse(reason, large.ID)
		return r.record(ctx, p, *open, o)
	}
	r.largeRow.Lock()
	defer r.largeRow.Unlock()
	rows, err := r.read(ctx, p, 1, large.Size)
	if err != nil || (len(rows) > 0 && rows[0].Size > large.Size) {
		return 0, err
	}
	return r.move(ctx, p, c, rows)
}

func (r *relay) move(ctx context.Context, p *pass, idle claim, rows []row) (time.Duration, error) {
	mayOvertake := p.after > 0 && slices.ContainsFunc(rows, func(r row) bool { return r.Late })
	if len(rows) == 0 || mayOvertake {
		p.end()
		return 0, nil
	}
	if slices.ContainsFunc(rows, row.hasOverdueKey) {
		return r.moveOverdue(ctx, p, idle, rows)
	}
	return r.deliver(ctx, p, idle, rows)
}

// moveOverdue measures the rows' dedup windows from their inserts. See windows.go.
func (r *relay) moveOverdue(
	ctx context.Context, p *pass, idle claim, rows []row,
) (_ time.Duration, err error) {
	var w windows
	if w.holders, err = r.holdersOf(ctx, idle.Queue, rows); err != nil {
		return 0, err
	}
	if w.ofQueue, err = r.windowOfQueue(ctx, idle.Queue, rows, w.holders); err != nil {
		return r.stall(ctx, idle, err)
	}
	rows, duplicates := w.split(rows)
	if len(duplicates) == 0 {
		return r.deliver(ctx, p, idle, rows)
	}
	// The claim proves that no other relay has sent any of the rows since they were read.
	c, err := r.open(ctx, idle, duplicates)
	if c == nil {
		p.end()
		return yieldTime, err
	}
	dropped := outcome{accepted: c.RowIDs}
	if len(rows) == 0 {
		return r.record(ctx, p, *c, dropped)
	}
	// The cursor stays, because rows before the duplicates may still have to wait.
	if current, err := r.settle(ctx, *c, dropped); !current {
		p.end()
		return 0, err
	}
	r.health.noteOutcome(c.Queue, dropped)
	return r.deliver(ctx, p, *c, rows)
}

func (r *relay) deliver(
	ctx context.Context, p *pass, idle claim, rows []row,
) (time.Duration, error) {
	c, err := r.open(ctx, idle, rows)
	if c == nil {
		p.end()
		return yieldTime, err
	}
	o, err := r.send(ctx, *c, rows)
	if err != nil {
		return r.stall(ctx, *c, err)
	}
	return r.record(ctx, p, *c, o)
}

func (r *relay) record(ctx context.Context, p *pass, c claim, o outcome) (time.Duration, error) {
	if current, err := r.settle(ctx, c, o); !current {
		p.end()
		return 0, err
	}
	r.health.noteOutcome(c.Queue, o)
	if o.newSeries {
		r.kept.Delete(c.Queue) // A copy may be using the series, so adopt has to ask again.
	}
	if len(o.refused) > 0 {
		r.logRefusal(c.Queue, o.refused, o.reasons[0])
	}
	r.logObstacle(c, o.obstacle)
	r.skipFullGroups(p, o)
	if o.isThrough(c) {
		p.after = max(p.after, c.RowIDs[len(c.RowIDs)-1])
	} else if o.finished() == 0 {
		p.end()
	}
	return o.wait(c), nil
}

func (r *relay) stall(ctx context.Context, c claim, cause error) (time.Duration, error) {
	r.health.noteFailure(&r.health.cluster, c.Queue, describe(cause))
	r.logObstacle(c, describe(cause))
	return c.backoff(), r.postpone(ctx, c, describe(cause))
}

func (r *relay) logRefusal(queue string, ids []int64, reason string) {
	r.log.Error("set rows aside", "queue", queue, "rows", len(ids), "first_id", ids[0],
		"reason", reason)
}

// logObstacle skips short waits, which are normal for a queue with a limit. It repeats a lasting
// obstacle about once a minute.
func (r *relay) logObstacle(c claim, obstacle string) {
	if obstacle != "" && c.Stalls%12 == 2 {
		r.log.Warn("a queue's rows have to wait", "queue", c.Queue, "reason", obstacle)
	}
}
