// Package pod has the commands that the pods of the Helm chart run before and after their node.
package pod

import (
	"context"
	"io"
	"net/http"
	"time"

	"gregor/internal/cli/tool"
)

const (
	pollInterval   = time.Second
	requestTimeout = 30 * time.Second // A claim takes up to 14 s if brokers and controllers are silent.
	maxAnswerBytes = 4 << 20          // more than the largest object of Kubernetes
)

// Command returns the command `gregor pod`.
func Command() tool.Command {
	return tool.Family("pod", "Prepare the start and the stop of a pod of the Helm chart.", func() []tool.Command {
		return []tool.Command{locateCommand(), awaitStopCommand()}
	})
}

// send sends a request without a body, and returns the status and the body of the answer.
func send(ctx context.Context, transport http.RoundTripper, method, url string, header http.Header) (status int, body []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return 0, nil, err
	}
	req.Header = header
	req.Close = true
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswerBytes))
	return resp.StatusCode, body, err
}
