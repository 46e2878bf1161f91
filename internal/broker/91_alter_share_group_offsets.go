package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/authorize"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/network/server"
)

// AlterShareGroupOffsets: version 0 (KIP-932).
func (b *Broker) alterShareGroupOffsets(_ context.Context, r *server.Request) {
	b.answerOnWorker(r, func() kmsg.Response {
		resp, failed := b.changeShareOffsets(r)
		if code, text := failed.Fields(); code != 0 {
			return &kmsg.AlterShareGroupOffsetsResponse{ErrorCode: code, ErrorMessage: text}
		}
		return resp
	})
}

// changeShareOffsets alters or deletes the offsets of a share group. It passes the request to the
// group coordinator, and then applies the resulting changes at the share coordinators. It blocks. A
// failed request is safe to retry.
func (b *Broker) changeShareOffsets(r *server.Request) (kmsg.Response, sharestate.Result) {
	id := authorize.GroupOf(r.Body)
	if id == "" {
		return nil, sharestate.Result{Err: kerr.InvalidGroupID, Text: "The group id is invalid."}
	}
	resp, work := awaitCallback(func(done func(kmsg.Response, group.Work)) {
		b.groups.Ask(groupCaller(r), group.Share, id, r.Body, done)
	})
	return resp, b.changeShareState(work)
}
