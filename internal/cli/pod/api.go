package pod

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"gregor/internal/base/pemfile"
)

// object has the fields that a pod needs of a Node or a Service.
type object struct {
	Metadata struct{ Labels map[string]string }
	Spec     struct {
		Type  string
		Ports []struct{ Port, NodePort int }
	}
	Status struct {
		Addresses    []struct{ Type, Address string }
		LoadBalancer struct {
			Ingress []struct{ Hostname, IP string }
		}
	}
}

// apiServer reads objects of Kubernetes. Two requests do not justify its large client library.
type apiServer struct {
	url       string
	tokenFile string
	transport http.RoundTripper
}

// openAPIServer takes the address from the pod's variables, and ca.crt and token from a directory.
func openAPIServer(accountDir string) (*apiServer, error) {
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return nil, errors.New("KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set; run this command in a pod")
	}
	authority, err := os.ReadFile(filepath.Join(accountDir, "ca.crt"))
	if err != nil {
		return nil, fmt.Errorf("%w; mount the files of the service account there", err)
	}
	roots, err := pemfile.Authorities(authority)
	if err != nil {
		return nil, fmt.Errorf("ca.crt in %s: %w", accountDir, err)
	}
	return &apiServer{
		url:       "https://" + net.JoinHostPort(host, port) + "/api/v1/",
		tokenFile: filepath.Join(accountDir, "token"),
		transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}},
	}, nil
}

func (a *apiServer) read(ctx context.Context, path string) (o object, err error) {
	token, err := os.ReadFile(a.tokenFile) // The kubelet renews the token.
	if err != nil {
		return o, err
	}
	header := http.Header{"Authorization": {"Bearer " + strings.TrimSpace(string(token))}}
	status, body, err := send(ctx, a.transport, http.MethodGet, a.url+path, header)
	if err != nil {
		return o, fmt.Errorf("cannot read %s: %w", path, err)
	}
	if status != http.StatusOK {
		var failure struct{ Message string }
		_ = json.Unmarshal(body, &failure) // Without a message, the status must do.
		return o, fmt.Errorf("cannot read %s: status %d: %s", path, status, failure.Message)
	}
	err = json.Unmarshal(body, &o)
	return o, err
}
