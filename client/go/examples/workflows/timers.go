package workflows

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"holdfast.example/holdfast"
)

// Welcome sends mails 1, 3 and 7 days after a sign-up, each from its own goroutine.
func (a App) Welcome(ctx context.Context, job *holdfast.Job[string]) error {
	mail := func(days int) error {
		name := fmt.Sprint("mail ", days)
		if err := holdfast.SleepNamed(ctx, job, "before "+name, time.Duration(days)*day); err != nil {
			return err
		}
		_, err := holdfast.Step(ctx, job, name, a.action(name))
		return err
	}
	var all sync.WaitGroup
	var errs [3]error
	for i, days := range []int{1, 3, 7} {
		all.Go(func() { errs[i] = mail(days) })
	}
	all.Wait()
	return errors.Join(errs[:]...)
}
