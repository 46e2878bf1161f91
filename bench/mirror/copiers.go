package mirror

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"gregor/bench/harness"
	"gregor/bench/load"
	"gregor/test/kit/reference"
)

// copier is a mirror, or MirrorMaker 2.
type copier interface {
	pause() error
	resume() error
}

// tuning is what an operator of MirrorMaker 2 would choose for a load. A mirror has no such
// settings.
type tuning struct{ tasks, lingerMs int }

// follow begins to copy some topics of the source, and returns their partitions at the target.
func (r *run) follow(topics load.Topics, t tuning) (c copier, copies []load.Partition, err error) {
	if r.Server == harness.ApacheName {
		c, err = r.startMirrorMaker(topics.Name+"-.*", t)
	} else {
		m := gregorMirror{r, topics.Name}
		c, err = m, m.command("create", "--source", r.sourceAddr(), "--topics", topics.Name+"-.*", "--groups", ".*")
	}
	if err != nil {
		return nil, nil, err
	}
	topics.Replicas = len(r.Addrs())
	copies, err = topics.Serving(r.ctx, r.targetAddr())
	return c, copies, err
}

// gregorMirror is a mirror of the target. It has the name of its topics.
type gregorMirror struct {
	*run
	name string
}

func (m gregorMirror) pause() error { return m.command("pause") }

func (m gregorMirror) resume() error { return m.command("resume") }

func (m gregorMirror) command(verb string, args ...string) error {
	return m.tool(slices.Concat([]string{verb, m.name, "--execute"}, args)...)
}

// tool runs gregor mirror against the target.
func (r *run) tool(args ...string) error {
	args = slices.Concat([]string{"mirror"}, args, []string{"--bootstrap-server", r.targetAddr()})
	if out, err := exec.CommandContext(r.ctx, r.Options.Binary, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("gregor %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return nil
}

func fetchMirrorMaker(ctx context.Context) (*reference.Kafka, error) {
	return reference.Fetch(ctx, reference.VersionConnect, "connect-runtime", "connect-mirror", "connect-file")
}

// mirrorMakerSettings let MirrorMaker 2 copy in large reads and batches, and note few offsets. Its
// sessions outlast a pause.
const mirrorMakerSettings = `clusters=source,target
source.bootstrap.servers=%s
target.bootstrap.servers=%s
source->target.enabled=true
source->target.topics=%s
tasks.max=%d
target.producer.linger.ms=%d
target.producer.compression.type=lz4
target.producer.batch.size=524288
target.producer.buffer.memory=134217728
target.producer.send.buffer.bytes=-1
source.consumer.receive.buffer.bytes=-1
source.consumer.max.partition.fetch.bytes=16777216
source.consumer.max.poll.records=5000
target.session.timeout.ms=300000
target.rebalance.timeout.ms=300000
replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
replication.factor=1
config.storage.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
offset.storage.partitions=1
status.storage.partitions=1
emit.heartbeats.enabled=false
heartbeats.topic.replication.factor=1
checkpoints.topic.replication.factor=1
offset-syncs.topic.replication.factor=1
offset-syncs.topic.location=target
offset.lag.max=100000
sync.topic.acls.enabled=false
`

// mirrorMaker is the process of MirrorMaker 2.
type mirrorMaker struct{ *harness.Process }

func (m mirrorMaker) pause() error {
	m.Pause()
	return nil
}

func (m mirrorMaker) resume() error {
	m.Resume()
	return nil
}

// withProcess is a server whose measurements include one more process.
type withProcess struct {
	harness.Instance
	pid int
}

func (w withProcess) Pids() []int { return append(w.Instance.Pids(), w.pid) }

// startMirrorMaker starts MirrorMaker 2 on the target's host, until the end of the case.
func (r *run) startMirrorMaker(topics string, t tuning) (copier, error) {
	kafka, err := fetchMirrorMaker(r.ctx)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(r.dir, "mirror-maker.properties")
	settings := fmt.Sprintf(mirrorMakerSettings, r.sourceAddr(), r.targetAddr(), topics, t.tasks, t.lingerMs)
	if err := os.WriteFile(file, []byte(settings), 0o644); err != nil {
		return nil, err
	}
	c := r.Case.Config
	args := slices.Concat(harness.ApacheJava, harness.QuietLogs, c.Java, []string{
		"-Xms2G", "-Xmx2G", "-cp", kafka.ClassPath(), "org.apache.kafka.connect.mirror.MirrorMaker", file, "--clusters", "target",
	})
	p, err := c.Hosts[0].StartProcess(exec.Command("java", args...), filepath.Join(r.dir, "mirror-maker"))
	if err != nil {
		return nil, err
	}
	target := r.Instance
	r.Instance = withProcess{target, p.Pid()}
	r.stop = append(r.stop, func() {
		r.Instance = target
		p.Kill()
		if _, rest, found := strings.Cut(p.Log(), "ERROR "); found {
			first, _, _ := strings.Cut(rest, "\n")
			r.Note("MirrorMaker 2 has logged an error: " + first)
		}
	})
	return mirrorMaker{p}, nil
}
