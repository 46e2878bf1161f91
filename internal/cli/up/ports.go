package up

import (
	"fmt"
	"slices"
	"strconv"

	"gregor/internal/base/freeport"
	"gregor/internal/base/holder"
)

// chooseFree replaces each port with a free port if --port is 0.
func (s *start) chooseFree(ports ...*int) (err error) {
	if s.port.Int() != 0 {
		return nil
	}
	for _, port := range ports {
		if *port, err = freeport.Next(); err != nil {
			return err
		}
	}
	return nil
}

func isFree(port int) bool { return freeport.Claim(port) == nil }

// plannedPorts lists the ports that have been assigned during this start. Nothing listens on them
// yet, so they still appear to be free.
type plannedPorts []int

// brokerPorts returns the ports of all listeners of the brokers.
func (l *layout) brokerPorts() (ports plannedPorts) {
	for _, n := range l.Nodes {
		for _, listener := range n.Listeners("listeners") {
			ports = append(ports, listener.Port)
		}
	}
	return ports
}

// take reserves and returns the wanted port if it is positive and free, and otherwise any free
// port.
func (p *plannedPorts) take(wanted int) int {
	port := wanted
	for port <= 0 || slices.Contains(*p, port) || port == wanted && !isFree(port) {
		next, err := freeport.Next()
		if err != nil {
			return 0 // The broker reports the problem when it tries to listen.
		}
		port = next
	}
	*p = append(*p, port)
	return port
}

// checkPorts returns an error if a broker port is in use. Without this check, `gregor up` could
// mistake another cluster on that port for its own.
func (s *start) checkPorts(l *layout) error {
	ports := l.brokerPorts()
	for _, port := range ports {
		err := freeport.Claim(port)
		if err == nil {
			continue
		}
		if !holder.IsAddrInUse(err) {
			return err
		}
		by := "another process"
		if p, ok := holder.OfPort(port); ok {
			by = p.String()
		}
		if !l.isNew && (l.secured != nil || l.checkStopped() != nil) {
			return fmt.Errorf("port %d is held by %s; stop it, or use other ports and another directory: %s",
				port, by, s.commandWith("port", nextFreePort(ports...), "data", "DIR"))
		}
		return fmt.Errorf("port %d is held by %s; stop it, or use other ports: %s", port, by, s.commandWith("port", nextFreePort(ports...)))
	}
	return nil
}

// nextFreePort suggests a value for --port. It shifts all ports by the same amount until they are
// all free, and returns the shifted first port.
func nextFreePort(ports ...int) string {
	for by := 1; by <= 1000; by++ {
		if !slices.ContainsFunc(ports, func(port int) bool { return !isFree(port + by) }) {
			return strconv.Itoa(ports[0] + by)
		}
	}
	return "0"
}
