package relay

import (
	"context"
	"fmt"
	"regexp"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"

	"holdfast.example/holdfast/api/holdfastv1"
)

// A job that exceeds a limit on its own gets the same error as one that only has to wait for room.
// It would block its queue forever, so these checks set it aside.

var storageLimit = regexp.MustCompile(`^IDENTITY_LIMIT: .* is limited to (\d+) stored bytes`)

// checkQueueCapacity refuses the first row of a call if even the empty queue cannot take it.
func (r *relay) checkQueueCapacity(ctx context.Context, name string, first row, o *outcome) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	queue, err := r.jobs.GetQueue(ctx, &holdfastv1.GetQueueRequest{Name: name})
	if err != nil {
		o.obstacle += fmt.Sprintf(" Could not check whether row %d can ever fit: %s",
			first.ID, describe(err))
	} else if queue.MaxBytes > 0 && uint64(payloadBytes(first.spec())) > queue.MaxBytes {
		o.refuse(fmt.Sprintf("QUEUE_FULL_BYTES: the job alone exceeds the queue's max_bytes of %d",
			queue.MaxBytes), first.ID)
	}
}

// checkTokenCapacity refuses the rows of a call that alone would fill the token's stored bytes.
func checkTokenCapacity(queue string, rows []row, o *outcome) {
	found := storageLimit.FindStringSubmatch(o.obstacle)
	if found == nil {
		return
	}
	limit, _ := strconv.Atoi(found[1]) // An overflow gives the largest int.
	for _, row := range rows {
		// The limit counts the whole command, which holds the group and the key a second time.
		const numbersMax = 160
		command := numbersMax + len(queue) + len(row.Group) + len(row.DedupKey)
		if command+payloadBytes(row.spec()) > limit {
			o.refuse(fmt.Sprintf("IDENTITY_LIMIT: the job alone fills the token's %d stored bytes",
				limit), row.ID)
		}
	}
}

// payloadBytes is what a job counts against max_bytes. See server/engine/codec/FORMAT.md.
func payloadBytes(job *holdfastv1.JobSpec) int {
	size := 2 + protowire.SizeBytes(len(job.DedupKey)) + len(job.Body)
	if job.Group != "" {
		size += 1 + protowire.SizeBytes(len(job.Group))
	}
	for key, value := range job.Attributes {
		size += protowire.SizeBytes(len(key)) + protowire.SizeBytes(len(value))
	}
	return size
}
