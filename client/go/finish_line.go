package holdfast

import "time"

const finishesMax = 5 // In one run, because each takes up to two ticks.

// A finishLine lets the goroutine with the earliest result go on a tick before the others. A select
// then sees the true winner, and checkRace sees the losers. The workflow's lock protects it.
type finishLine struct {
	current  *finish // Or nil.
	finishes int
	held     int // Goroutines.
}

type finish struct {
	winner       awaitable
	at           position
	chosen, over chan struct{}
}

// crossLine may delay a goroutine that has the result of e. The caller holds mu, which it releases
// meanwhile.
func (w *workflow) crossLine(e awaitable) {
	line := &w.branches.line
	at, _ := e.endedAt()
	f := line.current
	switch {
	case w.suspended || f == nil && line.finishes == finishesMax:
		return
	case f == nil:
		f = &finish{e, at, make(chan struct{}), make(chan struct{})}
		line.current = f
		line.finishes++
		go w.judgeFinish(f)
	case at.before(f.at):
		f.winner, f.at = e, at
	}
	line.held++
	if w.pass(f.chosen); f.winner != e {
		w.pass(f.over)
	}
	line.held--
	w.branches.activity++
}

func (w *workflow) judgeFinish(f *finish) {
	time.Sleep(branchTick)
	w.mu.Lock()
	w.branches.line.current = nil
	w.mu.Unlock()
	close(f.chosen)
	time.Sleep(branchTick)
	close(f.over)
}
