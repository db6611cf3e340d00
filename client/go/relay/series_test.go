package relay

import (
	"fmt"
	"testing"
	"time"
)

func TestRestartsTakeABoundedNumberOfSeries(t *testing.T) {
	const day = 24 * time.Hour
	for interval, want := range map[time.Duration]int{3 * time.Minute: 34, day: 30, 6 * day: 5} {
		c := claim{Series: "ffffffff-ffff-4fff-8fff-ffffffffffff"}
		moves := 0
		for passed := time.Duration(0); passed < seriesLifetime; passed += interval {
			c.Start, c.Sequence = fmt.Sprint(passed), int64(20_000*day+passed)
			if c.mayMove() {
				c.Series = c.nextSeries()
				moves++
			}
		}
		if moves != want {
			t.Errorf("a restart every %v takes %d series, not %d", interval, moves, want)
		}
	}
}
