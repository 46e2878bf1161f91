package cluster

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/admin/balance/run"
)

// ForMoves returns a client for planning and for listing moves. It shares the session's
// connections.
func (c *Client) ForMoves() run.Client { return c.forMoves }

// ForRun is like ForMoves, but opens separate connections that can outlive the session. The caller
// must call disconnect to close them.
func (c *Client) ForRun() (client run.Client, disconnect func(), err error) {
	kafka, err := kgo.NewClient(c.options...)
	if err != nil {
		return nil, nil, err
	}
	return connect.Through(kafka), kafka.Close, nil
}
