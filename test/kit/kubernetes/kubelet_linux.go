package kubernetes

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
)

const syncInterval = 400 * time.Millisecond

// runKubelet runs the scheduled pods of the namespace until ctx ends.
func (n *Namespace) runKubelet(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	workers := map[string]*worker{}
	for clock.Sleep(ctx, syncInterval) {
		var list struct{ Items []pod }
		n.note(n.call("GET", "pods", "", &list))
		for _, p := range list.Items {
			if p.Spec.NodeName == "" {
				continue
			}
			w := workers[p.Metadata.UID]
			if w == nil {
				w = &worker{Namespace: n, pod: p, container: n.Name + "." + p.Metadata.Name}
				workers[p.Metadata.UID] = w
				running.Go(func() { w.run(ctx) })
			}
			w.graceSeconds.Store(p.Metadata.DeletionGracePeriodSeconds)
		}
	}
}

// note logs an error of the kubelet, which tries again as the real one does.
func (n *Namespace) note(err error) {
	if err != nil {
		fmt.Fprintln(&n.log, "kubelet:", err)
	}
}

// worker runs one pod.
type worker struct {
	*Namespace
	pod          pod
	container    string              // the name at the engine
	graceSeconds atomic.Pointer[int] // nil until the pod is deleted
	ip           string
	reported     string // the last status that the API server has accepted
}

func (w *worker) isDown() bool {
	down, _ := w.down.Load(w.pod.Metadata.Name)
	return down == true
}

func (w *worker) run(ctx context.Context) {
	all := append(w.pod.Spec.InitContainers, w.pod.Spec.Containers[0])
	pending := all
	for ; ctx.Err() == nil && w.graceSeconds.Load() == nil; clock.Sleep(ctx, syncInterval) {
		if w.mode == Pretend || w.isDown() {
			w.report("Running", !w.isDown())
			continue
		}
		err := w.runContainer(ctx, pending[0])
		w.note(err)
		switch {
		case w.isDown():
			pending = all // As after a reboot, the init containers run again.
		case err == nil && len(pending) > 1:
			pending = pending[1:]
		case w.pod.Spec.RestartPolicy == "Never":
			w.report(map[bool]string{true: "Succeeded", false: "Failed"}[err == nil], false)
			return // The API server deletes a finished pod without the kubelet.
		case w.graceSeconds.Load() == nil:
			w.report("Running", false)
			clock.Sleep(ctx, 2*time.Second)
		}
	}
	if ctx.Err() == nil {
		options := fmt.Sprintf(`{"gracePeriodSeconds": 0, "preconditions": {"uid": %q}}`, w.pod.Metadata.UID)
		w.note(w.call("DELETE", "pods/"+w.pod.Metadata.Name, options, nil))
	}
}

// runContainer returns when the container has ended, with an error unless its exit code is 0.
func (w *worker) runContainer(ctx context.Context, c container) error {
	args, err := w.runArguments(c)
	if err != nil {
		return err
	}
	e := w.cluster.engine
	cmd := e.Client(context.Background(), "docker", args...)
	cmd.Stdout, cmd.Stderr = &w.log, &w.log
	ended := make(chan error)
	go func() { ended <- cmd.Run() }()
	var stopping sync.WaitGroup
	defer stopping.Wait()
	stop := sync.OnceFunc(func() { stopping.Go(func() { w.stop(ctx, c) }) })
	w.ip = ""
	for {
		select {
		case err := <-ended:
			return err
		case <-time.After(syncInterval):
		}
		switch {
		case ctx.Err() != nil || w.isDown():
			_, err := e.Command("docker", "kill", w.container)
			w.note(err)
		case w.ip == "":
			out, err := e.Command("docker", "inspect", "--format", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", w.container)
			if err == nil {
				w.ip = strings.TrimSpace(out)
			}
		default:
			w.report("Running", w.isReady(c))
			if w.graceSeconds.Load() != nil {
				stop()
			}
		}
	}
}

// stop runs the hook, sends SIGTERM, and kills the container at the end of the grace period.
func (w *worker) stop(ctx context.Context, c container) {
	e := w.cluster.engine
	end := time.Now().Add(time.Duration(*w.graceSeconds.Load()) * time.Second)
	if hook := c.Lifecycle.PreStop.Exec.Command; hook != nil {
		ctx, cancel := context.WithDeadline(ctx, end)
		defer cancel()
		cmd := e.Client(ctx, "docker", append([]string{"exec", w.container}, hook...)...)
		cmd.Stdout, cmd.Stderr = &w.log, &w.log
		w.note(cmd.Run())
	}
	_, err := e.Command("docker", "stop", "-t", fmt.Sprint(max(int(time.Until(end).Seconds()), 2)), w.container)
	w.note(err)
}

func (w *worker) isReady(c container) bool {
	probe := c.ReadinessProbe.HTTPGet
	if probe.Port == 0 {
		return false
	}
	url := fmt.Sprintf("%s://%s:%d%s", probe.Scheme, w.ip, probe.Port, probe.Path)
	_, err := w.cluster.engine.Command("curl", "--fail", "--insecure", "--max-time", "5", url)
	return err == nil
}

func (w *worker) report(phase string, ready bool) {
	// The early time saves the tests the wait for minReadySeconds.
	status := fmt.Sprintf(`"phase": %q, "conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": "2020-01-01T00:00:00Z"}]`,
		phase, map[bool]string{true: "True", false: "False"}[ready])
	if w.ip != "" {
		status += fmt.Sprintf(`, "podIP": %[1]q, "podIPs": [{"ip": %[1]q}]`, w.ip)
	}
	if status == w.reported {
		return
	}
	patch := fmt.Sprintf(`{"metadata": {"uid": %q}, "status": {%s}}`, w.pod.Metadata.UID, status)
	err := w.call("PATCH", "pods/"+w.pod.Metadata.Name+"/status", patch, nil)
	w.note(err)
	if err == nil {
		w.reported = status
	}
}
