package namespace

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

// Network is several hosts, each in a network namespace. A wire that delays packets connects each
// pair of hosts, so TCP's windows limit a connection as they do on a real network. The calling
// process reaches every host without a delay.
type Network struct {
	Hosts []*Host
	wires []*wire
}

// outerEnv names the network namespace that Isolate has left.
const outerEnv = "GREGOR_OUTER_NAMESPACE"

// Isolated reports whether this process was started by [Isolate].
func Isolated() bool {
	own, err := os.Readlink("/proc/thread-self/ns/net")
	outer := os.Getenv(outerEnv)
	return err == nil && outer != "" && outer != own
}

// Isolate runs this program again, with the same arguments, in a network namespace without a route
// out. It returns the exit code. The new process is killed if this one ends first.
func Isolate() (code int, err error) {
	own, err := os.Readlink("/proc/thread-self/ns/net")
	if err != nil {
		return 0, fmt.Errorf("network namespaces need Linux: %w", err)
	}
	program, err := os.Executable()
	if err != nil {
		return 0, err
	}
	h, err := newHost("")
	if err != nil {
		return 0, err
	}
	defer h.close()
	cmd := exec.Command(program, os.Args[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), outerEnv+"="+own)
	if err := h.Start(cmd); err != nil {
		return 0, err
	}
	defer forwardSignals(cmd.Process)()
	err = cmd.Wait()
	if code := cmd.ProcessState.ExitCode(); code >= 0 {
		return code, nil
	}
	return 0, err
}

// nearAddr is the address of the calling process. All addresses are in the range that RFC 2544
// reserves for network tests.
const nearAddr = "198.18.0.100"

// NewNetwork creates hosts with no delay between them. The process must be [Isolated], so that the
// addresses and routes cannot disturb the machine.
func NewNetwork(hosts int) (*Network, error) {
	if !Isolated() {
		return nil, errors.New("only a process that Isolate has started may create a network")
	}
	n := &Network{}
	for i := range hosts {
		if err := n.addHost(i + 1); err != nil {
			n.Close()
			return nil, err
		}
	}
	return n, nil
}

func (n *Network) addHost(number int) error {
	h, err := newHost(fmt.Sprint("198.18.0.", number))
	if err != nil {
		return err
	}
	earlier := n.Hosts
	n.Hosts = append(n.Hosts, h)
	if err := h.do(h.disk.intercept); err != nil {
		return err
	}
	// The direct link has packets as large as those of the loopback device, so it costs as little.
	const mtu = 65535
	near := fmt.Sprint("near", number)
	pair := fmt.Sprintf("link add %s type veth peer name near netns %d", near, h.thread)
	if err := ip(pair, route(near, mtu, nearAddr, h.Addr)); err != nil {
		return err
	}
	if err := h.do(func() error { return ip(route("near", mtu, h.Addr, nearAddr)) }); err != nil {
		return err
	}
	for i, other := range earlier {
		w, err := connect(other, h, fmt.Sprintf("wire%d-%d", i+1, number))
		if err != nil {
			return err
		}
		n.wires = append(n.wires, w)
	}
	return nil
}

// route returns the commands of ip that make a device the way from one address to another. Both
// ends of a link get the same hardware address, so that no packet waits for ARP. The queue is long
// enough for TCP's largest window, so that a busy machine delays packets but drops none.
func route(device string, mtu int, from, to string) string {
	return fmt.Sprintf(`link set %[1]s address 02:00:00:00:00:01 arp off mtu %[2]d txqueuelen 30000 up
addr add %[3]s/32 dev %[1]s
route add %[4]s/32 dev %[1]s`, device, mtu, from, to)
}

// ip runs commands of ip in the network namespace of the calling thread.
func ip(commands ...string) error {
	script := strings.Join(commands, "\n") + "\n"
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(script)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip: %w: %s\nin:\n%s", err, out, script)
	}
	return nil
}

// SetRoundTrip sets the round trip between each two hosts. A wire counts whole milliseconds in each
// direction, so d must be a multiple of 2 ms.
func (n *Network) SetRoundTrip(d time.Duration) error {
	if d < 0 || d%(2*time.Millisecond) != 0 {
		return fmt.Errorf("a round trip of %v is no multiple of 2 ms", d)
	}
	for _, w := range n.wires {
		if err := w.command(fmt.Sprint("delay ", d.Milliseconds()/2)); err != nil {
			return err
		}
	}
	return nil
}

// CutOff drops all packets between a host and the other hosts, until Heal is called.
func (n *Network) CutOff(h *Host) (err error) {
	for _, w := range n.wires {
		if w.ends[0] == h || w.ends[1] == h {
			err = errors.Join(err, w.command("loss 100"))
		}
	}
	return err
}

// Heal ends each CutOff.
func (n *Network) Heal() (err error) {
	for _, w := range n.wires {
		err = errors.Join(err, w.command("loss 0"))
	}
	return err
}

// SetSyncTime adds a time to each sync of the processes on the hosts. Concurrent syncs wait side by
// side, as on a network disk.
func (n *Network) SetSyncTime(d time.Duration) {
	for _, h := range n.Hosts {
		h.disk.delay.Store(int64(d))
	}
}

// Close removes the network. End the processes on its hosts first.
func (n *Network) Close() {
	for _, w := range n.wires {
		w.close()
	}
	for _, h := range n.Hosts {
		h.close()
	}
}
