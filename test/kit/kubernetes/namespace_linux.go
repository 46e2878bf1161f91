package kubernetes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
	"time"

	"gregor/test/kit"
)

// Patience is how long a step may take, such as the replacement of all pods.
const Patience = 5 * kit.Patience

// Mode says what the kubelet does with the pods of a namespace.
type Mode int

const (
	// Pretend starts no container. A pod is ready unless it is down, and ends when it is deleted.
	Pretend Mode = iota
	// Run runs the containers.
	Run
)

// Namespace is a namespace of Kubernetes that enforces the Pod Security Standard "restricted". Its
// methods fail the test that has created it.
type Namespace struct {
	Name string

	t       testing.TB
	cluster *Cluster
	mode    Mode
	down    sync.Map   // maps the names of pods to true while they must not run
	log     kit.Buffer // the output of all containers, and the kubelet's errors
}

// Namespace creates a namespace. Its containers end with the test.
func (c *Cluster) Namespace(t testing.TB, mode Mode) *Namespace {
	t.Helper()
	var created struct{ Metadata struct{ Name string } }
	kit.Must(t, c.call("POST", "/api/v1/namespaces",
		`{"metadata": {"generateName": "test-", "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`, &created))
	n := &Namespace{Name: created.Metadata.Name, t: t, cluster: c, mode: mode}
	kit.Eventually(t, func() error { return n.call("GET", "serviceaccounts/default", "", nil) })
	// Docker reuses an address at once, so in one network a pod would get calls of other tests.
	c.engine.Docker(t, "network", "create", n.Name)
	kit.KeepIfFailed(t, "pods", n.Log)
	var kubelet sync.WaitGroup
	kubelet.Go(func() { n.runKubelet(t.Context()) })
	t.Cleanup(kubelet.Wait)
	return n
}

func (n *Namespace) call(method, path, body string, result any) error {
	return n.cluster.call(method, "/api/v1/namespaces/"+n.Name+"/"+path, body, result)
}

// SetDown kills the container of a pod and keeps pods of that name from starting, or ends that.
func (n *Namespace) SetDown(pod string, down bool) { n.down.Store(pod, down) }

// Log returns what all containers have printed.
func (n *Namespace) Log() string { return n.log.String() }

// prelude makes helm and kubectl use the namespace. "inside POD COMMAND..." replaces kubectl exec.
const prelude = `export PATH="$1:$PATH" KUBECONFIG=$2 KUBECACHEDIR=$2.cache HELM_NAMESPACE=$3
	kubectl() { command kubectl --namespace "$HELM_NAMESPACE" "$@"; }
	inside() { docker exec --interactive "$HELM_NAMESPACE.$1" "${@:2}"; }
`

// Try runs a script of bash that may use helm, kubectl and inside, and returns all its output.
func (n *Namespace) Try(script string) (string, error) {
	c := n.cluster
	ctx, cancel := context.WithTimeout(n.t.Context(), Patience)
	defer cancel()
	cmd := c.engine.Client(ctx, "bash", "-eo", "pipefail", "-c", prelude+script, "bash", c.programs, c.kubeconfig, n.Name)
	cmd.WaitDelay = 5 * time.Second // a child may keep the output open
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return string(out), err
}

func (n *Namespace) match(script string, patterns []string) (string, error) {
	out, err := n.Try(script)
	for _, pattern := range patterns {
		if err == nil && !regexp.MustCompile(pattern).MatchString(out) {
			err = fmt.Errorf("nothing matches %#q in the output of %s:\n%s", pattern, script, out)
		}
	}
	return out, err
}

// Sh is like Try, but the script must succeed, and its output must match each pattern.
func (n *Namespace) Sh(script string, patterns ...string) string {
	n.t.Helper()
	out, err := n.match(script, patterns)
	kit.Must(n.t, err)
	return out
}

// Await repeats a script until it succeeds with an output that matches each pattern.
func (n *Namespace) Await(script string, patterns ...string) {
	n.t.Helper()
	kit.Must(n.t, kit.Poll(Patience, func() error {
		_, err := n.match(script, patterns)
		if err != nil {
			time.Sleep(time.Second) // Each start of kubectl takes the processor from the pods.
		}
		return err
	}))
}

// EmptyVolume deletes the files of a PersistentVolumeClaim that no container uses.
func (n *Namespace) EmptyVolume(claim string) {
	n.t.Helper()
	kit.Must(n.t, os.RemoveAll(filepath.Join(n.cluster.engine.Dir, n.Name, claim)))
}
