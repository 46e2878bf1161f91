package verifiable

import (
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"

	"gregor/internal/cli/java"
	"gregor/internal/protocol/ident"
)

// printer writes events. It is safe for concurrent use.
type printer struct {
	mu      sync.Mutex
	encoder *json.Encoder
	err     error // the first write error
}

func newPrinter(out io.Writer) *printer {
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	return &printer{encoder: encoder}
}

func (p *printer) print(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err == nil {
		p.err = p.encoder.Encode(event)
	}
}

// failure returns an error once an event could not be written. The tool must then exit, because its
// output is incomplete.
func (p *printer) failure() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return fmt.Errorf("cannot write to standard output: %w", p.err)
	}
	return nil
}

// event contains the fields that all output lines share.
type event struct {
	TimestampMs int64  `json:"timestamp"`
	Name        string `json:"name"`
}

func newEvent(name string) event { return event{time.Now().UnixMilli(), name} }

type recordEvent struct {
	event
	Key   *string `json:"key"`
	Value *string `json:"value"`
	partitionOffset
}

type sendSuccessEvent struct {
	event
	Key       *string `json:"key"`
	Value     *string `json:"value"`
	Offset    int64   `json:"offset"`
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
}

type sendErrorEvent struct {
	event
	Key       *string `json:"key"`
	Value     *string `json:"value"`
	Topic     string  `json:"topic"`
	Exception string  `json:"exception"`
	Message   string  `json:"message"`
}

type toolDataEvent struct {
	event
	Sent             int64       `json:"sent"`
	Acked            int64       `json:"acked"`
	TargetThroughput int64       `json:"target_throughput"`
	AvgThroughput    json.Number `json:"avg_throughput"`
}

type assignmentEvent struct {
	event
	Partitions []ident.TopicPartition `json:"partitions"`
}

type consumedEvent struct {
	event
	Count      int             `json:"count"`
	Partitions []consumedRange `json:"partitions"`
}

type consumedRange struct {
	ident.TopicPartition
	Count     int   `json:"count"`
	MinOffset int64 `json:"minOffset"`
	MaxOffset int64 `json:"maxOffset"`
}

type committedEvent struct {
	event
	Offsets []partitionOffset `json:"offsets"`
	Error   string            `json:"error,omitempty"`
	Success bool              `json:"success"`
}

type partitionOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// nullableText returns a key or a value as Java's StringDeserializer reads it.
func nullableText(b []byte) *string {
	if b == nil {
		return nil
	}
	return new(java.Text(b))
}
