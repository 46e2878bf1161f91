package record

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
)

const (
	// zstdStreamWindow is the largest window size at which a zstd frame is decoded as a stream. It
	// is enough for compression levels up to 19.
	zstdStreamWindow = 8 << 20
	// zstdBigOutput limits the decompressed size of a frame whose window exceeds zstdStreamWindow.
	// Such a frame is decoded in one piece, because a streaming decoder would allocate the whole
	// window that the frame claims to need.
	zstdBigOutput = 128 << 20

	zstdMinLevel     = -131072
	zstdDefaultLevel = 3
	zstdMaxLevel     = 22
)

// zstdReader decompresses zstd frames. It decodes them as a stream if their window size is at most
// zstdStreamWindow, and otherwise in one step.
type zstdReader struct {
	src bytes.Reader
	z   *zstd.Decoder
	all []byte // the unread output, if the frame was decoded in one step because its window is large
	big bool
}

func (r *zstdReader) open(payload []byte) error {
	r.big = false
	var head zstd.Header
	if err := head.Decode(payload); err != nil {
		return err
	}
	if !head.Skippable && head.WindowSize > zstdStreamWindow {
		return r.openBig(payload)
	}
	r.src.Reset(payload)
	if r.z == nil {
		z, err := zstd.NewReader(&r.src, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
			zstd.WithDecoderMaxWindow(zstdStreamWindow), zstd.WithDecoderMaxMemory(MaxDecompressedBytes))
		if err != nil {
			return err
		}
		r.z = z
		return nil
	}
	return r.z.Reset(&r.src)
}

func (r *zstdReader) openBig(payload []byte) error {
	shared.bigZstd.Lock()
	defer shared.bigZstd.Unlock()
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxMemory(zstdBigOutput))
	if err != nil {
		return err
	}
	defer z.Close()
	r.big = true
	r.all, err = z.DecodeAll(payload, nil)
	if errors.Is(err, zstd.ErrDecoderSizeExceeded) || errors.Is(err, zstd.ErrWindowSizeExceeded) {
		return fmt.Errorf("%w: zstd frame with a large window holds more than %d bytes", ErrTooLarge, zstdBigOutput)
	}
	return err
}

func (r *zstdReader) Read(p []byte) (int, error) {
	if !r.big {
		return r.z.Read(p)
	}
	if len(r.all) == 0 {
		return 0, io.EOF
	}
	n := copy(p, r.all)
	r.all = r.all[n:]
	return n, nil
}

func (r *zstdReader) forget() {
	r.src.Reset(nil)
	r.all = nil
}

// appendZstd compresses src as one frame. level is a zstd level from -131072 to 22, or 0 for the
// default of 3.
//
// The library has only a few levels, so the nearest one is used. Its "ultra" level is never used,
// because it would delay a Produce request up to 40 times as long.
func appendZstd(dst []byte, level int, src []byte) ([]byte, error) {
	if level < zstdMinLevel || level > zstdMaxLevel {
		return dst, fmt.Errorf("invalid zstd level %d, must be %d to %d", level, zstdMinLevel, zstdMaxLevel)
	}
	if level == 0 {
		level = zstdDefaultLevel
	}
	effort := min(zstd.EncoderLevelFromZstd(level), zstd.SpeedBestCompression)
	pool := &shared.zstd[effort]
	w, ok := pool.Get().(*zstd.Encoder)
	if !ok {
		var err error
		w, err = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(effort),
			zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false), zstd.WithWindowSize(zstdStreamWindow/2))
		if err != nil {
			return dst, err
		}
	}
	defer pool.Put(w)
	return w.EncodeAll(src, dst), nil
}
