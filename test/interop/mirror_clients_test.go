package interop

import (
	"context"
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// movableAddress forwards connections to a broker, like a name in the DNS that an operator changes.
type movableAddress struct {
	addr string

	mu      sync.Mutex
	to      string
	current context.Context // current ends when the address moves.
	cut     context.CancelFunc
}

func newMovableAddress(t *testing.T, to string) *movableAddress {
	m := &movableAddress{addr: fmt.Sprint("127.0.0.1:", kit.FreePort(t)), cut: func() {}}
	m.move(t, to)
	listener, err := net.Listen("tcp", m.addr)
	kit.Must(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go m.forward(conn)
		}
	}()
	return m
}

// move breaks all connections, and leads new ones to another broker.
func (m *movableAddress) move(t *testing.T, to string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cut()
	m.to = to
	m.current, m.cut = context.WithCancel(t.Context())
}

func (m *movableAddress) forward(client net.Conn) {
	defer client.Close()
	m.mu.Lock()
	to, current := m.to, m.current
	m.mu.Unlock()
	broker, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	defer context.AfterFunc(current, func() { broker.Close() })()
	go func() {
		_, _ = io.Copy(broker, client)
		broker.Close()
	}()
	_, _ = io.Copy(client, broker)
}

// readers are clients of Java and of librdkafka that read partition 0 of one topic.
type readers struct {
	t         *testing.T
	java      *javaClients
	processes []*kit.Process
}

// The kinds of readers are those of java/Mirrored.java and python/readers.py, and kcat in a group.
var (
	groupKinds  = []string{"classic", "consumer", "rdkafka-consumer", "kcat"}
	readerKinds = append([]string{"assigned", "rdkafka-assigned"}, groupKinds...)
)

// javaClients is a process of java/Mirrored.java.
type javaClients struct {
	*kit.Process
	t     *testing.T
	stdin io.Writer
}

func startJavaClients(t *testing.T, addr, topic string, kinds ...string) *javaClients {
	k := kafka(t)
	classes, err := k.Compile(t.Context(), filepath.Join("java", "Mirrored.java"))
	kit.Must(t, err)
	cmd := k.Java(t.Context(), classes, "Mirrored", append([]string{addr, topic}, kinds...)...)
	stdin, err := cmd.StdinPipe()
	kit.Must(t, err)
	return &javaClients{kit.StartProcess(t, cmd), t, stdin}
}

// produce writes a record with a value that is new, and checks how the result begins.
func (j *javaClients) produce(value int, want string) {
	j.t.Helper()
	_, err := fmt.Fprintln(j.stdin, value)
	kit.Must(j.t, err)
	if got := kit.AwaitMatch(j.t, j.Out.String, fmt.Sprintf(`result of %d: (.*\n)`, value))[1]; !strings.HasPrefix(got, want) {
		j.t.Fatalf("Java's producer gets %q for the value %d, want %q", got, value, want)
	}
}

func startReaders(t *testing.T, addr, topic string) *readers {
	java := startJavaClients(t, addr, topic, "assigned", "classic", "consumer")
	return &readers{t, java, []*kit.Process{
		java.Process,
		kit.StartProcess(t, exec.Command(confluentPython(t), "python/readers.py", addr, topic)),
		kit.StartProcess(t, exec.Command("kcat", "-b", addr, "-q", "-u", "-E", "-f", `kcat %o=%s\n`,
			"-X", "auto.offset.reset=earliest", "-X", "auto.commit.interval.ms=100", "-X", "heartbeat.interval.ms=200",
			"-G", topic+"-kcat", topic)),
	}}
}

func (r *readers) output() (all string) {
	for _, p := range r.processes {
		all += p.Out.String()
	}
	return all
}

// await waits until a reader has read the given record, and returns all that it has read.
func (r *readers) await(kind, last string) (read []string) {
	r.t.Helper()
	kit.AwaitMatch(r.t, r.output, `(?m)^`+kind+" "+last+`\n`)
	for _, match := range regexp.MustCompile(`(?m)^`+kind+` (\d+=\d+)$`).FindAllStringSubmatch(r.output(), -1) {
		read = append(read, match[1])
	}
	return read
}

// printed returns what a reader prints for the offsets from..to-1, if the first has the given
// value.
func printed(from, to, value int) (lines []string) {
	for offset := from; offset < to; offset++ {
		lines = append(lines, fmt.Sprintf("%d=%d", offset, value+offset-from))
	}
	return lines
}

// awaitCommits waits until the groups of the readers have committed an offset at the source.
func (f *following) awaitCommits(topic string, offset int64) {
	f.t.Helper()
	for _, kind := range groupKinds {
		awaitCommit(f.t, f.theirs, topic+"-"+kind, topic, offset)
	}
}

