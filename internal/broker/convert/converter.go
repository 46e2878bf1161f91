package convert

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kerr"
)

// limits bound the decompression of one batch or message set.
type limits struct {
	held     int64 // bytes in memory at once
	streamed int64 // bytes in all
}

// Limits for the decompressed bytes that one conversion holds.
const (
	usualPlainBytes = 4 << 20
	largePlainBytes = 32 << 20
	// largeRatio raises largePlainBytes for a topic that accepts very large compressed batches.
	largeRatio = 4
)

// maxSlots limits the conversions of usual size that decompress at the same time.
const maxSlots = 4

// errCanceled ends the conversion for a client that has gone, or whose time is up.
var errCanceled = fmt.Errorf("the conversion was canceled: %w", kerr.RequestTimedOut)

// Converter converts the records of one broker. It is safe for concurrent use.
type Converter struct {
	usual, large chan struct{} // each element is a slot in use
	budget       *budget
	largeBytes   int // largePlainBytes, or less under a small memory limit
}

// New returns a Converter. Compression gets at most half of the processors, and one more for large
// input.
func New() *Converter {
	return &Converter{
		usual:      make(chan struct{}, min(max(runtime.GOMAXPROCS(0)/2, 1), maxSlots)),
		large:      make(chan struct{}, 1),
		budget:     newBudget(memory.Fit(budgetBytes)),
		largeBytes: min(memory.Fit(4*largePlainBytes), largePlainBytes),
	}
}

// Client is the connection for which one request is converted.
type Client struct {
	// Context ends when the connection closes, or earlier.
	Context context.Context
	// Block, if not nil, is called to run each wait for a slot.
	Block func(wait func())
	// Disconnect closes the connection, and must not block. Only Down needs it.
	Disconnect func()
	// Worked is the time that the conversions have computed so far.
	Worked time.Duration

	waited time.Duration // for slots
	due    time.Time     // when the client must have released its memory; budget.mu guards it
}

// run calls work to convert size bytes of the given codec. work must stay within its limits, and
// otherwise return record.ErrTooLarge. It is then called once more, in the only slot for large
// input. So a client that sends decompression bombs queues behind other large input, and takes no
// more of the usual slots than any client could.
func (c *Converter) run(client *Client, codec record.Codec, size int, work func(limit limits) error) error {
	if codec == record.None {
		return client.compute(limits{}, work)
	}
	if size <= usualPlainBytes {
		err := client.computeIn(c.usual, limits{usualPlainBytes, usualPlainBytes}, work)
		if !errors.Is(err, record.ErrTooLarge) {
			return err
		}
	}
	return client.computeIn(c.large, limits{int64(max(c.largeBytes, largeRatio*size)), record.MaxDecompressedBytes}, work)
}

func (c *Client) computeIn(slots chan struct{}, limit limits, work func(limit limits) error) error {
	if c.Context.Err() != nil || !c.take(slots) {
		return errCanceled
	}
	defer func() { <-slots }()
	return c.compute(limit, work)
}

func (c *Client) compute(limit limits, work func(limit limits) error) error {
	began := time.Now()
	err := work(limit)
	c.Worked += time.Since(began)
	return err
}

// take waits for a slot. It returns false if the connection closes first.
func (c *Client) take(slots chan<- struct{}) (taken bool) {
	select {
	case slots <- struct{}{}:
		return true
	default:
	}
	began := time.Now()
	wait := func() {
		select {
		case slots <- struct{}{}:
			taken = true
		case <-c.Context.Done():
		}
	}
	if c.Block == nil {
		wait()
	} else {
		c.Block(wait)
	}
	c.waited += time.Since(began)
	return taken
}
