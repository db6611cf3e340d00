package holdfast_test

import (
	"testing"

	"holdfast.example/holdfast"
)

func TestSubscribersKeepEachOtherAndGetWhatTheyMatch(t *testing.T) {
	f, _ := start(t).logged(holdfast.WithAccept("filter_is_plain_text"))
	billing := holdfast.Subscriber{Queue: "billing", Match: map[string]holdfast.Match{
		"type":   {Values: []string{"paid", "re*"}, Prefixes: []string{"refund."}},
		"region": {Values: []string{"eu"}},
	}}
	equal(t, must(f.hf.Subscribe(f.ctx, "q", holdfast.Subscriber{Queue: "audit"})).Created, true)
	first := must(f.hf.Subscribe(f.ctx, "q", billing))
	repeat := must(f.hf.Subscribe(f.ctx, "q", billing))
	equal(t, []bool{first.Created, repeat.Created}, []bool{true, false})
	equal(t, repeat.Version, first.Version)

	for _, kind := range []string{"paid", "refund.partial", "returned"} {
		f.add(kind, holdfast.Attributes(map[string]string{"type": kind, "region": "eu"}))
	}
	f.add("elsewhere", holdfast.Attribute("type", "paid"))
	f.await(func() bool { return f.queue().Counts.TotalDeleted == 4 })
	for name, want := range map[string]uint64{"audit": 4, "billing": 2} {
		equal(t, (&scene{fixture: f, name: name}).counts().Ready, want)
	}

	equal(t, must(f.hf.Unsubscribe(f.ctx, "q", "billing")), true)
	equal(t, must(f.hf.Unsubscribe(f.ctx, "q", "billing")), false)
	equal(t, must(f.hf.Subscribe(f.ctx, "q", holdfast.Subscriber{Queue: "audit"})).Created, false)
}