// clientsAfterPromote checks that groups go on where they were, whether or not their members start
// again.
func clientsAfterPromote(t *testing.T, s *mirrorSource) {
	const stopped, moved = "promoted-stopped", "promoted-moved"
	f := newFollowing(t, s.addr)
	producer := manualProducer(t, s.addr)
	for _, topic := range []string{stopped, moved} {
		f.createAtSource(topic, 1)
	}
	kit.Produce(t, producer, slices.Concat(numbered(stopped, 0, 10), numbered(moved, 0, 9))...)
	f.create("promoted-")
	address := s.movable["promote"]
	before, staying := startReaders(t, s.addr, stopped), startReaders(t, address.addr, moved)
	f.awaitCommits(stopped, 10)
	for _, p := range before.processes {
		p.Kill()
	}
	kit.Produce(t, producer, numbered(stopped, 10, 15)...)
	staying.java.produce(9, "offset 9\n")
	f.awaitCommits(moved, 10)
	for _, kind := range readerKinds {
		staying.await(kind, "9=9")
	}

	early := startJavaClients(t, f.target.Addr, stopped)
	early.produce(-1, "final org.apache.kafka.common.errors.PolicyViolationException: topic "+stopped+" is a read-only copy")

	if out := f.must("promote", "--execute"); !strings.Contains(out, moved+"-classic") {
		t.Errorf("the promotion does not warn of the groups that have members:\n%s", out)
	}
	address.move(t, f.target.Addr)
	after := startReaders(t, f.target.Addr, stopped)
	// Both idempotent producers go on: the one that was refused, and the one with an id of the
	// source.
	early.produce(15, "offset 15\n")
	staying.java.produce(10, "offset 10\n")
	kit.Produce(t, manualProducer(t, f.target.Addr), slices.Concat(numbered(stopped, 16, 20), numbered(moved, 11, 20))...)
	for _, kind := range groupKinds {
		if got, want := after.await(kind, "19=19"), printed(10, 20, 10); !slices.Equal(got, want) {
			t.Errorf("a new %s reader gets %q, want %q", kind, got, want)
		}
	}
	for _, kind := range readerKinds {
		if got, want := staying.await(kind, "19=19"), printed(0, 20, 0); !sameButForRepeats(got, want, 10) {
			t.Errorf("the %s reader that has not stopped gets %q, want %q", kind, got, want)
		}
	}
}

// sameButForRepeats reports whether a reader has got the wanted records in order, and only those
// from a position on more than once. A member that the new coordinator does not know loses its
// partitions, and returns to the committed offset.
func sameButForRepeats(got, want []string, from int) bool {
	var first []string
	for _, line := range got {
		if !slices.Contains(first, line) {
			first = append(first, line)
		} else if slices.Index(want, line) < from {
			return false
		}
	}
	return slices.Equal(first, want)
}

// clientsAfterFailover lets clients read further than the copy goes. At the target they must go on
// at the cut, and get all records that are written there.
func clientsAfterFailover(t *testing.T, s *mirrorSource) {
	const topic = "failed"
	f := newFollowing(t, s.addr)
	f.createAtSource(topic, 1)
	producer := manualProducer(t, s.addr)
	kit.Produce(t, producer, numbered(topic, 0, 10)...)
	address := s.movable["failover"]
	staying := startReaders(t, address.addr, topic)
	f.awaitCommits(topic, 10)
	f.create(topic)
	f.awaitCopy(topic)
	for _, kind := range groupKinds {
		awaitCommit(t, f.ours, topic+"-"+kind, topic, 10)
	}
	f.must("pause")
	kit.Produce(t, producer, numbered(topic, 10, 15)...)
	for _, kind := range readerKinds {
		staying.await(kind, "14=14")
	}
	f.must("failover", "--execute")
	kit.Produce(t, manualProducer(t, f.target.Addr), numbered(topic, 100, 110)...)
	address.move(t, f.target.Addr)
	for _, kind := range readerKinds {
		want := slices.Concat(printed(0, 15, 0), printed(10, 20, 100))
		kit.AwaitMatch(t, staying.output, `(?ms)^`+kind+` 10=100$.*^`+kind+` 19=109$`)
		got := staying.await(kind, "19=109")
		if kind == "kcat" {
			// Before version 2.1, librdkafka stays at its position until it has joined the group
			// again.
			got = slices.Delete(got, 15, slices.Index(got, "10=100"))
		}
		if !sameButForRepeats(got, want, 15) {
			t.Errorf("the %s reader gets %q, want %q", kind, got, want)
		}
	}
}

// TestMisdirectedJavaClientIsDisconnected checks that the broker closes a connection on which
// Java's client expects another cluster. If it is the one to a coordinator, the client keeps
// waiting for it.
func TestMisdirectedJavaClientIsDisconnected(t *testing.T) {
	t.Parallel()
	conn := kit.Dial(t, kit.Start(t, kit.Options{Ours: true}).Addr)
	resp := conn.Ask(5, &kmsg.ApiVersionsRequest{
		ClientSoftwareName: "apache-kafka-java", ClientSoftwareVersion: "4.4.0", ClusterID: new("the source"), NodeID: 1,
	}).(*kmsg.ApiVersionsResponse)
	if resp.ErrorCode != kerr.RebootstrapRequired.Code {
		t.Fatalf("got the error %d, want REBOOTSTRAP_REQUIRED", resp.ErrorCode)
	}
	conn.Ended()
}
