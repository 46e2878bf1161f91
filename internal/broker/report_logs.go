package broker

import (
	"gregor/internal/network/server"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// reportLogsAPI is ReportLogs: version 0, a private request of brokers to the active controller. ApiVersions offers it to other nodes.
func (p *controlPlane) reportLogsAPI() server.API {
	return server.API{Key: logreport.Key, Private: true, Serve: p.forward, New: func() kmsg.Request { return new(logreport.Request) }}
}
