package lazy

import (
	"sync"
	"time"
)

// Timer rings many alarms with one timer of the runtime. It is safe for concurrent use.
type Timer struct {
	// Period is the latest that an alarm rings after its start. It may ring at any earlier time.
	Period time.Duration

	mu      sync.Mutex
	alarms  []*Alarm
	running bool
}

// An Alarm is started at most once.
type Alarm struct {
	ringer Ringer
	place  int // Counts from 1. 0: stopped, or about to ring.
}

// A Ringer owns an Alarm.
type Ringer interface {
	// Ring must not block.
	Ring()
}

// Start makes the timer call r.Ring once, unless Stop comes first.
func (t *Timer) Start(a *Alarm, r Ringer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.alarms = append(t.alarms, a)
	a.ringer, a.place = r, len(t.alarms)
	if !t.running {
		t.running = true
		time.AfterFunc(t.Period, t.ring)
	}
}

// Stop returns false if the alarm was not started, was stopped, has rung or is about to ring.
func (t *Timer) Stop(a *Alarm) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if a.place == 0 {
		return false
	}
	end := len(t.alarms) - 1
	last := t.alarms[end]
	t.alarms[a.place-1], last.place = last, a.place
	t.alarms[end], t.alarms = nil, t.alarms[:end]
	a.place = 0
	return true
}

func (t *Timer) ring() {
	t.mu.Lock()
	alarms := t.alarms
	t.alarms, t.running = nil, false
	for _, a := range alarms {
		a.place = 0
	}
	t.mu.Unlock()
	for _, a := range alarms {
		a.ringer.Ring()
	}
}
