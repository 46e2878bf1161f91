package up

import (
	"fmt"
	"io"
	"os/exec"

	"gregor/internal/cli/process"
)

// broker is one broker of a cluster started by `gregor up`.
type broker struct {
	*process.Child
	id   int
	file string // the path of the broker's properties file
}

// startNode starts a broker whose output goes to w.
func startNode(self string, id int, file, level string, w io.Writer, end func()) (*broker, error) {
	c, err := process.Start(exec.Command(self, "server-start", file, "--log-level", level), w, end)
	if err != nil {
		return nil, fmt.Errorf("broker %d: %w", id, err)
	}
	return &broker{Child: c, id: id, file: file}, nil
}
