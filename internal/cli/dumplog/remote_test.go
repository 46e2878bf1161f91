package dumplog

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/protocol/record"
)

func TestRemoteLogMetadataIsPrintedAsByKafka(t *testing.T) {
	value, _ := hex.DecodeString("010200037430bb1ad57319b89cd868fb0e6f684df992000000fe0000000001000000000000000f0000")
	builder := record.NewBuilder(record.BuilderOptions{})
	builder.Append(0, nil, []byte("no record"))
	builder.Append(0, nil, value)
	path := filepath.Join(t.TempDir(), segmentZero+".log")
	if err := os.WriteFile(path, builder.Build(), 0o600); err != nil {
		t.Fatal(err)
	}
	out, errs, code := runDumpLog(t, "--remote-log-metadata-decoder", "--files", path)
	for _, want := range []string{
		"payload: Error at offset 0, skipping. ",
		"payload: RemotePartitionDeleteMetadata{topicPartition=uxrVcxm4nNho-w5vaE35kg:t0-254, state=DELETE_PARTITION_MARKED, eventTimestampMs=15, brokerId=1}\n",
	} {
		if code != 0 || !strings.Contains(out, want) {
			t.Errorf("exit code %d, output %s%s\nwant %s", code, out, errs, want)
		}
	}
}
