package record

import (
	"bytes"
	"fmt"

	"github.com/pierrec/lz4/v4"
)

// lz4Reader reads an LZ4 frame.
type lz4Reader struct {
	src bytes.Reader
	z   *lz4.Reader
}

func (l *lz4Reader) open(payload []byte) error {
	l.src.Reset(payload)
	if l.z == nil {
		l.z = lz4.NewReader(&l.src)
	} else {
		l.z.Reset(&l.src)
	}
	return nil
}

func (l *lz4Reader) Read(p []byte) (int, error) { return l.z.Read(p) }

func (l *lz4Reader) forget() { l.src.Reset(nil) }

const (
	lz4MaxLevel     = 17
	lz4DefaultLevel = 9
)

// appendLZ4 writes one frame like Kafka's Java client: independent blocks of 64 KB, and no content
// checksum.
//
// The levels are 1 to 17. As in Kafka, 9 is the default and selects the fast compressor. All other
// levels select the high-compression mode. The library has only nine levels in that mode, so 10 to
// 17 all use its highest.
func appendLZ4(dst []byte, level int, src []byte) ([]byte, error) {
	if level < 0 || level > lz4MaxLevel {
		return dst, fmt.Errorf("invalid lz4 level %d, must be 1 to %d", level, lz4MaxLevel)
	}
	effort := lz4.Fast
	if level != 0 && level != lz4DefaultLevel {
		effort = lz4.CompressionLevel(1 << (8 + min(level, 9)))
	}
	out := appender{dst}
	w, ok := shared.lz4.Get().(*lz4.Writer)
	if ok {
		w.Reset(&out)
	} else {
		w = lz4.NewWriter(&out)
	}
	defer func() {
		w.Reset(nil)
		shared.lz4.Put(w)
	}()
	if err := w.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false), lz4.CompressionLevelOption(effort)); err != nil {
		return dst, err
	}
	if _, err := w.Write(src); err != nil {
		return dst, err
	}
	if err := w.Close(); err != nil {
		return dst, err
	}
	return out.b, nil
}
