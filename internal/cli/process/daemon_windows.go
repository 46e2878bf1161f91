package process

import (
	"context"
	"fmt"

	"gregor/internal/cli/tool"
)

func StartDaemon(_ context.Context, command string, _ LogName, _ []string, io tool.IO) int {
	fmt.Fprintf(io.Err, "%s: -daemon is not supported on Windows: run it as a service, or with start /b\n", command)
	return 1
}
