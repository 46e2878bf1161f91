package packages

import (
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/docker"
)

// The image of a later release reads the volume that this one has written. The other tests of the
// image are in test/release/image.
func TestImageUpgrade(t *testing.T) {
	begin(t)
	e := docker.Start(t)
	run := func(name, release string) *docker.Container {
		e.Load(t, artifact(t, release, platform+"-image.tar"), name)
		return e.Run(t, name, "--read-only", "--volume", "data:/var/lib/kafka/data", name).AwaitLog("Kafka Server started")
	}
	old := run("old", dist())
	old.Sh("echo old | kafka-console-producer.sh --topic t --bootstrap-server " + local)
	old.Stop(0)
	run("next", nextRelease(t)).Sh(
		"gregor version; kafka-console-consumer.sh --topic t --partition 0 --offset earliest --max-messages 1 --bootstrap-server "+local,
		nextVersion, "(?m)^old$")
}

// `make image` gives the image the names that the manual uses.
func TestMakeImage(t *testing.T) {
	kit.SoakOnly(t)
	begin(t)
	e := docker.Start(t)
	// The other tests are using build/dist, so it must not be built again.
	e.MustCommand(t, "env", "MAKEFLAGS=", "make", "-C", kit.Root(), "--old-file=dist", "image")
	for _, name := range []string{"gregor", "gregor:8.0.0"} {
		e.Docker(t, "run", "--rm", "--pull", "never", name, "gregor", "version")
	}
}
