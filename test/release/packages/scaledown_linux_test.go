package packages

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

// hook is a Kubernetes Job that the Helm chart runs as a hook.
type hook struct {
	Metadata struct{ Annotations map[string]string }
	Spec     struct {
		Template struct {
			Metadata struct{ Labels map[string]string }
			Spec     struct{ Containers [1]podContainer }
		}
	}
}

// render runs `helm template` with the given values. It returns the chart's objects, and its Jobs
// keyed by Helm hook, such as "pre-upgrade".
func render(t *testing.T, values string) (r rendered, hooks map[string]hook) {
	var all struct {
		Objects rendered
		Jobs    []hook
	}
	check(t, json.Unmarshal([]byte(host(t, "", `helm template my "$1" --namespace test --set "$3" | "$2/python" -c 'import json, sys, yaml
all = list(yaml.safe_load_all(sys.stdin))
json.dump({"objects": {o["kind"]: o for o in all}, "jobs": [o for o in all if o["kind"] == "Job"]}, sys.stdout)'`,
		artifact(t, dist(), "-chart.tgz"), kubernetesValidate(t), values)), &all))
	hooks = map[string]hook{}
	for _, job := range all.Jobs {
		hooks[job.Metadata.Annotations["helm.sh/hook"]] = job
	}
	return all.Objects, hooks
}

func (h hook) command() []string { return h.Spec.Template.Spec.Containers[0].Command }

// The Helm chart creates Jobs only for an upgrade that removes pods. The Jobs must get the admin
// client's settings. Their labels must differ from the brokers', so that no Service routes clients
// to them.
func TestScaleDownJobs(t *testing.T) {
	begin(t)
	for _, values := range []string{
		"replicas=3", "scaleDown.from=3", "replicas=5,scaleDown.from=4", "scaleDown.from=5,scaleDown.enabled=false", "scaleDown=null",
	} {
		if _, hooks := render(t, values); len(hooks) > 0 {
			t.Errorf("%s has the Jobs %v, want none", values, hooks)
		}
	}
	_, hooks := render(t,
		"scaleDown.from=5,secretName=stores,scaleDown.commandConfig=admin.properties,scaleDown.port=9094,scaleDown.throttle=1000000000")
	for _, when := range []string{"pre-upgrade", "post-upgrade"} {
		pod := hooks[when].Spec.Template
		command := strings.Join(hooks[when].command(), " ")
		for _, want := range []string{
			"cluster.local:9094 --id=3 --id=4 --", "--command-config=/etc/kafka/secrets/admin.properties", "--throttle=1000000000",
		} {
			if !strings.Contains(command, want) {
				t.Errorf("the command of %s is %q, want %q in it", when, command, want)
			}
		}
		if len(pod.Spec.Containers[0].VolumeMounts) != 1 || pod.Metadata.Labels["app.kubernetes.io/name"] == "gregor" {
			t.Errorf("the pod of %s is %+v, want the Secret, and other labels than the brokers", when, pod)
		}
	}
}

// TestScaleDown runs the Helm Jobs that scale a cluster from three pods to one. It then restarts
// one of the removed pods with its old volume.
func TestScaleDown(t *testing.T) {
	begin(t)
	before, _ := render(t, "replicas=3,controllers=1")
	_, hooks := render(t, "replicas=1,controllers=1,scaleDown.from=3")
	pods, c := before.pods(t)
	running := startAll(pods, c.Command)
	for _, pod := range pods {
		c.ReadinessProbe.await(pod)
	}
	first := pods[0]
	first.sh(`kafka-topics.sh --create --topic t --replica-assignment 2,1 --bootstrap-server ` + local + `
		kafka-topics.sh --create --topic wide --bootstrap-server ` + local)
	first.produce(local, "old")
	first.start(hooks["pre-upgrade"].command()...).await("wide").wait(1)

	first.sh("kafka-topics.sh --delete --topic wide --bootstrap-server " + local)
	first.start(hooks["pre-upgrade"].command()...).await("Node 2 .* may be stopped").wait(0)
	unregister := first.start(hooks["post-upgrade"].command()...).await("waiting")
	for _, pod := range slices.Backward(running[1:]) {
		pod.stop(0)
	}
	unregister.await("Node 2 has been removed").wait(0)
	first.consume(local, "old")
	// The Job must succeed again, because users may leave scaleDown.from in their Helm values.
	first.start(hooks["pre-upgrade"].command()...).wait(0)

	pods[1].start(c.Command...)
	c.ReadinessProbe.await(pods[1])
	kit.AwaitText(t, func() string {
		return first.sh("kafka-topics.sh --create --topic new --replication-factor 2 --bootstrap-server " + local + " || true")
	}, "Created topic")
}
