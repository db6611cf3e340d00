package holdfast

// Go has no public interface that identifies a goroutine, and all goroutines of a handler may share
// one context. So this file reads the stack.

import (
	"bytes"
	"reflect"
	"runtime"
	"sync"

	"holdfast.example/holdfast/internal/warnings"
)

// A branch identifies a goroutine.
type branch string

const (
	handlerBranch branch = ""

	// unknownBranch stands for all other goroutines if the probe fails. A failure then counts as
	// handled when any of them goes on, and each late step makes the job run again.
	unknownBranch branch = "unknown"
)

// A branchProbe tells goroutines apart. It is safe for concurrent use.
type branchProbe struct {
	read  func() branch
	works func() bool
}

var stackProbe = newBranchProbe(goroutineInStack)

// newBranchProbe returns a probe that tests itself at its first use.
func newBranchProbe(read func() branch) *branchProbe {
	return &branchProbe{read, sync.OnceValue(func() bool {
		other := make(chan branch)
		go func() { other <- read() }()
		me, isMarked := read(), false
		_ = runHandler(func() error { isMarked = isBelow(runHandler) && read() == me; return nil })
		return <-other != me && me != handlerBranch && isMarked
	})}
}

func goroutineInStack() branch {
	var header [40]byte // "goroutine 17 [running]:"
	id, _, _ := bytes.Cut(header[:runtime.Stack(header[:], false)], []byte(" ["))
	return branch(id)
}

func (w *workflow) currentBranch() branch {
	if isBelow(runHandler) {
		return handlerBranch
	} else if probe := w.branches.probe; probe.works() {
		return probe.read()
	}
	w.warn(warnings.RuntimeProbeFailed, "The goroutines of %s look alike.", runtime.Version())
	return unknownBranch
}

// runHandler marks the stack of the handler's goroutine.
//
//go:noinline
func runHandler(handler func() error) error { return catch(handler) }

// isBelow reports whether the function is among the callers, at any depth.
func isBelow(function any) bool {
	var callers [128]uintptr
	entry := reflect.ValueOf(function).Pointer()
	for skip, count := 0, len(callers); count == len(callers); skip += count {
		count = runtime.Callers(skip, callers[:])
		for _, caller := range callers[:count] {
			if f := runtime.FuncForPC(caller - 1); f != nil && f.Entry() == entry {
				return true
			}
		}
	}
	return false
}
