package outbox

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/jobspec"
)

const (
	bytesMax = 128 << 20
	columns  = `queue, body, priority, delay, run_at, lease, ttl, attributes, group_name, dedup_key,
		dedup_window, dedup_scope, on_repeat, max_delay, keep_finished`
	// All rows travel as one JSON text, which every driver passes in the same way.
	insert = `INSERT INTO holdfast_outbox (` + columns + `) SELECT ` + columns +
		` FROM json_populate_recordset(NULL::holdfast_outbox, $1::text::json)`
)

var storedFields = append(strings.Fields(strings.ReplaceAll(columns, ",", "")), "group")

func toRows(queue string, specs []*holdfastv1.JobSpec) (string, error) {
	if violation := jobspec.CheckQueue(queue); violation != nil {
		return "", violation
	}
	rows := make([]map[string]any, len(specs))
	size := 0
	for i, spec := range specs {
		if size += proto.Size(spec); size > bytesMax {
			return "", fmt.Errorf("%w: the jobs of one call can have at most %d MiB",
				holdfast.ErrTooLarge, bytesMax>>20)
		}
		if err := checkStorable(spec); err != nil {
			return "", fmt.Errorf("job %d: %w", i, err)
		}
		rows[i] = toRow(queue, spec)
	}
	text, err := json.Marshal(rows)
	return string(text), err
}

func checkStorable(spec *holdfastv1.JobSpec) error {
	if spec == nil || spec.Buried {
		return errors.New("the outbox table cannot hold a nil or buried job")
	}
	if len(spec.TypedAttributes) > 0 || spec.Envelope != nil {
		return errors.New("the outbox table cannot hold typed attributes or an envelope")
	}
	for field := range spec.ProtoReflect().Range {
		if !slices.Contains(storedFields, string(field.Name())) {
			return fmt.Errorf("the outbox table cannot hold %s", field.Name())
		}
	}
	if violation := jobspec.Check(spec); violation != nil {
		if violation.Field == "body" {
			return fmt.Errorf("%w: %w", holdfast.ErrTooLarge, violation)
		}
		return violation
	}
	texts := []string{spec.Group, spec.DedupKey}
	for key, value := range spec.Attributes {
		texts = append(texts, key, value)
	}
	for _, text := range texts {
		if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
			return fmt.Errorf("PostgreSQL cannot store %.40q: it has a NUL or is not UTF-8", text)
		}
	}
	return nil
}

func toRow(queue string, spec *holdfastv1.JobSpec) map[string]any {
	row := map[string]any{
		"queue":         queue,
		"body":          `\x` + hex.EncodeToString(spec.Body),
		"priority":      spec.Priority,
		"delay":         toInterval(spec.Delay),
		"lease":         toInterval(spec.Lease),
		"ttl":           toInterval(spec.Ttl),
		"attributes":    spec.Attributes,
		"dedup_window":  toInterval(spec.DedupWindow),
		"max_delay":     toInterval(spec.MaxDelay),
		"keep_finished": toInterval(spec.KeepFinished),
	}
	if spec.RunAt != nil {
		row["run_at"] = spec.RunAt.AsTime()
	}
	if spec.Group != "" {
		row["group_name"] = spec.Group
	}
	if spec.DedupKey != "" {
		row["dedup_key"] = spec.DedupKey
	}
	if spec.DedupScope != 0 {
		row["dedup_scope"] = lastWord(spec.DedupScope)
	}
	if spec.OnRepeat != 0 {
		row["on_repeat"] = lastWord(spec.OnRepeat)
	}
	return row
}

// lastWord turns ON_REPEAT_KEEP into keep.
func lastWord(value fmt.Stringer) string {
	name := value.String()
	return strings.ToLower(name[strings.LastIndexByte(name, '_')+1:])
}

func toInterval(span *durationpb.Duration) any {
	if span == nil {
		return nil
	}
	return fmt.Sprintf("%d seconds %d microseconds", span.Seconds, (span.Nanos+999)/1000)
}
