package pod

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"gregor/internal/base/clock"
	"gregor/internal/cli/tool"
)

func locateCommand() tool.Command {
	return tool.Command{
		Name: "pod locate", Summary: "Ask Kubernetes for the zone and the outside address of this pod.",
		Build: func(f *tool.Flags) tool.Action {
			f.Examples = []string{"gregor pod locate --node worker-1 --rack-label topology.kubernetes.io/zone --into /mnt/location"}
			into := f.String("into", "directory", "Where to write the files rack and address.").Required()
			node := f.String("node", "name", "The Node that runs this pod.").Required()
			label := f.String("rack-label", "label", "The label of the Node that names its rack.")
			namespace := f.String("namespace", "name", "The namespace of the Service.").Default("default")
			service := f.String("service", "name", "This pod's Service, of the type LoadBalancer or NodePort.")
			host := f.String("host", "host", "The host for a node port. The default is the address of the Node.")
			account := f.String("account", "directory", "Where the files token and ca.crt are.").
				Default("/var/run/secrets/kubernetes.io/serviceaccount")
			return func(ctx context.Context, io tool.IO) error {
				api, err := openAPIServer(account.Value())
				if err != nil {
					return err
				}
				l := locator{api: api, node: node.Value(), host: host.Value()}
				if label.Has() {
					err = save(ctx, io, into.Value(), "rack", func() (string, error) { return l.rack(ctx, label.Value()) })
				}
				if err != nil || !service.Has() {
					return err
				}
				return save(ctx, io, into.Value(), "address", func() (string, error) {
					return l.address(ctx, namespace.Value(), service.Value())
				})
			}
		},
	}
}

// save calls find until it succeeds, and writes the result to a file. No failure is final, because
// labels, permissions and load balancers may all come after the pod.
//
// Kubernetes runs this again after a reboot. An unfinished upgrade may have taken the pod's
// permissions or its Service by then, so the earlier result stays if there is no new one.
func save(ctx context.Context, io tool.IO, dir, name string, find func() (string, error)) error {
	path := filepath.Join(dir, name)
	printed := ""
	for {
		value, err := find()
		if err == nil {
			fmt.Fprintf(io.Out, "The %s is %s.\n", name, value)
			return os.WriteFile(path, []byte(value+"\n"), 0o644)
		}
		earlier, _ := os.ReadFile(path) // There is none at the first start.
		if value, isComplete := strings.CutSuffix(string(earlier), "\n"); isComplete {
			fmt.Fprintf(io.Out, "The %s stays %s: %v\n", name, value, err)
			return nil
		}
		if err.Error() != printed {
			printed = err.Error()
			fmt.Fprintln(io.Out, "Waiting:", printed)
		}
		if !clock.Sleep(ctx, pollInterval) {
			return tool.OrInterrupted(ctx, err)
		}
	}
}

// locator finds out where a pod is.
type locator struct {
	api        *apiServer
	node, host string
}

func (l locator) rack(ctx context.Context, label string) (string, error) {
	node, err := l.api.read(ctx, "nodes/"+l.node)
	if err == nil && node.Metadata.Labels[label] == "" {
		err = fmt.Errorf("the Node %s has no label %s; add it, or change the value rack.topologyKey", l.node, label)
	}
	return node.Metadata.Labels[label], err
}

// address returns the host and port at which clients outside Kubernetes reach a Service.
func (l locator) address(ctx context.Context, namespace, name string) (string, error) {
	service, err := l.api.read(ctx, "namespaces/"+namespace+"/services/"+name)
	if err != nil {
		return "", err
	}
	switch ports, ingress := service.Spec.Ports, service.Status.LoadBalancer.Ingress; {
	case len(ports) > 0 && service.Spec.Type == "NodePort":
		host, err := l.nodeHost(ctx)
		return net.JoinHostPort(host, strconv.Itoa(ports[0].NodePort)), err
	case len(ports) > 0 && len(ingress) > 0:
		return net.JoinHostPort(cmp.Or(ingress[0].Hostname, ingress[0].IP), strconv.Itoa(ports[0].Port)), nil
	}
	return "", fmt.Errorf("the Service %s has no load balancer yet; if the cluster provides none, use the type NodePort", name)
}

func (l locator) nodeHost(ctx context.Context) (string, error) {
	if l.host != "" {
		return l.host, nil
	}
	node, err := l.api.read(ctx, "nodes/"+l.node)
	if err != nil {
		return "", err
	}
	for _, kind := range []string{"ExternalDNS", "ExternalIP", "InternalIP", "InternalDNS", "Hostname"} {
		for _, a := range node.Status.Addresses {
			if a.Type == kind && a.Address != "" {
				return a.Address, nil
			}
		}
	}
	return "", fmt.Errorf("the Node %s has no address; set the value externalAccess.service.domain", l.node)
}
