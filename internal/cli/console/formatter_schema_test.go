package console

import (
	"bytes"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestShareRecordsArePrintedAsJSON(t *testing.T) {
	deletedGroup := &kgo.Record{Key: []byte("\x00\x0b\x00\x01g")}
	deletedState := &kgo.Record{Key: append([]byte("\x00\x00\x00\x01g"), make([]byte, 20)...)}
	for class, want := range map[string]string{
		"ShareGroupMessageFormatter":                  `{"key":{"type":11,"data":{"groupId":"g"}},"value":null}`,
		"group.share.ShareGroupStateMessageFormatter": `{"key":{"type":0,"data":{"groupId":"g","topicId":"AAAAAAAAAAAAAAAAAAAAAA","partition":0}},"value":null}`,
	} {
		var out bytes.Buffer
		f, err := newFormatter("org.apache.kafka.tools.consumer."+class, nil, &out)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(f.Write(&out, deletedGroup), f.Write(&out, deletedState)); err != nil || out.String() != want {
			t.Errorf("%s: %v\n got %s\nwant %s", class, err, &out, want)
		}
	}
}
