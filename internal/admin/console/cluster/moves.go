package cluster

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/admin/balance/run"
)

// ForMoves returns a client for planning and listing partition reassignments. It shares the
// connections of the user's console session.
func (c *Client) ForMoves() run.Client { return c.forMoves }

// ForRun returns a client for executing partition reassignments. The client has its own
// connections, so it can outlive the user's console session. The caller must call disconnect to
// close them.
func (c *Client) ForRun() (client run.Client, disconnect func(), err error) {
	kafka, err := kgo.NewClient(c.options...)
	if err != nil {
		return nil, nil, err
	}
	return connect.Through(kafka), kafka.Close, nil
}
