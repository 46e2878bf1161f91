package metalog

import (
	"bytes"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
	"gregor/test/kit"
)

func TestStoredBatchesDecodeToTheirValues(t *testing.T) {
	for _, c := range []struct {
		name       string
		codec      record.Codec
		valueBytes int
	}{
		{"compressed, and larger than the decompression buffer", record.Gzip, 10 << 10},
		{"uncompressed, and larger than MaxBatchBytes", record.None, journal.MaxBatchBytes / 90},
	} {
		t.Run(c.name, func(t *testing.T) {
			var want [][]byte
			builder := record.NewBuilder(record.BuilderOptions{LeaderEpoch: 1, Codec: c.codec})
			for i := range byte(100) {
				want = append(want, bytes.Repeat([]byte{i}, c.valueBytes))
				builder.Append(1, nil, want[i])
			}
			dir := filepath.Join(t.TempDir(), TopicDir)
			open := func() *Log {
				l, err := Open(vfs.OS{}, dir, 1<<30, VoterSet{}, slog.New(slog.DiscardHandler))
				kit.Must(t, err)
				return l
			}
			l := open()
			kit.Must(t, l.Append([]record.Batch{builder.Build()}))
			l.Close()

			var salvaged journal.Batch
			_, err := ReadStored(vfs.OS{}, dir, nil, func(b journal.Batch) { salvaged = b })
			kit.Must(t, err)
			if !slices.EqualFunc(salvaged.Values, want, bytes.Equal) {
				t.Error("ReadStored returns other values than were written")
			}

			l = open()
			defer l.Close()
			decoded, err := l.At(l.LastIndex()).Decode(nil)
			kit.Must(t, err)
			if !slices.EqualFunc(decoded.Values, want, bytes.Equal) {
				t.Error("Decode returns other values than were written")
			}
		})
	}
}
