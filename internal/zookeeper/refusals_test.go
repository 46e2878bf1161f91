package zookeeper

import (
	"bytes"
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
)

// A Kafka client connects to the ZooKeeper port by mistake, and keeps retrying. The server logs
// this only once.
func TestKafkaClientIsNamedOnce(t *testing.T) {
	var log bytes.Buffer
	l := &loop{s: &Server{log: slog.New(slog.NewTextHandler(&log, nil))}}
	for port := range uint16(5) {
		c := &conn{remote: netip.AddrPortFrom(netip.MustParseAddr("10.0.0.1"), port)}
		l.refuse(c, []byte{0, 18, 0, 3}, errors.New("malformed"))
	}
	if n := strings.Count(log.String(), "uses Kafka's protocol"); n != 1 {
		t.Errorf("%d lines: %s", n, log.String())
	}
}
