package pages

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/search"
	"gregor/internal/admin/console/view"
)

func sendAgainForm(t *cluster.Topic) view.Section {
	const note = "The copy has the same key, value and headers, byte for byte, and the present time. " +
		"It goes to the same partition. In another topic, its key chooses the partition."
	return view.Act("send-again", "Send again", note,
		view.Input("topic", "To topic", t.Name, t.Name), view.Input("partition", "Partition", "", "automatic"),
		view.Hidden("topic-id", hex.EncodeToString(t.ID[:])))
}

// sendAgain reads the record anew, because its bytes would not survive the way through a form.
func sendAgain(ctx context.Context, r *Request) error {
	t, err := r.topic(ctx, r.name())
	if err != nil {
		return err
	}
	if shown := r.field("topic-id"); shown != "" && shown != hex.EncodeToString(t.ID[:]) {
		return invalid("nothing is sent, because the topic was deleted and created again; check the record that it has now")
	}
	copied, err := r.newRecord(ctx, cmp.Or(r.field("topic"), t.Name))
	if err != nil {
		return err
	}
	err = r.readRecord(ctx, t, func(d *search.Decoded) {
		copied.Key = bytes.Clone(d.Key)
		copied.Value = bytes.Clone(d.Value)
		for _, h := range d.Headers {
			copied.Headers = append(copied.Headers, kgo.RecordHeader{Key: h.Key, Value: bytes.Clone(h.Value)})
		}
		// The producer may have had another partitioner, and a key must stay in its partition.
		if copied.Partition < 0 && copied.Topic == t.Name {
			copied.Partition = d.Partition
		}
	})
	if err != nil {
		return err
	}
	if err := r.write(ctx, copied); err != nil {
		return err
	}
	r.next = recordURL(r.Query, copied.Topic, copied.Partition, copied.Offset)
	return nil
}
