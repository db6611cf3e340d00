package holdfast

import (
	"context"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast.example/holdfast/internal/warnings"
)

const systemctlTimeout = 2 * time.Second

// watchPrograms warns if the worker runs other programs, and systemd would signal them when it
// stops the service. A program cannot be attributed to a job, so it watches the whole process: once
// a second, and in stop, which may wait for systemctl.
func (w *Worker) watchPrograms() (stop func()) {
	cgroup := serviceCgroup()
	if cgroup == "" {
		return func() {}
	}
	ended, running, stopped := endedPrograms(), runningPrograms(), make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		for isLast := false; !isLast; {
			select {
			case <-stopped:
				isLast = true
			case <-time.After(time.Second):
			}
			isBusy := w.pools.status().Running > 0
			if endedPrograms() != ended || isBusy && !slices.Equal(runningPrograms(), running) {
				w.warnOfKillMode(cgroup)
				return
			}
		}
	})
	return func() {
		close(stopped)
		watching.Wait()
	}
}

func (w *Worker) warnOfKillMode(cgroup string) {
	manager, unit := "--system", path.Base(cgroup)
	if strings.Contains(cgroup, "/user@") {
		manager = "--user"
	}
	ctx, cancel := context.WithTimeout(context.Background(), systemctlTimeout)
	defer cancel()
	show := exec.CommandContext(ctx, "systemctl", manager, "show", "--property=KillMode", "--", unit)
	show.WaitDelay = systemctlTimeout
	output, _ := show.Output()
	mode, isKnown := strings.CutPrefix(string(output), "KillMode=")
	if !isKnown || strings.Contains(mode, "control-group") {
		w.client.warn("", newWarning(warnings.StopSignalsPrograms, "The service is %s.", unit))
	}
}

// serviceCgroup returns the line of this process's control group, or "" outside a systemd service.
func serviceCgroup() string {
	if os.Getenv("INVOCATION_ID") == "" {
		return ""
	}
	for line := range strings.SplitSeq(readOrEmpty("/proc/self/cgroup"), "\n") {
		isSystemds := strings.HasPrefix(line, "0::") || strings.Contains(line, ":name=systemd:")
		if isSystemds && strings.HasSuffix(line, ".service") {
			return line
		}
	}
	return ""
}

// endedPrograms returns a value that changes whenever the process has waited for a child.
func endedPrograms() string {
	const cminflt = 8 // Counted from the field after the program's name.
	stat := readOrEmpty("/proc/self/stat")
	if fields := strings.Fields(stat[strings.LastIndex(stat, ")")+1:]); len(fields) > cminflt {
		return fields[cminflt]
	}
	return ""
}

func runningPrograms() (pids []string) {
	files, _ := filepath.Glob("/proc/self/task/*/children")
	for _, file := range files {
		pids = append(pids, strings.Fields(readOrEmpty(file))...)
	}
	slices.Sort(pids)
	return pids
}

func readOrEmpty(file string) string {
	text, _ := os.ReadFile(file)
	return string(text)
}
