package console

import (
	"encoding/hex"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestRemoteLogMetadataIsFormattedAsByKafka(t *testing.T) {
	f, err := newFormatter(remoteMetadataFormatterClass, nil, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	value, _ := hex.DecodeString("010200037430bb1ad57319b89cd868fb0e6f684df992000000fe0000000001000000000000000f0000")
	var out strings.Builder
	err = f.Write(&out, &kgo.Record{Partition: 9, Offset: 3, Value: value})
	const want = "partition: 9, offset: 3, value: " +
		"RemotePartitionDeleteMetadata{topicPartition=uxrVcxm4nNho-w5vaE35kg:t0-254, state=DELETE_PARTITION_MARKED, eventTimestampMs=15, brokerId=1}\n"
	if err != nil || out.String() != want {
		t.Errorf("got %q, %v; want %q", out.String(), err, want)
	}
	if err := f.Write(&out, &kgo.Record{Offset: 4}); err == nil {
		t.Error("a record without a value was printed")
	}
}
