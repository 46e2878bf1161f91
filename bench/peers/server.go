package peers

import (
	"context"
	"path/filepath"

	"gregor/bench/harness"
	"gregor/bench/load"
	"gregor/bench/peers/drive"
)

// Programs holds the paths of the servers' programs. A server with an empty path is not measured.
type Programs struct {
	NATS     string // nats-server
	RabbitMQ string // rabbitmq-server as RabbitMQ has it: /usr/lib/rabbitmq/bin/rabbitmq-server with Debian's package
}

// Servers returns the NATS and RabbitMQ variants to benchmark. It leaves out a product if the path
// of its binary is not set.
func (p Programs) Servers() (all []harness.Server) {
	if p.NATS != "" {
		all = append(all, natsKind{binary: p.NATS}, natsKind{binary: p.NATS, fast: true})
	}
	if p.RabbitMQ != "" {
		all = append(all, rabbitKind{binary: p.RabbitMQ, what: quorum},
			rabbitKind{binary: p.RabbitMQ, what: stream}, rabbitKind{binary: p.RabbitMQ, what: batched})
	}
	return all
}

// retainBytes and segmentBytes are what the harness gives to the topics of other servers.
const (
	retainBytes  = 200_000_000
	segmentBytes = 64 << 20
)

// system is the interface through which the workloads use NATS or RabbitMQ.
type system interface {
	produce(ctx context.Context, t *harness.Target, l drive.Load, record []byte) (load.Result, error)
	// consume reads the given number of records from each partition. It counts only the bytes of
	// the payloads.
	consume(ctx context.Context, t *harness.Target, records int64, h drive.Hooks) (load.Result, error)
	takes() bool // reports whether reading a record removes it
}

// clean makes the path of a program independent of the working directory.
func clean(binary string) (string, error) {
	if filepath.Base(binary) == binary {
		return binary, nil // a bare name is looked up in PATH
	}
	return filepath.Abs(binary)
}
