package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/network/server"
)

// DeleteShareGroupOffsets: version 0 (KIP-932).
func (b *Broker) deleteShareGroupOffsets(_ context.Context, r *server.Request) {
	b.answerOnWorker(r, func() kmsg.Response {
		resp, failed := b.changeShareOffsets(r)
		if code, text := failed.Fields(); code != 0 {
			return &kmsg.DeleteShareGroupOffsetsResponse{ErrorCode: code, ErrorMessage: text}
		}
		return resp
	})
}
