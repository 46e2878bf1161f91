package broker

import (
	"testing"

	"gregor/internal/network/peer"
	"gregor/internal/protocol/logreport"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A controller listener must list ReportLogs in ApiVersions for other nodes, and pass such requests
// to the controller.
func TestReportLogsIsOffered(t *testing.T) {
	h := startController(t)
	c, err := peer.Dial(t.Context(), peer.Options{Addr: h.addr})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Do(t.Context(), &logreport.Request{BrokerID: 7}); err != nil {
		t.Fatal(err)
	}
	_, requests := h.ctl.received()
	if len(requests) != 1 || requests[0].(*logreport.Request).BrokerID != 7 {
		t.Errorf("the controller got %+v", requests)
	}
}

// A broker registers with an id that belongs to a running process: either another broker that is
// connected to the controller, or the controller itself. In both cases, the request must reach the
// controller with IDInUse set.
func TestRegistrationBesideALiveProcess(t *testing.T) {
	h := startController(t)
	h.register(1)
	idInUse := func(c *kit.Conn, broker int32) bool {
		req := kmsg.NewPtrBrokerRegistrationRequest()
		req.BrokerID = broker
		kit.Do[*kmsg.BrokerRegistrationResponse](c, req)
		callers, _ := h.ctl.received()
		return callers[len(callers)-1].IDInUse
	}
	first, second := h.dial(), h.dial()
	kit.Do[*kmsg.BrokerHeartbeatResponse](first.Conn, heartbeatOf(1))
	if idInUse(first.Conn, 1) {
		t.Error("a process is in its own way")
	}
	if !idInUse(second.Conn, 1) {
		t.Error("the connection of the first process was not noticed")
	}
	if !idInUse(first.Conn, testController2) {
		t.Error("the process of the controller was not noticed")
	}
	_ = second.Net.Close()
	h.ctl.mustLose(t, 1)
	if idInUse(h.dial().Conn, 1) {
		t.Error("a process that has ended is in the way")
	}
}
