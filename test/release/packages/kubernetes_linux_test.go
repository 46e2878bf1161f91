package packages

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/base/properties"
	"gregor/test/kit"
)

func TestManifests(t *testing.T) {
	begin(t)
	host(t, kit.Root(),
		`helm template gregor packaging/helm/gregor | diff -B - packaging/kubernetes/gregor.yaml # make manifests writes it`)
	chart := artifact(t, dist(), "-chart.tgz")
	host(t, "", `helm lint --strict "$1"; helm template my "$1" -f testdata/values.yaml --set scaleDown.from=6,scaleDown.commandConfig=admin.properties,scaleDown.throttle=1000000000 >"$4/all.yaml"
		"$3/kubernetes-validate" --strict -k 1.30 -k 1.37 "$2" "$4/all.yaml"
		sed s/minReadySeconds/misspelled/ "$2" >"$4/bad.yaml"; ! "$3/kubernetes-validate" --strict "$4/bad.yaml"`,
		chart, artifact(t, dist(), "-kubernetes.yaml"), kubernetesValidate(t), t.TempDir())
	for _, value := range []string{
		"replicas=2", "controllers=2", "replica=5", "scaleDown.commandConfig=a",
		`config.node\.id=1`, `config.controller\.quorum\.voters=0@a:1`,
	} {
		host(t, "", `! helm template my "$1" --set "$2"`, chart, value)
	}
	// If a Helm upgrade changes the number of controllers, Kubernetes rejects the StatefulSet but
	// still applies the other objects. So those objects must not depend on that number.
	others := func(controllers string) string {
		return host(t, "",
			`helm template my "$1" --set controllers="$2" -s templates/configmap.yaml -s templates/services.yaml -s templates/disruptionbudget.yaml`,
			chart, controllers)
	}
	if one, three := others("1"), others("3"); one != three {
		t.Errorf("with one controller:\n%s\nwith three:\n%s", one, three)
	}
}

type probe struct {
	HTTPGet struct {
		Path string
		Port int
	}
}

func (p probe) await(m *machine) {
	m.t.Helper()
	m.sh(fmt.Sprintf("until wget --spider 'http://localhost:%d%s'; do sleep 0.1; done", p.HTTPGet.Port, p.HTTPGet.Path))
}

type podContainer struct {
	Command []string
	Env     []struct {
		Name, Value string
		ValueFrom   struct{ FieldRef struct{ FieldPath string } }
	}
	LivenessProbe, ReadinessProbe probe
	Lifecycle                     struct {
		PreStop struct{ Exec struct{ Command []string } }
	}
	VolumeMounts []struct{ Name, MountPath string }
}

// variables returns the container's environment. It resolves fieldRef values and $(NAME) references
// as Kubernetes does.
func (c podContainer) variables(pod string) (all string) {
	fields := map[string]string{"metadata.name": pod, "metadata.namespace": "test"}
	var references []string
	for _, v := range c.Env {
		value := strings.NewReplacer(references...).Replace(v.Value) + fields[v.ValueFrom.FieldRef.FieldPath]
		references, all = append(references, "$("+v.Name+")", value), all+" "+v.Name+"="+value
	}
	return all
}

type rendered struct {
	ConfigMap   struct{ Data map[string]string }
	StatefulSet struct {
		Metadata struct{ Name string }
		Spec     struct {
			ServiceName string
			Replicas    int
			Template    struct {
				Spec struct{ Containers [1]podContainer }
			}
		}
	}
}

func (r rendered) pods(t *testing.T) (pods []*machine, c podContainer) {
	i, set := loadImage(t, dist()), r.StatefulSet.Spec
	c = set.Template.Spec.Containers[0]
	var names []string
	for n := range set.Replicas {
		name := fmt.Sprint(r.StatefulSet.Metadata.Name, "-", n)
		m := i.container(t, name, c.variables(name))
		for _, mount := range c.VolumeMounts {
			if mount.Name == "config" {
				m.write(mount.MountPath+"/server.properties", r.ConfigMap.Data["server.properties"])
			}
		}
		pods, names = append(pods, m), append(names, fmt.Sprintf("%s.%s.test.svc.cluster.local %[1]s.%[2]s", name, set.ServiceName))
	}
	connect(pods, names)
	return pods, c
}

// TestPods starts the pods of the Helm chart: three combined nodes and one broker. It then restarts
// them one by one, as a rolling update does.
func TestPods(t *testing.T) {
	begin(t)
	var r rendered
	check(t, json.Unmarshal([]byte(host(t, "", `helm template my "$1" -f testdata/values.yaml |
		"$2/python" -c 'import json, sys, yaml; json.dump({o["kind"]: o for o in yaml.safe_load_all(sys.stdin)}, sys.stdout)'`,
		artifact(t, dist(), "-chart.tgz"), kubernetesValidate(t))), &r))
	if p, err := properties.Parse([]byte(r.ConfigMap.Data["server.properties"])); p["broker.rack"] != "a\\b\nnode.id=7" ||
		p["log.retention.bytes"] != "10737418240" {
		t.Fatalf("properties: %v, %v", p, err)
	}
	pods, c := r.pods(t)
	first := pods[0].start(c.Command...)
	c.LivenessProbe.await(pods[0]) // must pass even before the other pods start
	pods[0].start(c.Lifecycle.PreStop.Exec.Command...).wait(0)
	running := append([]*process{first}, startAll(pods[1:], c.Command)...)
	c.ReadinessProbe.await(pods[0])
	pods[0].sh("kafka-topics.sh --create --topic t --replication-factor 4 --bootstrap-server " + local)
	for n := len(pods) - 1; n >= 0; n-- {
		other := pods[(n+1)%len(pods)]
		running[n].stop(0)
		other.produce(local, fmt.Sprint(n))
		held := other.start(c.Lifecycle.PreStop.Exec.Command...).await("(?s)not in sync.*not in sync")
		if n == 1 { // simulate the loss of this pod's volume
			pods[n].sh("rm -r /var/lib/kafka/data/*")
		}
		running[n] = pods[n].start(c.Command...)
		c.ReadinessProbe.await(pods[n])
		held.wait(0)
	}
	pods[0].consume(local, "3", "2", "1", "0")
	pods[0].sh("wget -q -O - http://localhost:8081/schemas/types", "AVRO")
	pods[0].sh("gregor doctor --bootstrap-server "+local, "4 brokers")
}
