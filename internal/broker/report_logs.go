package broker

import (
	"gregor/internal/network/server"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// reportLogsAPI returns the table entry of ReportLogs (version 0), a private request from brokers
// to the active controller. ApiVersions offers it only to other gregor nodes.
func (p *controlPlane) reportLogsAPI() server.API {
	return server.API{Key: logreport.Key, Private: true, Serve: p.forward, New: func() kmsg.Request { return new(logreport.Request) }}
}
