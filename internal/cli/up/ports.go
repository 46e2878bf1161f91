package up

import (
	"fmt"
	"net"
	"slices"
	"strconv"

	"gregor/internal/base/freeport"
	"gregor/internal/base/holder"
)

// chooseFree replaces ports by free ones, if the user has asked for any.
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

func tryPort(port int) error {
	l, err := net.Listen("tcp", fmt.Sprint("localhost:", port))
	if err != nil {
		return err
	}
	return l.Close()
}

func isFree(port int) bool { return tryPort(port) == nil }

// plannedPorts are the ports that this start has given out. Nothing listens there yet, so they look free.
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

// take gives out the wanted port if that is free and above 0, and otherwise any free port.
func (p *plannedPorts) take(wanted int) int {
	port := wanted
	for port <= 0 || slices.Contains(*p, port) || port == wanted && !isFree(port) {
		next, err := freeport.Next()
		if err != nil {
			return 0 // the broker will say what is wrong
		}
		port = next
	}
	*p = append(*p, port)
	return port
}

// checkPorts refuses ports on which somebody listens: another cluster there would be taken for this one.
func (s *start) checkPorts(l *layout) error {
	ports := l.brokerPorts()
	for _, port := range ports {
		err := tryPort(port)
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

// nextFreePort returns a value of --port with which all these ports, moved by as much as the first, are free.
func nextFreePort(ports ...int) string {
	for by := 1; by <= 1000; by++ {
		if !slices.ContainsFunc(ports, func(port int) bool { return !isFree(port + by) }) {
			return strconv.Itoa(ports[0] + by)
		}
	}
	return "0"
}
