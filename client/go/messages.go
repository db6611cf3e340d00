package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// ErrReceiveTimeout means that the [Timeout] of a [Receive] has passed without a message. If the
// handler returns it, the job is buried. A kick waits again, unless the handler has acted on it.
var ErrReceiveTimeout = errors.New("holdfast: no message arrived in time")

// A Message goes to a workflow, which gets it with [Receive].
type Message struct {
	JobID           uint64 // The job that gets it, unless the next two name that job.
	Queue, DedupKey string

	Name string // 1 to 200 bytes.
	Data any    // Encoded as a result is, in at most 256 KiB. It may be nil.
	ID   string // The job receives only the first message with this id. Empty: none.

	// OrEnqueue is added, and gets the message, if no job has the DedupKey. It keeps that key until
	// it is done. It is also added if the job with the key is done without having received
	// the message.
	OrEnqueue *Item
}

// Sent describes the job that has got a [Message].
type Sent struct {
	JobID    uint64
	Enqueued bool // This call has added the job.
}

// Send stores a message with its job, where it stays until the handler asks for it. It returns
// [ErrNotFound] if the job has ended, and the reason TOO_MANY_MESSAGES at 1,000 unread ones. It
// needs the permission to enqueue.
//
// In a workflow, send inside a [Step] or set an ID, because each replay would send it again.
func (c *Client) Send(ctx context.Context, m Message) (_ Sent, err error) {
	request := &pb.SendMessageRequest{JobId: m.JobID, Name: m.Name, MessageId: m.ID}
	if m.Queue != "" || m.DedupKey != "" {
		request.Key = &pb.JobKey{Queue: m.Queue, DedupKey: m.DedupKey}
	}
	if request.Data, err = c.dataOf(ctx, m.Queue, m.Data); err != nil {
		return Sent{}, err
	}
	if job := m.OrEnqueue; job != nil {
		if request.OrEnqueue, err = c.jobSpec(ctx, m.Queue, job.Data, job.Options); err != nil {
			return Sent{}, err
		}
	}
	if m.ID == "" {
		noteEffect(ctx, func(effects *repeatedEffects) { effects.message = m.Name })
	}
	response, err := c.API().SendMessage(ctx, request)
	return Sent{response.GetJobId(), response.GetEnqueued()}, err
}

func (c *Client) dataOf(ctx context.Context, queue string, value any) (*pb.WorkResult, error) {
	data, dropped := encodeResult(c.codec, value)
	if data.GetFormat() == pb.ResultFormat_RESULT_FORMAT_LOST {
		return nil, invalid("data", "is invalid: %s", data.Value)
	}
	return data, c.warnOrReject(ctx, queue, droppedField(dropped))
}

// Receive asks for the job's next message with this name: see [Client.Send]. Receives get the
// messages of a name in order, so only one goroutine should ask for each name. Its only option is
// [Timeout].
func Receive[R any](
	ctx context.Context, job AnyJob, name string, options ...CallOption,
) *Future[R] {
	r := &receiving{wanted: name}
	w, err := workflowOf(job, "Receive")
	if err == nil {
		err = w.addReceive(ctx, r, settingsOf(options))
	}
	return singleFuture[R](job, r, err)
}

// receiving is one Receive.
type receiving struct {
	eventState
	wanted  string
	timeout *timer         // Nil: none.
	settled bool           // It has its message, or has timed out.
	message *storedMessage // Nil unless it is settled.
	failure error          // The timeout, once the handler has got it.
}

func (r *receiving) resets() []*pb.Step { return append(r.raceResets(), resetRow(r.name)) }

func (w *workflow) addReceive(
	ctx context.Context, r *receiving, settings callSettings,
) (err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := checkStepName(r.wanted); err != nil {
		return w.refuse(err)
	}
	automatic := cut("receive:"+r.wanted, automaticNameBytesMax)
	if r.eventState, err = w.beginEvent(ctx, "Receive", automatic, settings); err != nil {
		return err
	}
	if r.timeout, err = w.timeoutOf(r.name, settings.timeout); err == nil {
		if w.asked == nil {
			w.asked = map[string]bool{}
		}
		w.events, w.line, w.asked[r.wanted] = append(w.events, r), append(w.line, r), true
	}
	return err
}

// lineUp lets a receive that has lost a First wait again. The caller holds mu.
func (w *workflow) lineUp(e awaitable) {
	if r, ok := e.(*receiving); ok && !r.settled && !r.dropped && !slices.Contains(w.line, r) {
		w.line = append(w.line, r)
	}
}

// leaveLine also removes the cancelled receives. The caller holds mu.
func (w *workflow) leaveLine(e awaitable) {
	w.line = slices.DeleteFunc(w.line, func(r *receiving) bool { return r == e || r.cancelled })
}

// match returns the message that r gets after the receives ahead of it, or nil.
func (r *receiving) match() *storedMessage {
	rest := r.w.rows.messages
	isFree := func(m *storedMessage) bool { return !m.taken && m.row.Name == r.wanted }
	for _, ahead := range r.w.line {
		if ahead.wanted != r.wanted || ahead.cancelled {
			continue
		}
		i := slices.IndexFunc(rest, isFree)
		if i < 0 {
			break
		} else if due, ended := ahead.timeout.endedAt(); ended && due.before(rest[i].at) {
			continue
		} else if ahead == r {
			return rest[i]
		}
		rest = rest[i+1:]
	}
	return nil
}

func (r *receiving) endedAt() (position, bool) {
	message := r.message
	if !r.settled {
		message = r.match()
	}
	if message == nil {
		return r.timeout.endedAt()
	}
	return message.at, true
}

func (r *receiving) deliver() ([]*pb.Step, error) {
	if !r.settled {
		r.message, r.settled = r.match(), true
		r.w.leaveLine(r)
	}
	if r.message == nil {
		_, err := r.timeout.deliver()
		return nil, cmp.Or(err, fmt.Errorf("%w for the name %q", ErrReceiveTimeout, r.wanted))
	}
	r.message.taken = true
	return []*pb.Step{r.message.row}, nil
}

func (r *receiving) start(out *outgoing) { r.timeout.keepIf(!r.cancelled && !r.settled, out) }

func (r *receiving) needs(wake *wakeNeeds) {
	wake.rows, wake.messages = 1, append(wake.messages, r.wanted)
	r.timeout.needs(wake)
}

// unread returns nil for a job that has nothing to do with messages. The caller holds mu.
func (w *workflow) unread() *uint32 {
	if len(w.asked) == 0 && len(w.rows.messageIDs) == 0 {
		return nil
	}
	var count uint32
	for _, message := range w.rows.messages {
		if !message.taken {
			count++
		}
	}
	return &count
}

// checksMessagesAtEnd includes any workflow with a key, because a message with OrEnqueue may come
// although the handler has asked for none. The caller holds mu.
func (w *workflow) checksMessagesAtEnd() bool {
	return w.unread() != nil || w.job.lease.job.DedupKey != "" && w.rows.count > 0
}

// unreadRows returns the indexes of the unread messages. The caller holds mu.
func (w *workflow) unreadRows() (rows []uint32) {
	for _, message := range w.rows.messages {
		if !message.taken {
			rows = append(rows, uint32(message.at.index))
		}
	}
	return rows
}
