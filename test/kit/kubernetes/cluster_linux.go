package kubernetes

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
	"gregor/test/kit/docker"
)

const (
	apiURL = "https://127.0.0.1:6443"
	token  = "test"
)

// Zones are the zones of the cluster. Each has two Nodes, named ZONE-1 and ZONE-2. The address of a
// Node is its name with the suffix ".test".
var Zones = []string{"east", "north", "west"}

// Cluster is a running control plane. A start takes seconds, so tests should share one, and each
// take a [Namespace].
type Cluster struct {
	engine     *docker.Engine
	programs   string
	kubeconfig string
	gateway    string // the address at which containers reach the API server and the name server
	client     *http.Client
}

// Start starts a cluster whose pods can use the images of the engine. It ends with the test.
func Start(t testing.TB, e *docker.Engine) *Cluster {
	t.Helper()
	install := exec.Command(filepath.Join(kit.Root(), "test", "kit", "kubernetes", "install"))
	install.Stderr = os.Stderr
	cached, err := install.Output()
	kit.Must(t, err)
	c := &Cluster{engine: e, programs: e.Dir + "/kubernetes"}
	// The servers' user cannot read the cache, which is in root's home.
	e.MustCommand(t, "sh", "-c", `cp -alT "$0" "$1" || cp -aT "$0" "$1"`, strings.TrimSpace(string(cached)), c.programs)
	c.gateway = e.Docker(t, "network", "inspect", "--format", "{{(index .IPAM.Config 0).Gateway}}", docker.Network)
	c.startAPIServer(t)
	c.startControllers(t)
	for _, zone := range Zones {
		c.addNode(t, zone+"-1", zone)
		c.addNode(t, zone+"-2", zone)
	}
	return c
}

func (c *Cluster) serve(t testing.TB, program, args string) {
	c.engine.StartServer(t, nil, c.programs+"/"+program, strings.Fields(args)...)
}

func (c *Cluster) startAPIServer(t testing.TB) {
	e, authority := c.engine, kit.NewAuthority(t)
	share := func(name, file string) string { return e.WriteFile(t, name, string(kit.MustGet(os.ReadFile(file)))) }
	key := share("server.pem", authority.IssueFor("api", time.Now().Add(time.Hour), "127.0.0.1", c.gateway))
	c.kubeconfig = e.WriteFile(t, "kubeconfig", fmt.Sprintf(`{"apiVersion": "v1", "kind": "Config", "current-context": "c",
		"contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}], "users": [{"name": "u", "user": {"token": %q}}],
		"clusters": [{"name": "c", "cluster": {"server": %q, "certificate-authority": %q}}]}`, token, apiURL, share("ca.crt", authority.File)))
	c.client = &http.Client{
		Timeout:   kit.Patience,
		Transport: &http.Transport{DialContext: e.Dial, TLSClientConfig: kit.Trusting(t, authority.File), ForceAttemptHTTP2: true},
	}
	c.serve(t, "etcd", "--unsafe-no-fsync --data-dir "+e.Dir+"/etcd")
	c.serve(t, "kube-apiserver", fmt.Sprintf(`--etcd-servers http://127.0.0.1:2379 --advertise-address %s --token-auth-file %s
		--tls-cert-file %[3]s --tls-private-key-file %[3]s --service-account-key-file %[3]s --service-account-signing-key-file %[3]s
		--service-account-issuer https://localhost --service-cluster-ip-range 10.96.0.0/24 --authorization-mode RBAC
		--disable-admission-plugins TaintNodesByCondition,StorageObjectInUseProtection`,
		c.gateway, e.WriteFile(t, "tokens", token+",admin,1,system:masters\n"), key))
	kit.Must(t, kit.Poll(Patience, func() error { return c.call("GET", "/readyz", "", nil) }))
}

func (c *Cluster) startControllers(t testing.TB) {
	e := c.engine
	c.serve(t, "kube-controller-manager", fmt.Sprintf(`--kubeconfig %s --root-ca-file %s/ca.crt --leader-elect=false --secure-port 0
		--controllers statefulset,disruption,job,garbagecollector,serviceaccount,endpointslice,root-ca-cert-publisher`, c.kubeconfig, e.Dir))
	// Nothing provisions volumes, so the scheduler must not wait for them.
	c.serve(t, "kube-scheduler", "--secure-port 0 --config "+e.WriteFile(t, "scheduler.json", fmt.Sprintf(`{
		"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
		"clientConnection": {"kubeconfig": %q}, "leaderElection": {"leaderElect": false},
		"profiles": [{"plugins": {"multiPoint": {"disabled": [
			{"name": "VolumeBinding"}, {"name": "VolumeZone"}, {"name": "VolumeRestrictions"}, {"name": "NodeVolumeLimits"}]}}}]}`, c.kubeconfig)))
	c.serve(t, "coredns", "-conf "+e.WriteFile(t, "Corefile", fmt.Sprintf(`. {
		bind %s
		kubernetes cluster.local {
			kubeconfig %s c
		}
	}`, c.gateway, c.kubeconfig)))
}

func (c *Cluster) addNode(t testing.TB, name, zone string) {
	kit.Must(t, c.call("POST", "/api/v1/nodes", fmt.Sprintf(`{
		"metadata": {"name": %[1]q, "labels": {"kubernetes.io/hostname": %[1]q, "topology.kubernetes.io/zone": %[2]q}},
		"status": {"capacity": {"cpu": "1000", "memory": "10Ti", "pods": "1000"},
			"addresses": [{"type": "Hostname", "address": %[1]q}, {"type": "ExternalDNS", "address": "%[1]s.test"}]}}`, name, zone), nil))
}

// call sends JSON to the API server, and decodes the answer unless result is nil.
func (c *Cluster) call(method, path, body string, result any) error {
	req, err := http.NewRequest(method, apiURL+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+token)
	if method == "PATCH" {
		req.Header.Set("Content-Type", "application/merge-patch+json")
	}
	resp, err := c.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	switch {
	case resp.StatusCode >= http.StatusMultipleChoices:
		return fmt.Errorf("%s %s: %s", method, path, answer)
	case err != nil || result == nil:
		return err
	}
	return json.Unmarshal(answer, result)
}
