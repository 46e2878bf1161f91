package limit

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"strconv"
	"sync"
)

// socketBytes is Kafka's default socket buffer size, which is applied only to connections that
// fetch. Compared with the system's default, it makes a fetch a third cheaper, but a produce
// request a third more expensive.
const socketBytes = 102400

// Options says how the server runs.
type Options struct {
	Dir          string
	Addr         string // host:port to listen on
	Partitions   int    // partitions per topic; topics are created on first use
	Flush        bool   // sync records before acknowledging them
	SyncFull     bool   // write full files to the disk in the background, as Kafka and gregor do
	SegmentBytes int64  // the size of a full file; 0 means 64 MiB
	RetainBytes  int64  // the bytes of full files to keep per partition; 0 keeps all
}

// Server is a running limit server.
type Server struct {
	options  Options
	listener net.Listener
	host     string
	port     int32
	wg       sync.WaitGroup
	cancel   context.CancelFunc

	mu         sync.Mutex
	partitions map[string][]*partition // by topic
	conns      map[net.Conn]struct{}
}

// Start listens, and serves until Close.
func Start(ctx context.Context, o Options) (*Server, error) {
	if o.SegmentBytes == 0 {
		o.SegmentBytes = 64 << 20
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", o.Addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	s := &Server{options: o, listener: l, cancel: cancel, partitions: map[string][]*partition{}, conns: map[net.Conn]struct{}{}}
	host, port, err := net.SplitHostPort(l.Addr().String())
	if err != nil {
		return nil, err
	}
	n, err := strconv.Atoi(port)
	if err != nil {
		return nil, err
	}
	s.host, s.port = host, int32(n)
	s.wg.Go(func() { s.accept(ctx) })
	return s, nil
}

// Addr is the address that it listens on.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// Close ends every connection. The files stay.
func (s *Server) Close() error {
	s.cancel()
	err := s.listener.Close()
	s.mu.Lock()
	for c := range s.conns {
		c.Close()
	}
	s.mu.Unlock()
	s.wg.Wait()
	for _, topic := range s.partitions {
		for _, p := range topic {
			p.syncs.Wait()
			for _, g := range p.segments {
				err = errors.Join(err, g.file.Close())
			}
		}
	}
	return err
}

func (s *Server) accept(ctx context.Context) {
	for {
		c, err := s.listener.Accept()
		if err != nil {
			return // closed
		}
		s.mu.Lock()
		s.conns[c] = struct{}{}
		s.mu.Unlock()
		s.wg.Go(func() {
			defer c.Close()
			// The error needs no report: either the client has disconnected, or it sent an invalid
			// request and sees the connection close.
			_ = (&conn{server: s, c: c}).serve(ctx)
			s.mu.Lock()
			delete(s.conns, c)
			s.mu.Unlock()
		})
	}
}

// partition returns a partition of a topic, and creates the topic if necessary.
func (s *Server) partition(topic []byte, index int32) *partition {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.partitions[string(topic)]
	if all == nil {
		all = make([]*partition, s.options.Partitions)
		for i := range all {
			all[i] = newPartition(&s.options, filepath.Join(s.options.Dir, string(topic)+"-"+strconv.Itoa(i)))
		}
		s.partitions[string(topic)] = all
	}
	if index < 0 || int(index) >= len(all) {
		return nil
	}
	return all[index]
}
