package packages

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

const started = "Transitioning from RECOVERY to RUNNING"

// image is a container image archive, as read by skopeo. skopeo uses the same library as podman.
type image struct {
	layer  string
	Config struct {
		User     string
		Env, Cmd []string
		Volumes  map[string]struct{}
	}
}

func loadImage(t *testing.T, release string) *image {
	dir, i := t.TempDir(), &image{}
	config := host(t, dir, `skopeo --insecure-policy copy --quiet "docker-archive:$1" dir:.; skopeo inspect --config dir:.`,
		artifact(t, release, platform+"-image.tar"))
	check(t, json.Unmarshal([]byte(config), i))
	var manifest struct{ Layers []struct{ Digest string } }
	check(t, json.Unmarshal([]byte(read(t, dir+"/manifest.json")), &manifest))
	i.layer = dir + "/all.tar"
	for _, layer := range manifest.Layers {
		host(t, dir, `gzip -dcf "$1" >layer.tar; tar -Af all.tar layer.tar`, strings.TrimPrefix(layer.Digest, "sha256:"))
	}
	return i
}

// container creates a container from the image. Its file system is read-only, except for the
// image's volumes and the given directories.
func (i *image) container(t *testing.T, name, variables string, writable ...string) *machine {
	m := newMachine(t, name, i.layer)
	m.env = append(strings.Fields(variables), i.Config.Env...)
	if _, err := fmt.Sscanf(i.Config.User, "%d:%d", &m.uid, &m.gid); err != nil || m.uid != 1000 {
		t.Fatalf("user %q", i.Config.User)
	}
	// With -q, wget does not print why a server has refused, and TestPods reads that reason.
	m.write("/usr/local/bin/wget", "#!/bin/bash\n"+`/usr/bin/wget "$@" || { curl -s "${@: -1}"; exit 1; }`)
	for dir := range i.Config.Volumes {
		writable = append(writable, dir)
	}
	m.setUp("for dir in " + strings.Join(writable, " ") + "; do mount --bind $1$dir $1$dir; done; mount -o remount,bind,ro $1")
	return m
}

func startAll(nodes []*machine, command []string) (all []*process) {
	for _, m := range nodes {
		all = append(all, m.start(command...))
	}
	for _, p := range all {
		p.await(started)
	}
	return all
}
