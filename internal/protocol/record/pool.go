package record

import (
	"errors"
	"io"
	"sync"
)

// A decompressor is a reader with large tables that are worth reusing.
type decompressor interface {
	io.Reader
	// open starts to read a new payload.
	open(payload []byte) error
	// forget drops all references to the payload.
	forget()
}

// shared pools idle compressors, decompressors and buffers. It is global, but only a cache, so
// several nodes can run in one process.
var shared struct {
	readers [len(codecNames)]sync.Pool // readers pools the decompressors of each codec.
	scratch sync.Pool                  // scratch pools buffers, as *[]byte.
	gzip    [11]sync.Pool              // gzip pools *gzip.Writer, indexed by level+1.
	lz4     sync.Pool                  // lz4 pools *lz4.Writer.
	zstd    [5]sync.Pool               // zstd pools *zstd.Encoder, indexed by zstd.EncoderLevel.
	// bigZstd limits memory by decoding only one zstd frame with a large window at a time.
	bigZstd sync.Mutex
}

const (
	scratchSize = 64 << 10
	// scratchKeepSize is the size of the largest buffer that is reused. A larger buffer has grown
	// for one unusually large record or batch.
	scratchKeepSize = 4 << 20
)

func getScratch() *[]byte {
	if p, ok := shared.scratch.Get().(*[]byte); ok {
		return p
	}
	b := make([]byte, scratchSize)
	return &b
}

func putScratch(p *[]byte) {
	if cap(*p) <= scratchKeepSize {
		shared.scratch.Put(p)
	}
}

// openPayload returns a reader of the decompressed bytes. The caller must pass it to closePayload.
func openPayload(c Codec, payload []byte) (decompressor, error) {
	if c <= None || !c.Valid() {
		return nil, unsupported(c)
	}
	d, ok := shared.readers[c].Get().(decompressor)
	if !ok {
		switch c {
		case Gzip:
			d = new(gzipReader)
		case Snappy:
			d = new(snappyReader)
		case LZ4:
			d = new(lz4Reader)
		case Zstd:
			d = new(zstdReader)
		}
	}
	if err := d.open(payload); err != nil {
		closePayload(c, d)
		return nil, decompressError(c, err)
	}
	return d, nil
}

func closePayload(c Codec, d decompressor) {
	d.forget()
	shared.readers[c].Put(d)
}

// compress appends the compressed form of src to dst. Level 0 is the default of the codec. Other
// levels are those of Kafka's compression.<codec>.level.
func compress(dst []byte, c Codec, level int, src []byte) ([]byte, error) {
	switch c {
	case None:
		return append(dst, src...), nil
	case Gzip:
		return appendGzip(dst, level, src)
	case Snappy:
		return appendXerial(dst, src), nil
	case LZ4:
		return appendLZ4(dst, level, src)
	case Zstd:
		return appendZstd(dst, level, src)
	}
	return dst, unsupported(c)
}

func unsupported(c Codec) error {
	return errors.Join(ErrUnsupportedCodec, corruptf("codec %s", c))
}

func decompressError(c Codec, err error) error {
	if errors.Is(err, ErrCorrupt) || errors.Is(err, ErrTooLarge) {
		return err
	}
	return corruptf("%s payload: %v", c, err)
}

// appender is an io.Writer that appends to a slice.
type appender struct{ b []byte }

func (a *appender) Write(p []byte) (int, error) {
	a.b = append(a.b, p...)
	return len(p), nil
}
