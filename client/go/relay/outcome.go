package relay

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/api/holdfastv1"
)

const (
	unknownPrefix = "OUTCOME_UNKNOWN: the job may have been enqueued, but "

	// The cluster's own message does not say which limit it has reached.
	seriesLimit = "REQUEST_TABLE_FULL: the cluster has no room for this table's series of calls. " +
		"A queue can have 1000 series and a shard 100000, and each lasts for 30 days after its " +
		"last call. Use fewer outbox tables for this queue, or another queue name, or wait. " +
		"If few tables feed the queue, other producers have filled the shard with request ids"
)

// outcome is what finally happened to the rows of a claim. Rows that it does not list go on
// waiting. The zero value means that the call was not executed and never will be.
type outcome struct {
	accepted  []int64
	added     []int64 // the accepted rows that were no duplicates
	refused   []int64
	reasons   []string // one for each refused row
	obstacle  string   // why the other rows wait
	newSeries bool

	skipped    int              // the rows that wait for room in their group
	fullGroups map[string]int64 // the first such row of each group
}

func (o *outcome) skip(group string, id int64) {
	if o.fullGroups == nil {
		o.fullGroups = map[string]int64{}
	}
	if _, isKnown := o.fullGroups[group]; !isKnown {
		o.fullGroups[group] = id
	}
	o.skipped++
}

func (o *outcome) refuse(reason string, ids ...int64) {
	for _, id := range ids {
		o.refused, o.reasons = append(o.refused, id), append(o.reasons, reason)
	}
}

// distrust sets rows aside instead of deleting them, as the call may have had other rows.
func (o *outcome) distrust(ids []int64) {
	for _, id := range ids {
		if i := slices.Index(o.accepted, id); i >= 0 {
			o.accepted = slices.Delete(o.accepted, i, i+1)
			o.added = slices.DeleteFunc(o.added, func(added int64) bool { return added == id })
			o.refuse(unknownPrefix+"the row is newer than its claim, so its id may be reused", id)
		}
	}
}

func (o outcome) finished() int { return len(o.accepted) + len(o.refused) }

// isThrough is true if no row of the claim holds up the later rows of its queue.
func (o outcome) isThrough(c claim) bool { return o.finished()+o.skipped == len(c.RowIDs) }

func (o outcome) wait(c claim) time.Duration {
	if o.finished() > 0 || o.isThrough(c) {
		return 0
	}
	return c.backoff()
}

// nextRowsMax shrinks calls that fail. That makes runs of bad rows cheap, and lets a call fit
// into a token's storage limit.
func (o outcome) nextRowsMax(c claim) int {
	if o.finished() == len(c.RowIDs) {
		return min(2*c.RowsMax, callRowsMax)
	}
	// Each call finds more full groups, and later calls leave those out.
	return min(max(len(c.RowIDs)/4, len(o.accepted), 2*len(o.fullGroups), 1), callRowsMax)
}

func executed(c claim, results []*holdfastv1.EnqueueResult) outcome {
	if len(results) != len(c.RowIDs) {
		return unknown(c, "the cluster remembers another call under the claim's number")
	}
	var o outcome
	for i, result := range results {
		switch err := holdfast.ErrorOf(result.Error); {
		case err == nil:
			o.accepted = append(o.accepted, c.RowIDs[i])
			if !result.Deduplicated {
				o.added = append(o.added, c.RowIDs[i])
			}
		case errors.Is(err, holdfast.ErrQueueFull):
			o.obstacle = describe(err)
			if group := fullGroupOf(result); group != "" {
				o.skip(group, c.RowIDs[i])
			}
		default:
			o.refuse(describe(err), c.RowIDs[i])
		}
	}
	return o
}

// notExecuted blames the row that the call's error names. cause is nil after a takeover.
func notExecuted(c claim, cause error) outcome {
	var o outcome
	var index uint
	field := detailsOf(cause).Field
	if _, err := fmt.Sscanf(field, "jobs[%d]", &index); err == nil && index < uint(len(c.RowIDs)) {
		o.refuse(strings.Replace(describe(cause), fmt.Sprintf("jobs[%d].", index), "", 1),
			c.RowIDs[index])
	} else if field == "request" && len(c.RowIDs) == 1 {
		o.refuse(describe(cause), c.RowIDs...)
	} else if cause != nil {
		o.obstacle = describe(cause)
	}
	return o
}

// unknown leaves it to an operator to choose between a lost job and a duplicate.
func unknown(c claim, why string) outcome {
	o := outcome{newSeries: true}
	o.refuse(unknownPrefix+why, c.RowIDs...)
	return o
}

func detailsOf(err error) *holdfast.Error {
	if details, ok := errors.AsType[*holdfast.Error](err); ok {
		return details
	}
	return &holdfast.Error{}
}

// describe returns "REASON: message", as a text that a database of any encoding can store.
func describe(err error) string {
	text, details := err.Error(), detailsOf(err)
	if details.Reason == "REQUEST_TABLE_FULL" {
		text = seriesLimit
	} else if details.Reason != "" {
		text = details.Reason + ": " + details.Message
	}
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, text[:min(len(text), 1000)])
}
