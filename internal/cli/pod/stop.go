package pod

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/cli/tool"
)

// patience is how long a pod waits in a cluster that is broken or shuts down. It outlasts the
// election of a controller, and the caches of name servers.
const patience = time.Minute

func awaitStopCommand() tool.Command {
	return tool.Command{
		Name: "pod await-stop", Summary: "Wait until the stop of this pod costs neither the quorum nor acks=all.",
		Build: func(f *tool.Flags) tool.Action {
			f.Examples = []string{"gregor pod await-stop --url http://localhost:8092 --timeout-seconds 3600"}
			url := f.String("url", "url", "The web.listener of this pod's node.").Required()
			limit := f.Int("timeout-seconds", "seconds", "Give up after this time.").Required()
			staying := f.String("staying", "host", "A DNS name that resolves as long as some pod is ready and is not being deleted.")
			return func(ctx context.Context, io tool.IO) error {
				ctx, cancel := context.WithTimeout(ctx, time.Duration(limit.Int())*time.Second)
				defer cancel()
				g := stopGuard{
					ask:         func() (verdict, string) { return askNode(ctx, url.Value()) },
					nobodyStays: func() bool { return staying.Has() && isUnknownHost(ctx, staying.Value()) },
					pause:       func() time.Duration { return pollInterval/2 + rand.N(pollInterval) },
					out:         io.Out,
				}
				if limit.Int() > 0 && !g.wait(ctx) {
					return errors.New("the wait has ended, although the cluster may still need this node")
				}
				return nil
			}
		},
	}
}

// verdict is what a node says about its own stop.
type verdict int

const (
	mayStop verdict = iota
	needed
	cannotTell
)

// stopGuard holds a pod back. Kubernetes deletes the next pod of an upgrade whatever the state of
// the pods that it has not replaced yet, so only the deleted pod itself can wait for them.
type stopGuard struct {
	ask         func() (v verdict, reason string)
	nobodyStays func() bool
	// pause is random, so that two nodes whose claims have collided do not collide again.
	pause func() time.Duration
	out   io.Writer
}

// wait returns true when the pod may stop, and false if ctx ends first.
//
// Waiting is useless in two cases, and ends when they have lasted for a while:
//   - The node cannot tell, because it hangs or the quorum is already lost. Its replacement may be
//     the repair.
//   - No ready pod stays, as after helm uninstall. The pods that this one waits for never return.
func (g stopGuard) wait(ctx context.Context) bool {
	began := time.Now()
	lastUseful := began
	for {
		v, reason := g.ask()
		if v == mayStop {
			return true
		}
		// The kubelet keeps the output in its memory, and the wait may take days.
		if time.Since(began) < patience {
			fmt.Fprintln(g.out, "Waiting:", reason)
		}
		switch {
		case v == needed && !g.nobodyStays():
			lastUseful = time.Now()
		case time.Since(lastUseful) >= patience:
			fmt.Fprintln(g.out, "The node is out of service, or no ready pod stays. The pod stops.")
			return true
		}
		if !clock.Sleep(ctx, g.pause()) {
			return false
		}
	}
}

// askNode claims the stop. The nodes grant no two claims that the cluster cannot spare together.
func askNode(ctx context.Context, url string) (v verdict, reason string) {
	// As with Kubernetes' probes, the certificate is not checked. It does not name localhost, and
	// the request has no secret and does not leave the pod.
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	status, body, err := send(ctx, transport, http.MethodPut, url+"/may-stop", http.Header{})
	switch {
	case status == http.StatusOK, errors.Is(err, syscall.ECONNREFUSED):
		return mayStop, ""
	case err != nil:
		return cannotTell, err.Error()
	case status == http.StatusConflict:
		return needed, strings.TrimSpace(string(body))
	}
	return cannotTell, strings.TrimSpace(string(body))
}

// isUnknownHost reports whether the name server denies a name. A failed name server does not count.
func isUnknownHost(ctx context.Context, host string) bool {
	ctx, cancel := context.WithTimeout(ctx, pollInterval)
	defer cancel()
	_, err := net.DefaultResolver.LookupHost(ctx, host)
	dns, ok := errors.AsType[*net.DNSError](err)
	return ok && dns.IsNotFound
}
