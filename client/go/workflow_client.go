package holdfast

import (
	"context"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// ChildKey names a child by the step of its parent. It works while the child is in its queue. A
// child arrives shortly after its parent's next step begins, or its parent is suspended.
type ChildKey struct {
	Queue    string // Of the child.
	ParentID uint64
	Step     string
}

func (k ChildKey) message() *pb.JobKey {
	return &pb.JobKey{Queue: k.Queue, ParentId: k.ParentID, Step: k.Step}
}

// FinishJob ends a job as done without running it, and needs the permission to work. The result
// goes to the job's parent and its record. It may be nil, and has at most 256 KiB. The call fails
// for a job that is reserved.
func (c *Client) FinishJob(ctx context.Context, id uint64, result any) error {
	return c.finish(ctx, &pb.FinishJobRequest{JobId: id}, result)
}

// FinishChild is like [Client.FinishJob], for example to answer an approval.
func (c *Client) FinishChild(ctx context.Context, key ChildKey, result any) error {
	return c.finish(ctx, &pb.FinishJobRequest{Key: key.message()}, result)
}

func (c *Client) finish(ctx context.Context, request *pb.FinishJobRequest, result any) error {
	request.Result = c.resultOf(request.Key.GetQueue(), result)
	if request.Result.GetFormat() == pb.ResultFormat_RESULT_FORMAT_LOST {
		return invalid("result", "is invalid: %s", request.Result.Value)
	}
	_, err := c.API().FinishJob(ctx, request)
	return err
}

// GetChild returns a child that is in its queue, or else [ErrNotFound].
func (c *Client) GetChild(ctx context.Context, key ChildKey) (*pb.Job, error) {
	request := &pb.PeekRequest{Target: &pb.PeekRequest_Key{Key: key.message()}}
	response, err := c.API().Peek(ctx, request)
	return response.GetJob(), err
}

// CancelChild is like [Client.CancelJob]. The parent gets a [*ChildFailed].
func (c *Client) CancelChild(ctx context.Context, key ChildKey) error {
	return c.cancel(ctx, &pb.DeleteJobsRequest{Key: key.message()})
}

// ListSteps returns all rows of steps of a job or of its record, oldest first.
func (c *Client) ListSteps(ctx context.Context, id uint64) ([]*pb.Step, error) {
	return c.listStepsFrom(ctx, id, 0)
}

func (c *Client) listStepsFrom(
	ctx context.Context, id uint64, offset int,
) (rows []*pb.Step, _ error) {
	for {
		request := &pb.ListStepsRequest{JobId: id, Offset: uint32(offset + len(rows))}
		page, err := c.API().ListSteps(ctx, request)
		if err != nil {
			return nil, err
		}
		rows = append(rows, page.Steps...)
		if len(page.Steps) == 0 || offset+len(rows) >= int(page.StepCount) {
			return rows, nil
		}
	}
}

// KickStep is like [Client.KickJob], and repeats a failed step or call even if the handler has
// acted on its failure.
func (c *Client) KickStep(ctx context.Context, id uint64, step string) error {
	request := &pb.KickJobsRequest{JobIds: []uint64{id}, Steps: []string{step}}
	response, err := c.API().KickJobs(ctx, request)
	_, err = onlyResult(response.GetResults(), err)
	return err
}
